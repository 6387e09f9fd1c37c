// ZRANGE and all that came before it, ZCOUNT, ZREMRANGEBY...
#include "kv/commands/algebra.h"
#include "kv/commands/all.h"
#include "kv/commands/sorted_ranges.h"

namespace vlog::kv {
namespace {

struct RangeCommand {
  SortedRange range;
  size_t key = 1;        // argument; the ends follow it
  bool chooses = false;  // BYSCORE, BYLEX and REV may follow
  bool stores = false;
  bool with_scores = false;
};

bool ReadRangeOptions(Call& call, RangeCommand* command) {
  SortedRange& range = command->range;
  bool limited = false;
  for (size_t i = command->key + 3; i < call.size(); ++i) {
    if (call.Is(i, "withscores") && !command->stores) {
      command->with_scores = true;
    } else if (call.Is(i, "limit") && i + 2 < call.size()) {
      limited = true;
      if (!call.Integer(call.arg(i + 1), &range.offset)) return false;
      if (!call.Integer(call.arg(i + 2), &range.limit)) return false;
      i += 2;
    } else if (command->chooses && call.Is(i, "rev")) {
      range.reverse = true;
    } else if (command->chooses && call.Is(i, "byscore")) {
      range.by = RangeBy::kScore;
    } else if (command->chooses && call.Is(i, "bylex")) {
      range.by = RangeBy::kName;
    } else {
      call.reply.Error(kSyntax);
      return false;
    }
  }
  std::string_view error;
  if (limited && range.by == RangeBy::kRank) {
    error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  } else if (command->with_scores && range.by == RangeBy::kName) {
    error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
  }
  if (!error.empty()) call.reply.Error(error);
  return error.empty();
}

// Scores and names are given with the highest first if the order is reversed.
bool ReadRange(Call& call, RangeCommand* command) {
  if (!ReadRangeOptions(call, command)) return false;
  SortedRange& range = command->range;
  std::string_view low = call.arg(command->key + 1), high = call.arg(command->key + 2);
  if (range.reverse && range.by != RangeBy::kRank) std::swap(low, high);
  return range.ReadEnds(call, low, high);
}

void Tell(Call& call, RangeCommand command) {
  SortedSet* sorted = nullptr;
  if (!ReadRange(call, &command) || !call.Look(call.arg(1), &sorted)) return;
  PlaceRange found;
  if (sorted != nullptr) found = command.range.Find(*sorted);
  command.with_scores ? call.reply.Pairs(found.count) : call.reply.Array(found.count);
  if (found.count == 0) return;
  sorted->Visit(found.first, found.count, command.range.reverse,
                [&](const SortedSet::Element& element) {
                  if (command.with_scores) call.reply.Pair();
                  call.reply.Bulk(element.name);
                  if (command.with_scores) call.reply.Double(element.score);
                });
}

// ZCOUNT and ZREMRANGEBY...: key, low, high.
bool FindPlain(Call& call, RangeBy by, SortedSet** sorted, PlaceRange* found) {
  SortedRange range;
  range.by = by;
  if (!range.ReadEnds(call, call.arg(2), call.arg(3))) return false;
  if (!call.Look(call.arg(1), sorted)) return false;
  if (*sorted != nullptr) *found = range.Find(**sorted);
  return true;
}

void Count(Call& call, RangeBy by) {
  SortedSet* sorted = nullptr;
  PlaceRange found;
  if (FindPlain(call, by, &sorted, &found)) call.reply.Integer(static_cast<int64_t>(found.count));
}

void Remove(Call& call, RangeBy by) {
  SortedSet* sorted = nullptr;
  PlaceRange found;
  if (!FindPlain(call, by, &sorted, &found)) return;
  for (size_t i = 0; i < found.count; ++i) {
    std::string name(sorted->At(found.first).name);
    sorted->Erase(name);
  }
  if (found.count > 0) call.Settle(call.arg(1), *sorted);
  call.reply.Integer(static_cast<int64_t>(found.count));
}

RangeCommand Old(RangeBy by, bool reverse) {
  RangeCommand command;
  command.range.by = by;
  command.range.reverse = reverse;
  return command;
}

}  // namespace

void ZRange(Call& call) {
  RangeCommand command;
  command.chooses = true;
  Tell(call, command);
}

void ZRangeStore(Call& call) {
  RangeCommand command;
  command.chooses = command.stores = true;
  command.key = 2;
  SortedSet* sorted = nullptr;
  if (!ReadRange(call, &command) || !call.Look(call.arg(2), &sorted)) return;
  auto stored = std::make_unique<SortedSet>();
  PlaceRange found;
  if (sorted != nullptr) found = command.range.Find(*sorted);
  if (found.count > 0) {
    Operand range{found.count};
    sorted->Visit(found.first, found.count, false,
                  [&](const SortedSet::Element& element) { range.bytes += element.name.size(); });
    if (!AffordAlgebra(call, SetOperation::kUnion, {range}, /*stores=*/true)) return;
    sorted->Visit(found.first, found.count, false, [&](const SortedSet::Element& element) {
      stored->Set(element.name, element.score);
    });
  }
  call.reply.Integer(static_cast<int64_t>(found.count));
  if (stored->empty()) {
    call.data.Erase(call.database, call.arg(1));
  } else {
    call.data.Put(call.database, call.arg(1), std::move(stored));
  }
}

void ZRevRange(Call& call) { Tell(call, Old(RangeBy::kRank, true)); }
void ZRangeByScore(Call& call) { Tell(call, Old(RangeBy::kScore, false)); }
void ZRevRangeByScore(Call& call) { Tell(call, Old(RangeBy::kScore, true)); }
void ZRangeByLex(Call& call) { Tell(call, Old(RangeBy::kName, false)); }
void ZRevRangeByLex(Call& call) { Tell(call, Old(RangeBy::kName, true)); }
void ZCount(Call& call) { Count(call, RangeBy::kScore); }
void ZLexCount(Call& call) { Count(call, RangeBy::kName); }
void ZRemRangeByRank(Call& call) { Remove(call, RangeBy::kRank); }
void ZRemRangeByScore(Call& call) { Remove(call, RangeBy::kScore); }
void ZRemRangeByLex(Call& call) { Remove(call, RangeBy::kName); }

}  // namespace vlog::kv
