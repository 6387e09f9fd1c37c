#include "kv/value.h"

#include <bit>

#include "kv/numbers.h"

namespace vlog::kv {
namespace {

constexpr std::string_view kTypes[] = {"string", "list", "hash", "set", "zset", "stream"};
constexpr size_t kSmallCount = 128;
constexpr size_t kSmallBytes = 64;

template <typename Collection, typename Size>
bool IsSmall(const Collection& items, size_t count, Size size) {
  if (items.size() > count) return false;
  for (const auto& item : items) {
    if (size(item) > kSmallBytes) return false;
  }
  return true;
}

std::string_view StringEncoding(const std::string& text) {
  if (text.size() <= 20 && ParseInteger(text)) return "int";
  return text.size() <= 44 ? "embstr" : "raw";
}

std::string_view SetEncoding(const Set& set) {
  bool numbers = set.size() <= 512;
  for (size_t i = 0; numbers && i < set.size(); ++i) {
    numbers = ParseInteger(set.at(i).name).has_value();
  }
  if (numbers) return "intset";
  bool small = IsSmall(set, kSmallCount, [](const Set::Item& item) { return item.name.size(); });
  return small ? "listpack" : "hashtable";
}

struct Extent {
  uint64_t saved;     // bytes
  uint64_t overhead;  // what memory holds besides
};

// `saved` and `overhead` are per element.
template <typename Collection>
Extent ExtentOf(const Collection& items, uint64_t saved, uint64_t overhead) {
  return {8 + items.bytes() + items.size() * saved, 64 + items.size() * overhead};
}

Extent ExtentOf(const Value& value) {
  if (auto* text = std::get_if<std::string>(&value)) return {4 + text->size(), 0};
  if (auto* list = std::get_if<std::unique_ptr<List>>(&value)) return ExtentOf(**list, 4, 48);
  if (auto* hash = std::get_if<std::unique_ptr<Hash>>(&value)) return ExtentOf(**hash, 8, 88);
  if (auto* set = std::get_if<std::unique_ptr<Set>>(&value)) return ExtentOf(**set, 4, 52);
  if (auto* sorted = std::get_if<std::unique_ptr<SortedSet>>(&value)) {
    return ExtentOf((*sorted)->members(), 12, 76);
  }
  const Stream& stream = *std::get<std::unique_ptr<Stream>>(value);
  uint64_t overhead = 128 + stream.entries.size() * 80 + stream.field_count * 36;
  for (const auto& [name, group] : stream.groups) {
    overhead += 128 + (group.consumers.size() + group.pending.size()) * 112;
  }
  return {stream.SavedBytes(), overhead};
}

// `put(place)` writes one element.
template <typename Put>
bool PutElements(size_t count, ValueCursor* cursor, size_t limit, std::string* out, Put put) {
  if (!std::exchange(cursor->begun, true)) PutFixed<uint64_t>(out, count);
  while (cursor->done < count && out->size() < limit) put(cursor->done++);
  return cursor->done == count;
}

bool PutText(const std::string& text, ValueCursor* cursor, size_t limit, std::string* out) {
  if (!std::exchange(cursor->begun, true)) PutFixed(out, static_cast<uint32_t>(text.size()));
  size_t some = std::min(text.size() - cursor->done, limit - std::min(limit, out->size()));
  out->append(text, cursor->done, some);
  cursor->done += some;
  return cursor->done == text.size();
}

bool PutStream(const Stream& stream, ValueCursor* cursor, size_t limit, std::string* out) {
  if (!std::exchange(cursor->begun, true)) stream.PutHead(out);
  for (auto at = stream.entries.lower_bound(cursor->next); at != stream.entries.end(); ++at) {
    cursor->next = at->first;
    if (out->size() >= limit) return false;
    Stream::PutEntry(at->first, *at->second, out);
  }
  stream.PutGroups(out);
  return true;
}

size_t ReadCount(Decoder* in) {
  auto count = in->Fixed<uint64_t>();
  return in->ok() ? count : 0;
}

}  // namespace

std::string_view TypeName(const Value& value) { return kTypes[value.index()]; }

std::string_view EncodingName(const Value& value) {
  auto name_size = [](const auto& item) { return item.name.size(); };
  if (auto* text = std::get_if<std::string>(&value)) return StringEncoding(*text);
  if (auto* list = std::get_if<std::unique_ptr<List>>(&value)) {
    return (*list)->bytes() + 2 * (*list)->size() <= 8192 ? "listpack" : "quicklist";
  }
  if (auto* hash = std::get_if<std::unique_ptr<Hash>>(&value)) {
    auto size = [](const Hash::Item& item) {
      return std::max(item.name.size(), item.value.size());
    };
    return IsSmall(**hash, kSmallCount, size) ? "listpack" : "hashtable";
  }
  if (auto* set = std::get_if<std::unique_ptr<Set>>(&value)) return SetEncoding(**set);
  if (std::holds_alternative<std::unique_ptr<Stream>>(value)) return "stream";
  const auto& sorted = *std::get<std::unique_ptr<SortedSet>>(value);
  return IsSmall(sorted.members(), kSmallCount, name_size) ? "listpack" : "skiplist";
}

Value Clone(const Value& value) {
  std::string bytes;
  ValueCursor cursor;
  PutSome(value, &cursor, SIZE_MAX, &bytes);
  Decoder in(bytes);
  Value copy;
  ReadValue(&in, &copy);
  return copy;
}

Value FrozenCopy(const Value& value) {
  auto copy = []<typename Held>(const Held& held) -> Value {
    if constexpr (std::is_same_v<Held, std::string>) {
      return held;
    } else if constexpr (std::is_copy_constructible_v<typename Held::element_type>) {
      return std::make_unique<typename Held::element_type>(*held);
    } else {
      return std::make_unique<typename Held::element_type>(*held, Frozen());
    }
  };
  return std::visit(copy, value);
}

uint64_t MemoryOf(const Value& value) {
  Extent extent = ExtentOf(value);
  return extent.saved + extent.overhead;
}

uint64_t SavedBytes(const Value& value) { return 1 + ExtentOf(value).saved; }

bool PutSome(const Value& value, ValueCursor* cursor, size_t limit, std::string* out) {
  if (!cursor->begun) out->push_back(static_cast<char>(value.index()));
  if (auto* text = std::get_if<std::string>(&value)) return PutText(*text, cursor, limit, out);
  if (auto* stream = std::get_if<std::unique_ptr<Stream>>(&value)) {
    return PutStream(**stream, cursor, limit, out);
  }
  if (auto* list = std::get_if<std::unique_ptr<List>>(&value)) {
    return PutElements((*list)->size(), cursor, limit, out,
                       [&](size_t i) { PutString(out, (**list)[i]); });
  }
  if (auto* hash = std::get_if<std::unique_ptr<Hash>>(&value)) {
    return PutElements((*hash)->size(), cursor, limit, out, [&](size_t i) {
      PutString(out, (*hash)->at(i).name);
      PutString(out, (*hash)->at(i).value);
    });
  }
  if (auto* set = std::get_if<std::unique_ptr<Set>>(&value)) {
    return PutElements((*set)->size(), cursor, limit, out,
                       [&](size_t i) { PutString(out, (*set)->at(i).name); });
  }
  const DenseMap<double>& members = std::get<std::unique_ptr<SortedSet>>(value)->members();
  return PutElements(members.size(), cursor, limit, out, [&](size_t i) {
    PutString(out, members.at(i).name);
    PutFixed(out, std::bit_cast<uint64_t>(members.at(i).value));
  });
}

bool ReadValue(Decoder* in, Value* value) {
  auto type = in->Fixed<uint8_t>();
  if (type == 0) {
    *value = std::string(in->String());
    return in->ok();
  }
  if (type == 5) {
    auto stream = std::make_unique<Stream>();
    stream->Read(in);
    *value = std::move(stream);
    return in->ok();
  }
  size_t count = ReadCount(in);
  if (type == 1) {
    auto list = std::make_unique<List>();
    for (; count > 0 && in->ok(); --count) list->Push(false, std::string(in->String()));
    *value = std::move(list);
  } else if (type == 2) {
    auto hash = std::make_unique<Hash>();
    for (; count > 0 && in->ok(); --count) {
      std::string_view name = in->String();
      hash->Set(name, std::string(in->String()));
    }
    *value = std::move(hash);
  } else if (type == 3) {
    auto set = std::make_unique<Set>();
    for (; count > 0 && in->ok(); --count) set->Set(in->String(), {});
    *value = std::move(set);
  } else if (type == 4) {
    auto sorted = std::make_unique<SortedSet>();
    for (; count > 0 && in->ok(); --count) {
      std::string_view name = in->String();
      sorted->Set(name, std::bit_cast<double>(in->Fixed<uint64_t>()));
    }
    *value = std::move(sorted);
  } else {
    return false;
  }
  return in->ok();
}

}  // namespace vlog::kv
