// Lists: what moves elements, and pops from the first of several keys. Commands that wait run here
// as if they did not; the server asks again when there is something.
#include "kv/commands/all.h"
#include "kv/commands/pop_many.h"

namespace vlog::kv {
namespace {

bool ReadSide(Call& call, size_t i, bool* left) {
  *left = call.Is(i, "left");
  if (*left || call.Is(i, "right")) return true;
  call.reply.Error(kSyntax);
  return false;
}

void Move(Call& call, bool from_left, bool to_left) {
  List *from = nullptr, *to = nullptr;
  if (!call.Look(call.arg(1), &from)) return;
  if (from == nullptr) return call.reply.Null();
  if (!call.Look(call.arg(2), &to)) return;
  std::string item = from->Pop(from_left);
  call.reply.Bulk(item);
  if (to == nullptr) to = &call.Make<List>(call.arg(2));
  // Making a key may have moved the other one, not its list.
  to->Push(to_left, std::move(item));
  if (from != to) call.Settle(call.arg(1), *from);
  call.Settle(call.arg(2), *to);
}

void PopFirst(Call& call, bool left) {
  for (size_t i = 1; i + 1 < call.size(); ++i) {
    List* list = nullptr;
    if (!call.Look(call.arg(i), &list)) return;
    if (list == nullptr) continue;
    call.reply.Array(2);
    call.reply.Bulk(call.arg(i));
    call.reply.Bulk(list->Pop(left));
    return call.Settle(call.arg(i), *list);
  }
  call.reply.NullArray();
}

void PopMany(Call& call, size_t at) {
  ManyKeys many;
  if (!ReadManyKeys(call, at, "left", "right", &many)) return;
  for (size_t i = many.first; i < many.first + many.keys; ++i) {
    List* list = nullptr;
    if (!call.Look(call.arg(i), &list)) return;
    if (list == nullptr) continue;
    size_t taken = std::min(list->size(), static_cast<size_t>(many.count));
    call.reply.Array(2);
    call.reply.Bulk(call.arg(i));
    call.reply.Array(taken);
    for (; taken > 0; --taken) call.reply.Bulk(list->Pop(many.low));
    return call.Settle(call.arg(i), *list);
  }
  call.reply.NullArray();
}

}  // namespace

bool ReadManyKeys(Call& call, size_t at, std::string_view low, std::string_view high,
                  ManyKeys* many) {
  constexpr std::string_view kKeys = "ERR numkeys should be greater than 0";
  constexpr std::string_view kCount = "ERR count should be greater than 0";
  int64_t keys = 0;
  if (!call.Integer(call.arg(at), &keys, kKeys)) return false;
  if (keys <= 0) {
    call.reply.Error(kKeys);
    return false;
  }
  size_t side = at + 1 + static_cast<size_t>(keys);
  bool valid = static_cast<size_t>(keys) < call.size() && side < call.size() &&
               (call.Is(side, low) || call.Is(side, high));
  bool counted = valid && side + 3 == call.size() && call.Is(side + 1, "count");
  if (!valid || (side + 1 != call.size() && !counted)) {
    call.reply.Error(kSyntax);
    return false;
  }
  *many = {at + 1, static_cast<size_t>(keys), call.Is(side, low), 1};
  if (counted && !call.Integer(call.arg(side + 2), &many->count, kCount)) return false;
  if (many->count > 0) return true;
  call.reply.Error(kCount);
  return false;
}

void RPopLPush(Call& call) { Move(call, false, true); }

void LMove(Call& call) {
  bool from_left = false, to_left = false;
  if (!ReadSide(call, 3, &from_left) || !ReadSide(call, 4, &to_left)) return;
  Move(call, from_left, to_left);
}

void BLPop(Call& call) { PopFirst(call, true); }
void BRPop(Call& call) { PopFirst(call, false); }
void LMPop(Call& call) { PopMany(call, 1); }
void BLMPop(Call& call) { PopMany(call, 2); }

}  // namespace vlog::kv
