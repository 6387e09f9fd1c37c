#include "kv/listeners.h"

#include "kv/glob.h"

namespace vlog::kv {

bool Listeners::Add(bool pattern, std::string_view name, size_t count) {
  constexpr size_t kMostBytes = 16 << 10;
  size_t bytes = 1 + 2 * sizeof(uint32_t) + name.size();
  if (bytes_ + bytes > kMostBytes) return false;
  bytes_ += bytes;
  all_.push_back({pattern, std::string(name), static_cast<uint32_t>(count)});
  return true;
}

int64_t Listeners::Count(std::string_view channel, Budget& budget) const {
  int64_t count = 0;
  GlobSteps steps{budget.left()};
  for (const Listed& each : all_) {
    bool hears = each.pattern ? GlobMatches(each.name, channel, steps) : each.name == channel;
    if (hears) count += each.count;
  }
  budget.Spend(all_.size() + steps.taken);
  return count;
}

void Listeners::Put(std::string* out) const {
  PutFixed(out, static_cast<uint32_t>(all_.size()));
  for (const Listed& each : all_) {
    PutFixed<uint8_t>(out, each.pattern ? 1 : 0);
    PutString(out, each.name);
    PutFixed(out, each.count);
  }
}

void Listeners::Read(Decoder* in) {
  for (auto left = in->Fixed<uint32_t>(); left > 0 && in->ok(); --left) {
    bool pattern = in->Fixed<uint8_t>() != 0;
    std::string_view name = in->String();
    Add(pattern, name, in->Fixed<uint32_t>());
  }
}

}  // namespace vlog::kv
