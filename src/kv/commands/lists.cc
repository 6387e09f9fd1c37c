// Lists, without what moves or waits.
#include "kv/commands/all.h"
#include "kv/commands/ranges.h"

namespace vlog::kv {
namespace {

void Push(Call& call, bool front, bool only_if_there) {
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  if (list == nullptr && only_if_there) return call.reply.Integer(0);
  if (list == nullptr) list = &call.Make<List>(call.arg(1));
  for (size_t i = 2; i < call.size(); ++i) list->Push(front, std::string(call.arg(i)));
  call.reply.Integer(static_cast<int64_t>(list->size()));
  call.Settle(call.arg(1), *list);
}

void Pop(Call& call, bool front) {
  int64_t count = 1;
  bool counted = call.size() == 3;
  if (call.size() > 3) {
    return call.reply.Error("ERR wrong number of arguments for '" + call.name() + "' command");
  }
  constexpr std::string_view kPositive = "ERR value is out of range, must be positive";
  if (counted && !call.Integer(call.arg(2), &count, kPositive)) return;
  if (count < 0) return call.reply.Error(kPositive);
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  if (list == nullptr) return counted ? call.reply.NullArray() : call.reply.Null();
  size_t taken = std::min(list->size(), static_cast<size_t>(count));
  if (counted) call.reply.Array(taken);
  for (size_t i = 0; i < taken; ++i) call.reply.Bulk(list->Pop(front));
  if (taken > 0) call.Settle(call.arg(1), *list);
}

// The place of index `i`, which may count from the end; SIZE_MAX: there is none.
size_t PlaceOf(const List& list, int64_t i) {
  auto size = static_cast<int64_t>(list.size());
  if (i < 0) i += size;
  return i < 0 || i >= size ? SIZE_MAX : static_cast<size_t>(i);
}

void Compared(Call& call, const List& list, size_t elements, std::string_view with) {
  call.Visited(elements, std::min(elements * with.size(), list.bytes()));
}

struct Search {
  int64_t rank = 1, count = 1, most = 0;
  bool counted = false;
};

bool ReadSearch(Call& call, Search* search) {
  for (size_t i = 3; i < call.size(); i += 2) {
    if (i + 1 == call.size()) {
      call.reply.Error(kSyntax);
      return false;
    }
    std::string_view text = call.arg(i + 1);
    if (call.Is(i, "rank")) {
      if (!call.Integer(text, &search->rank)) return false;
      if (search->rank == 0) {
        call.reply.Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
        return false;
      }
      if (search->rank == INT64_MIN) {
        call.reply.Error("ERR value is out of range");
        return false;
      }
    } else if (call.Is(i, "count")) {
      search->counted = true;
      if (!call.Integer(text, &search->count, "ERR COUNT can't be negative")) return false;
    } else if (call.Is(i, "maxlen")) {
      if (!call.Integer(text, &search->most, "ERR MAXLEN can't be negative")) return false;
    } else {
      call.reply.Error(kSyntax);
      return false;
    }
  }
  if (search->count >= 0 && search->most >= 0) return true;
  call.reply.Error(search->count < 0 ? "ERR COUNT can't be negative"
                                     : "ERR MAXLEN can't be negative");
  return false;
}

}  // namespace

void LPush(Call& call) { Push(call, true, false); }
void RPush(Call& call) { Push(call, false, false); }
void LPushX(Call& call) { Push(call, true, true); }
void RPushX(Call& call) { Push(call, false, true); }
void LPop(Call& call) { Pop(call, true); }
void RPop(Call& call) { Pop(call, false); }

void LLen(Call& call) {
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  call.reply.Integer(list == nullptr ? 0 : static_cast<int64_t>(list->size()));
}

void LIndex(Call& call) {
  int64_t index = 0;
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list) || !call.Integer(call.arg(2), &index)) return;
  size_t place = list == nullptr ? SIZE_MAX : PlaceOf(*list, index);
  place == SIZE_MAX ? call.reply.Null() : call.reply.Bulk((*list)[place]);
}

