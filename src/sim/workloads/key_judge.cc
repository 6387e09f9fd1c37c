#include "sim/workloads/key_judge.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"

namespace vlog::testing {
namespace {

using What = KeyCall::What;
using Calls = std::vector<const KeyCall*>;

// ---- registers ----

// A value that was set, and all calls that saw it. They take effect next to each other, so between
// the first end and the last beginning the register has this value for certain; if the first end is
// the later one, some moment between the two will do.
struct Held {
  std::string value;
  bool set = false;
  uint64_t set_began = 0;
  uint64_t first_end = kNeverEnded;
  uint64_t last_began = 0;

  bool certain() const { return first_end < last_began; }
  void Add(const KeyCall& call) {
    first_end = std::min(first_end, call.ended);
    last_began = std::max(last_began, call.began);
  }
};

// No two values for certain at one time, and none that has room only within the time of another.
std::string JudgeOrder(const std::vector<Held>& all) {
  std::vector<const Held*> certain;
  for (const Held& each : all) {
    if (each.certain()) certain.push_back(&each);
  }
  auto by_begin = [](const Held* a, const Held* b) { return a->first_end < b->first_end; };
  std::sort(certain.begin(), certain.end(), by_begin);
  for (size_t i = 1; i < certain.size(); ++i) {
    if (certain[i]->first_end > certain[i - 1]->last_began) continue;
    return absl::StrCat("the overwritten value '", certain[i - 1]->value, "' came back after '",
                        certain[i]->value, "'");
  }
  for (const Held& each : all) {
    if (each.certain()) continue;
    auto later = [](uint64_t moment, const Held* held) { return moment < held->first_end; };
    auto next = std::upper_bound(certain.begin(), certain.end(), each.last_began, later);
    if (next == certain.begin() || each.first_end > (*std::prev(next))->last_began) continue;
    return absl::StrCat("'", each.value, "' was observed while the value must have been '",
                        (*std::prev(next))->value, "'");
  }
  return "";
}

std::string JudgeRegister(const Calls& calls) {
  std::map<std::string, Held> held;
  held[""].set = true;
  held[""].first_end = 0;
  for (const KeyCall* call : calls) {
    if (call->what != What::kSet) continue;
    Held& value = held[call->value];
    if (value.set)
      return absl::StrCat("'", call->value, "' is set twice; the checker needs unique values");
    value.set = true;
    value.set_began = call->began;
    value.Add(*call);
  }
  for (const KeyCall* call : calls) {
    if (call->what != What::kGet || call->ended == kNeverEnded) continue;
    Held& value = held[call->value];
    if (!value.set) return absl::StrCat("no call set '", call->value, "', which was read");
    if (call->ended < value.set_began) {
      return absl::StrCat("the key's value '", call->value, "' was read before it was set");
    }
    value.Add(*call);
  }
  std::vector<Held> all;
  for (auto& [value, each] : held) {
    each.value = value;
    // What nobody saw and nobody was told of may never have been.
    if (each.first_end != kNeverEnded) all.push_back(each);
  }
  return JudgeOrder(all);
}

// ---- counters ----

std::string JudgeCounter(const Calls& calls) {
  std::set<uint64_t> sums;
  uint64_t highest = 0;
  uint64_t unknown = 0;
  Calls told;
  for (const KeyCall* call : calls) {
    if (call->ended == kNeverEnded) {
      unknown += call->what == What::kAdd;
      continue;
    }
    told.push_back(call);
    highest = std::max(highest, call->count);
    bool again = call->what == What::kAdd && !sums.insert(call->count).second;
    if (again) return absl::StrCat("two increments both returned ", call->count);
  }
  if (highest > sums.size() + unknown) {
    return absl::StrCat("the counter is ", highest, " after ", sums.size() + unknown,
                        " increments at most");
  }
  Calls by_end = told;
  std::sort(told.begin(), told.end(), [](auto* a, auto* b) { return a->began < b->began; });
  std::sort(by_end.begin(), by_end.end(), [](auto* a, auto* b) { return a->ended < b->ended; });
  uint64_t known = 0;  // by all that ended before the call began
  auto next = by_end.begin();
  for (const KeyCall* call : told) {
    for (; (*next)->ended < call->began; ++next) known = std::max(known, (*next)->count);
    uint64_t least = known + (call->what == What::kAdd ? 1 : 0);
    if (call->count < least)
      return absl::StrCat("the counter was ", known, ", but a later call returned ", call->count);
  }
  return "";
}

// ---- queues ----

// REQUIRES: each element came out once at most.
std::string JudgeOrder(const Calls& calls) {
  std::map<std::string, const KeyCall*> pops;  // by what they got
  uint64_t first_unknown = kNeverEnded;
  std::map<uint64_t, const KeyCall*> pushes;  // by their ends
  for (const KeyCall* call : calls) {
    if (call->waits) return "";
    bool told = call->ended != kNeverEnded;
    if (call->what == What::kPush && told) pushes[call->ended] = call;
    if (call->what == What::kPop && told) pops[call->value] = call;
    if (call->what == What::kPop && !told) first_unknown = std::min(first_unknown, call->began);
  }
  // Up to when one of the elements that were pushed by some moment is certainly in the queue.
  std::map<uint64_t, uint64_t> held = {{0, 0}};
  for (const auto& [ended, push] : pushes) {
    auto pop = pops.find(push->value);
    uint64_t until = pop == pops.end() ? first_unknown : pop->second->began;
    held.emplace(ended, std::max(held.rbegin()->second, until));
  }
  auto held_until = [&held](uint64_t moment) {
    return std::prev(held.upper_bound(moment))->second;
  };
  for (const KeyCall* call : calls) {
    if (call->what == What::kPush) {
      auto pop = pops.find(call->value);
      bool overtook = pop != pops.end() && pop->second->ended < held_until(call->began);
      if (overtook)
        return absl::StrCat("the list element '", call->value,
                            "' was popped before an older element");
    } else if (call->value.empty() && call->ended != kNeverEnded) {
      uint64_t empty = call->began;
      while (empty < call->ended && held_until(empty) > empty) empty = held_until(empty);
      if (empty > call->ended) return "a pop found the list empty while it held an element";
    }
  }
  return "";
}

std::string JudgeQueue(const Calls& calls) {
  std::map<std::string, const KeyCall*> pushed;
  std::set<std::string> popped;
  uint64_t unknown = 0;
  for (const KeyCall* call : calls) {
    if (call->what == What::kPush) pushed[call->value] = call;
  }
  for (const KeyCall* call : calls) {
    if (call->what != What::kPop) continue;
    if (call->ended == kNeverEnded) {
      ++unknown;
      continue;
    }
    if (call->value.empty()) continue;
    auto push = pushed.find(call->value);
    if (push == pushed.end() || push->second->began > call->ended) {
      return absl::StrCat("the list element '", call->value,
                          "' was popped without having been pushed");
    }
    if (!popped.insert(call->value).second)
      return absl::StrCat("the list element '", call->value,
                          "' was popped twice, but pushed only once");
  }
  uint64_t lost = 0;
  std::string first;
  for (const auto& [value, push] : pushed) {
    if (push->ended == kNeverEnded || popped.contains(value)) continue;
    ++lost;
    if (first.empty()) first = value;
  }
  if (lost <= unknown) return JudgeOrder(calls);
  return absl::StrCat(lost, " elements are missing, '", first, "' among them, but only ", unknown,
                      " pops have an unknown outcome");
}

}  // namespace

std::string JudgeKeys(const std::vector<KeyCall>& calls) {
  std::map<std::string, Calls> by_key;
  for (const KeyCall& call : calls) by_key[call.key].push_back(&call);
  for (const auto& [key, of_key] : by_key) {
    What what = of_key.front()->what;
    std::string wrong;
    if (what == What::kSet || what == What::kGet) wrong = JudgeRegister(of_key);
    if (what == What::kAdd || what == What::kCount) wrong = JudgeCounter(of_key);
    if (what == What::kPush || what == What::kPop) wrong = JudgeQueue(of_key);
    if (!wrong.empty()) return "key " + key + ": " + wrong;
  }
  return "";
}

}  // namespace vlog::testing
