// Unions, intersections and differences of sets.
#include <algorithm>

#include "kv/commands/algebra.h"
#include "kv/commands/all.h"

namespace vlog::kv {
namespace {

using Names = std::vector<std::string_view>;

// The sets from argument `first` on, null for keys that are not there.
bool LookAll(Call& call, size_t first, size_t count, std::vector<const Set*>* sets) {
  for (size_t i = first; i < first + count; ++i) {
    Set* set = nullptr;
    if (!call.Look(call.arg(i), &set)) return false;
    sets->push_back(set);
  }
  return true;
}

Names Union(const std::vector<const Set*>& sets) {
  Names names;
  Set seen;
  for (const Set* set : sets) {
    if (set == nullptr) continue;
    for (const Set::Item& item : *set) {
      if (seen.Set(item.name, {})) names.push_back(item.name);
    }
  }
  return names;
}

// Those of the smallest set that all have; `most` of them, 0: all.
Names Intersect(std::vector<const Set*> sets, size_t most) {
  auto size = [](const Set* set) { return set == nullptr ? 0 : set->size(); };
  std::stable_sort(sets.begin(), sets.end(),
                   [&](const Set* a, const Set* b) { return size(a) < size(b); });
  Names names;
  if (size(sets[0]) == 0) return names;
  for (const Set::Item& item : *sets[0]) {
    auto has = [&](const Set* set) { return set->Has(item.name); };
    if (!std::all_of(sets.begin() + 1, sets.end(), has)) continue;
    names.push_back(item.name);
    if (names.size() == most) break;
  }
  return names;
}

Names Subtract(const std::vector<const Set*>& sets) {
  Names names;
  if (sets[0] == nullptr) return names;
  for (const Set::Item& item : *sets[0]) {
    auto has = [&](const Set* set) { return set != nullptr && set->Has(item.name); };
    if (std::none_of(sets.begin() + 1, sets.end(), has)) names.push_back(item.name);
  }
  return names;
}

// Counts the work, and reserves the memory of the result if it is stored.
bool Affords(Call& call, SetOperation operation, const std::vector<const Set*>& sets, bool stores) {
  std::vector<Operand> operands;
  operands.reserve(sets.size());
  for (const Set* set : sets)
    operands.push_back(set ? Operand{set->size(), set->bytes()} : Operand());
  return AffordAlgebra(call, operation, operands, stores);
}

Names Combine(SetOperation operation, const std::vector<const Set*>& sets) {
  if (operation == SetOperation::kUnion) return Union(sets);
  return operation == SetOperation::kIntersection ? Intersect(sets, 0) : Subtract(sets);
}

void Tell(Call& call, SetOperation operation) {
  std::vector<const Set*> sets;
  if (!LookAll(call, 1, call.size() - 1, &sets) || !Affords(call, operation, sets, false)) return;
  Names names = Combine(operation, sets);
  call.reply.Set(names.size());
  for (std::string_view name : names) call.reply.Bulk(name);
}

void Store(Call& call, SetOperation operation) {
  std::vector<const Set*> sets;
  if (!LookAll(call, 2, call.size() - 2, &sets) || !Affords(call, operation, sets, true)) return;
  auto stored = std::make_unique<Set>();
  for (std::string_view name : Combine(operation, sets)) stored->Set(name, {});
  call.reply.Integer(static_cast<int64_t>(stored->size()));
  if (stored->empty()) {
    call.data.Erase(call.database, call.arg(1));
  } else {
    call.data.Put(call.database, call.arg(1), std::move(stored));
  }
}

}  // namespace

void SUnion(Call& call) { Tell(call, SetOperation::kUnion); }
void SInter(Call& call) { Tell(call, SetOperation::kIntersection); }
void SDiff(Call& call) { Tell(call, SetOperation::kDifference); }
void SUnionStore(Call& call) { Store(call, SetOperation::kUnion); }
void SInterStore(Call& call) { Store(call, SetOperation::kIntersection); }
void SDiffStore(Call& call) { Store(call, SetOperation::kDifference); }

bool ReadCardinality(Call& call, size_t* keys, size_t* most) {
  constexpr std::string_view kKeys = "ERR numkeys should be greater than 0";
  constexpr std::string_view kLimit = "ERR LIMIT can't be negative";
  int64_t count = 0, limit = 0;
  if (!call.Integer(call.arg(1), &count, kKeys)) return false;
  std::string_view error;
  if (count <= 0) error = kKeys;
  if (count > static_cast<int64_t>(call.size()) - 2) {
    error = "ERR Number of keys can't be greater than number of args";
  }
  if (!error.empty()) {
    call.reply.Error(error);
    return false;
  }
  *keys = static_cast<size_t>(count);
  for (size_t i = *keys + 2; i < call.size(); i += 2) {
    if (!call.Is(i, "limit") || i + 1 == call.size()) {
      call.reply.Error(kSyntax);
      return false;
    }
    if (!call.Integer(call.arg(i + 1), &limit, kLimit)) return false;
    if (limit >= 0) continue;
    call.reply.Error(kLimit);
    return false;
  }
  *most = static_cast<size_t>(limit);
  return true;
}

void SInterCard(Call& call) {
  size_t keys = 0, most = 0;
  std::vector<const Set*> sets;
  if (!ReadCardinality(call, &keys, &most) || !LookAll(call, 2, keys, &sets)) return;
  if (!Affords(call, SetOperation::kIntersection, sets, false)) return;
  call.reply.Integer(static_cast<int64_t>(Intersect(sets, most).size()));
}

}  // namespace vlog::kv