void LSet(Call& call) {
  int64_t index = 0;
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  if (list == nullptr) return call.reply.Error(kNoSuchKey);
  if (!call.Integer(call.arg(2), &index)) return;
  size_t place = PlaceOf(*list, index);
  if (place == SIZE_MAX) return call.reply.Error("ERR index out of range");
  list->Replace(place, std::string(call.arg(3)));
  call.Settle(call.arg(1), *list);
  call.reply.Ok();
}

void LRange(Call& call) {
  int64_t first = 0, last = 0;
  if (!call.Integer(call.arg(2), &first) || !call.Integer(call.arg(3), &last)) return;
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  PlaceRange range = Within(first, last, list == nullptr ? 0 : list->size());
  call.reply.Array(range.count);
  for (size_t i = 0; i < range.count; ++i) call.reply.Bulk((*list)[range.first + i]);
}

void LTrim(Call& call) {
  int64_t first = 0, last = 0;
  if (!call.Integer(call.arg(2), &first) || !call.Integer(call.arg(3), &last)) return;
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  call.reply.Ok();
  if (list == nullptr) return;
  PlaceRange range = Within(first, last, list->size());
  if (range.count == list->size()) return;
  while (list->size() > range.first + range.count) list->Pop(/*front=*/false);
  while (list->size() > range.count) list->Pop(/*front=*/true);
  call.Settle(call.arg(1), *list);
}

void LInsert(Call& call) {
  bool after = call.Is(2, "after");
  if (!after && !call.Is(2, "before")) return call.reply.Error(kSyntax);
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  if (list == nullptr) return call.reply.Integer(0);
  size_t place = 0;
  while (place < list->size() && (*list)[place] != call.arg(3)) ++place;
  Compared(call, *list, place, call.arg(3));
  if (place == list->size()) return call.reply.Integer(-1);
  list->Insert(after ? place + 1 : place, std::string(call.arg(4)));
  call.reply.Integer(static_cast<int64_t>(list->size()));
  call.Settle(call.arg(1), *list);
}

void LRem(Call& call) {
  int64_t count = 0;
  if (!call.Integer(call.arg(2), &count)) return;
  List* list = nullptr;
  if (!call.Look(call.arg(1), &list)) return;
  if (list == nullptr) return call.reply.Integer(0);
  uint64_t left = count == 0 ? UINT64_MAX : static_cast<uint64_t>(count < 0 ? -count : count);
  size_t visited = 0;
  size_t removed = list->Remove(count >= 0, call.arg(3), left, &visited);
  Compared(call, *list, visited, call.arg(3));
  if (removed > 0) call.Settle(call.arg(1), *list);
  call.reply.Integer(static_cast<int64_t>(removed));
}

void LPos(Call& call) {
  Search search;
  List* list = nullptr;
  if (!ReadSearch(call, &search) || !call.Look(call.arg(1), &list)) return;
  size_t size = list == nullptr ? 0 : list->size();
  size_t looked = search.most == 0 ? size : std::min(size, static_cast<size_t>(search.most));
  bool back = search.rank < 0;
  int64_t passed = back ? -search.rank - 1 : search.rank - 1;
  std::vector<size_t> found;
  size_t visited = 0;
  while (visited < looked) {
    size_t place = back ? size - 1 - visited : visited;
    ++visited;
    if ((*list)[place] != call.arg(2) || passed-- > 0) continue;
    found.push_back(place);
    if (search.count != 0 && found.size() == static_cast<size_t>(search.count)) break;
  }
  if (list != nullptr) Compared(call, *list, visited, call.arg(2));
  if (!search.counted) {
    return found.empty() ? call.reply.Null() : call.reply.Integer(static_cast<int64_t>(found[0]));
  }
  call.reply.Array(found.size());
  for (size_t place : found) call.reply.Integer(static_cast<int64_t>(place));
}

}  // namespace vlog::kv
