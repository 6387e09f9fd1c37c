// SORT: lists, sets and sorted sets, by their own elements or by other keys.
#include <algorithm>

#include "kv/commands/algebra.h"
#include "kv/commands/all.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

struct SortPlan {
  std::optional<std::string_view> by;
  std::vector<std::string_view> get;
  std::optional<std::string_view> store;
  bool descending = false, by_text = false;
  int64_t offset = 0, count = -1;
  // BY a text without a star: the elements stay as they are.
  bool unsorted() const { return by && by->find('*') == std::string_view::npos; }
};

struct Item {
  std::string_view element;
  double number = 0;
  std::optional<std::string_view> text;
};

bool ReadPlan(Call& call, bool may_store, SortPlan* plan) {
  for (size_t i = 2; i < call.size(); ++i) {
    size_t more = call.size() - i - 1;
    if (call.Is(i, "asc") || call.Is(i, "desc")) {
      plan->descending = call.Is(i, "desc");
    } else if (call.Is(i, "alpha")) {
      plan->by_text = true;
    } else if (call.Is(i, "limit") && more >= 2) {
      if (!call.Integer(call.arg(i + 1), &plan->offset)) return false;
      if (!call.Integer(call.arg(i + 2), &plan->count)) return false;
      i += 2;
    } else if (call.Is(i, "store") && more >= 1 && may_store) {
      plan->store = call.arg(++i);
    } else if (call.Is(i, "by") && more >= 1) {
      plan->by = call.arg(++i);
    } else if (call.Is(i, "get") && more >= 1) {
      plan->get.push_back(call.arg(++i));
    } else {
      call.reply.Error(kSyntax);
      return false;
    }
  }
  return true;
}

// What the pattern names for an element: "#" itself, "weight_*" a string, "h_*->field" a field.
std::optional<std::string_view> LookUp(Call& call, std::string_view pattern,
                                       std::string_view element) {
  if (pattern == "#") return element;
  size_t star = pattern.find('*');
  if (star == std::string_view::npos) return std::nullopt;
  size_t arrow = pattern.find("->", star);
  bool has_field = arrow != std::string_view::npos && arrow + 2 < pattern.size();
  std::string_view name = has_field ? pattern.substr(0, arrow) : pattern;
  std::string key =
      std::string(name.substr(0, star)) + std::string(element) + std::string(name.substr(star + 1));
  const Database::Entry* entry = call.data.Find(call.database, key);
  if (entry == nullptr) return std::nullopt;
  if (!has_field) {
    auto* text = std::get_if<std::string>(&entry->value);
    return text == nullptr ? std::nullopt : std::optional<std::string_view>(*text);
  }
  auto* hash = std::get_if<std::unique_ptr<Hash>>(&entry->value);
  const std::string* value = hash == nullptr ? nullptr : (*hash)->Find(pattern.substr(arrow + 2));
  return value == nullptr ? std::nullopt : std::optional<std::string_view>(*value);
}

// False: the key holds what cannot be sorted.
bool ReadItems(Call& call, const SortPlan& plan, std::vector<Item>* items) {
  const Database::Entry* entry = call.data.Find(call.database, call.arg(1));
  if (entry == nullptr) return true;
  if (auto* list = std::get_if<std::unique_ptr<List>>(&entry->value)) {
    for (const std::string& element : **list) items->push_back({element});
  } else if (auto* set = std::get_if<std::unique_ptr<Set>>(&entry->value)) {
    for (const Set::Item& item : **set) items->push_back({item.name});
    auto before = [](const Item& a, const Item& b) { return a.element < b.element; };
    if (plan.unsorted()) std::sort(items->begin(), items->end(), before);
  } else if (auto* sorted = std::get_if<std::unique_ptr<SortedSet>>(&entry->value)) {
    (*sorted)->Visit(0, (*sorted)->size(), plan.unsorted() && plan.descending,
                     [&](const SortedSet::Element& element) { items->push_back({element.name}); });
  } else {
    call.reply.Error(kWrongType);
    return false;
  }
  return true;
}

