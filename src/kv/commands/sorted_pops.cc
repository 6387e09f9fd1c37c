// Sorted sets: what takes the lowest or highest members out. Commands that wait run here as if they
// did not; the server asks again when there is something.
#include "kv/commands/all.h"
#include "kv/commands/pop_many.h"

namespace vlog::kv {
namespace {

struct Popped {
  std::string name;
  double score;
};

// REQUIRES: count <= size().
std::vector<Popped> Take(Call& call, std::string_view key, SortedSet& sorted, size_t count,
                         bool low) {
  std::vector<Popped> taken;
  size_t first = low ? 0 : sorted.size() - count;
  sorted.Visit(first, count, !low, [&](const SortedSet::Element& element) {
    taken.push_back({std::string(element.name), element.score});
  });
  for (const Popped& popped : taken) sorted.Erase(popped.name);
  if (!taken.empty()) call.Settle(key, sorted);
  return taken;
}

void Tell(Call& call, const Popped& popped) {
  call.reply.Bulk(popped.name);
  call.reply.Double(popped.score);
}

void PopSorted(Call& call, bool low) {
  constexpr std::string_view kPositive = "ERR value is out of range, must be positive";
  int64_t count = 1;
  if (call.size() > 3) return call.reply.Error(kSyntax);
  bool counted = call.size() == 3;
  if (counted && !call.Integer(call.arg(2), &count, kPositive)) return;
  if (count < 0) return call.reply.Error(kPositive);
  SortedSet* sorted = nullptr;
  if (!call.Look(call.arg(1), &sorted)) return;
  if (sorted == nullptr) return call.reply.Array(0);
  size_t taken = std::min(sorted->size(), static_cast<size_t>(count));
  counted ? call.reply.Pairs(taken) : call.reply.Array(2);
  for (const Popped& popped : Take(call, call.arg(1), *sorted, taken, low)) {
    if (counted) call.reply.Pair();
    Tell(call, popped);
  }
}

void PopFirstSorted(Call& call, bool low) {
  for (size_t i = 1; i + 1 < call.size(); ++i) {
    SortedSet* sorted = nullptr;
    if (!call.Look(call.arg(i), &sorted)) return;
    if (sorted == nullptr) continue;
    call.reply.Array(3);
    call.reply.Bulk(call.arg(i));
    return Tell(call, Take(call, call.arg(i), *sorted, 1, low)[0]);
  }
  call.reply.NullArray();
}

void PopManySorted(Call& call, size_t at) {
  ManyKeys many;
  if (!ReadManyKeys(call, at, "min", "max", &many)) return;
  for (size_t i = many.first; i < many.first + many.keys; ++i) {
    SortedSet* sorted = nullptr;
    if (!call.Look(call.arg(i), &sorted)) return;
    if (sorted == nullptr) continue;
    size_t count = std::min(sorted->size(), static_cast<size_t>(many.count));
    call.reply.Array(2);
    call.reply.Bulk(call.arg(i));
    call.reply.Array(count);
    for (const Popped& popped : Take(call, call.arg(i), *sorted, count, many.low)) {
      call.reply.Array(2);
      Tell(call, popped);
    }
    return;
  }
  call.reply.NullArray();
}

}  // namespace

void ZPopMin(Call& call) { PopSorted(call, true); }
void ZPopMax(Call& call) { PopSorted(call, false); }
void BZPopMin(Call& call) { PopFirstSorted(call, true); }
void BZPopMax(Call& call) { PopFirstSorted(call, false); }
void ZMPop(Call& call) { PopManySorted(call, 1); }
void BZMPop(Call& call) { PopManySorted(call, 2); }

}  // namespace vlog::kv
