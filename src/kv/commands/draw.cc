#include "kv/commands/draw.h"

#include <algorithm>
#include "absl/container/flat_hash_map.h"

namespace vlog::kv {
namespace {

constexpr int64_t kMostRepeated = 1 << 26;  // the answer lies in memory

}  // namespace

bool ReadDraw(Call& call, std::string_view word, DrawOptions* options) {
  if (call.size() == 2) return true;
  int64_t count = 0;
  if (!call.Integer(call.arg(2), &count)) return false;
  options->with_values = call.size() == 4 && !word.empty() && call.Is(3, word);
  if (call.size() > 3 && !options->with_values) {
    call.reply.Error(kSyntax);
    return false;
  }
  if (count < -kMostRepeated || count > INT64_MAX / 2) {
    call.reply.Error("ERR value is out of range");
    return false;
  }
  options->count = count;
  return true;
}

std::vector<size_t> Draw(Random& random, size_t size, int64_t count) {
  std::vector<size_t> places;
  if (count < 0) {
    for (; count < 0; ++count) places.push_back(random.Below(size));
    return places;
  }
  // The first steps of a Fisher-Yates shuffle, with only the displaced places stored.
  absl::flat_hash_map<size_t, size_t> displaced;
  auto at = [&displaced](size_t i) { return displaced.try_emplace(i, i).first; };
  size_t wanted = std::min(size, static_cast<size_t>(count));
  for (size_t i = 0; i < wanted; ++i) {
    size_t here = at(i)->second;
    places.push_back(std::exchange(at(i + random.Below(size - i))->second, here));
  }
  return places;
}

}  // namespace vlog::kv