bool AffordLookUps(Call& call, const std::vector<Item>& items,
                   const std::vector<std::string_view>& patterns) {
  uint64_t bytes = 0;
  for (const Item& item : items) bytes += item.element.size() * patterns.size();
  for (std::string_view pattern : patterns) bytes += pattern.size() * items.size();
  return call.Afford(items.size() * patterns.size() * kElementUnits + bytes / kBytesPerUnit);
}

bool Weigh(Call& call, const SortPlan& plan, std::vector<Item>* items) {
  uint64_t bytes = 0;
  for (Item& item : *items) {
    item.text = plan.by ? LookUp(call, *plan.by, item.element) : item.element;
    bytes += item.text.value_or("").size();
  }
  if (!call.Afford(bytes / kBytesPerUnit)) return false;
  for (Item& item : *items) {
    if (plan.by_text || !item.text) continue;
    std::optional<double> number = ParseDouble(*item.text);
    if (!number) {
      call.reply.Error("ERR One or more scores can't be converted into double");
      return false;
    }
    item.number = *number;
  }
  return true;
}

void SortItems(const SortPlan& plan, std::vector<Item>* items) {
  auto before = [&](const Item& a, const Item& b) {
    if (plan.by_text && a.text != b.text) return a.text < b.text;
    if (!plan.by_text && a.number != b.number) return a.number < b.number;
    return a.element < b.element;
  };
  std::stable_sort(items->begin(), items->end(), [&](const Item& a, const Item& b) {
    return plan.descending ? before(b, a) : before(a, b);
  });
}

void Cut(const SortPlan& plan, std::vector<Item>* items) {
  auto size = static_cast<int64_t>(items->size());
  int64_t first = std::clamp<int64_t>(plan.offset, 0, size);
  int64_t count = plan.count < 0 ? size - first : std::min(plan.count, size - first);
  items->erase(items->begin() + first + count, items->end());
  items->erase(items->begin(), items->begin() + first);
}

void SortKey(Call& call, bool may_store) {
  SortPlan plan;
  std::vector<Item> items;
  if (!ReadPlan(call, may_store, &plan) || !ReadItems(call, plan, &items)) return;
  if (!plan.unsorted()) {
    if (!AffordLookUps(call, items, {plan.by.value_or("")}) || !Weigh(call, plan, &items)) return;
    SortItems(plan, &items);
  }
  call.Visited(items.size());
  Cut(plan, &items);
  if (!AffordLookUps(call, items, plan.get)) return;
  std::vector<std::optional<std::string_view>> told;
  for (const Item& item : items) {
    if (plan.get.empty()) told.emplace_back(item.element);
    for (std::string_view pattern : plan.get) {
      told.push_back(LookUp(call, pattern, item.element));
    }
  }
  if (!plan.store) {
    call.reply.Array(told.size());
    for (const auto& text : told) text ? call.reply.Bulk(*text) : call.reply.Null();
    return;
  }
  Operand stored{told.size()};
  for (const auto& text : told) stored.bytes += text.value_or("").size();
  if (!AffordAlgebra(call, SetOperation::kUnion, {stored}, /*stores=*/false)) return;
  if (!told.empty() && !call.Reserve(StoredBytes(*plan.store, stored))) return;
  call.reply.Integer(static_cast<int64_t>(told.size()));
  if (told.empty()) return (void)call.data.Erase(call.database, *plan.store);
  auto list = std::make_unique<List>();
  for (const auto& text : told) list->Push(/*front=*/false, std::string(text.value_or("")));
  call.data.Put(call.database, *plan.store, std::move(list));
}

}  // namespace

void Sort(Call& call) { SortKey(call, true); }
void SortRo(Call& call) { SortKey(call, false); }

}  // namespace vlog::kv
