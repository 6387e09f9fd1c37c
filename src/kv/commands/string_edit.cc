// Strings changed in place: text, numbers, bits.
#include <cmath>

#include "kv/commands/all.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

constexpr std::string_view kTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
constexpr int64_t kMaxString = 512 << 20;

// Keeps the key's time.
void Replace(Call& call, std::string_view key, std::string text) {
  const Database::Entry* old = call.data.Find(call.database, key);
  int64_t expires = old == nullptr ? kNever : old->expires;
  call.data.Put(call.database, key, std::move(text), expires);
}

void Add(Call& call, int64_t by) {
  std::string* text = nullptr;
  int64_t value = 0;
  if (!call.Look(call.arg(1), &text)) return;
  if (text != nullptr && !call.Integer(*text, &value)) return;
  if (__builtin_add_overflow(value, by, &value)) {
    return call.reply.Error("ERR increment or decrement would overflow");
  }
  Replace(call, call.arg(1), std::to_string(value));
  call.reply.Integer(value);
}

bool ReadBit(Call& call, int64_t* bit) {
  constexpr std::string_view kError = "ERR bit offset is not an integer or out of range";
  if (!call.Integer(call.arg(2), bit, kError)) return false;
  bool valid = *bit >= 0 && *bit / 8 < kMaxString;
  if (!valid) call.reply.Error(kError);
  return valid;
}

}  // namespace

void Append(Call& call) {
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  if (text == nullptr) {
    call.data.Put(call.database, call.arg(1), std::string(call.arg(2)));
    return call.reply.Integer(static_cast<int64_t>(call.arg(2).size()));
  }
  if (text->size() + call.arg(2).size() > kMaxString) return call.reply.Error(kTooLong);
  text->append(call.arg(2));
  call.data.Touch(call.database, call.arg(1));
  call.reply.Integer(static_cast<int64_t>(text->size()));
}

void StrLen(Call& call) {
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  call.reply.Integer(text == nullptr ? 0 : static_cast<int64_t>(text->size()));
}

void SetRange(Call& call) {
  int64_t offset = 0;
  if (!call.Integer(call.arg(2), &offset)) return;
  if (offset < 0) return call.reply.Error("ERR offset is out of range");
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  std::string_view patch = call.arg(3);
  size_t size = text == nullptr ? 0 : text->size();
  if (patch.empty()) return call.reply.Integer(static_cast<int64_t>(size));
  if (offset > kMaxString - static_cast<int64_t>(patch.size())) return call.reply.Error(kTooLong);
  size_t end = static_cast<size_t>(offset) + patch.size();
  if (!call.ReserveString(call.arg(1), size, end)) return;
  std::string changed = text == nullptr ? std::string() : std::move(*text);
  if (changed.size() < end) changed.resize(end);
  changed.replace(static_cast<size_t>(offset), patch.size(), patch);
  size = changed.size();
  Replace(call, call.arg(1), std::move(changed));
  call.reply.Integer(static_cast<int64_t>(size));
}

void GetRange(Call& call) {
  int64_t first = 0, last = 0;
  if (!call.Integer(call.arg(2), &first) || !call.Integer(call.arg(3), &last)) return;
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  auto size = text == nullptr ? 0 : static_cast<int64_t>(text->size());
  if (first < 0 && last < 0 && first > last) return call.reply.Bulk("");
  if (first < 0) first = std::max<int64_t>(0, first + size);
  if (last < 0) last = std::max<int64_t>(0, last + size);
  last = std::min(last, size - 1);
  if (first > last) return call.reply.Bulk("");
  std::string_view all = *text;
  call.reply.Bulk(all.substr(static_cast<size_t>(first), static_cast<size_t>(last - first + 1)));
}

void Incr(Call& call) { Add(call, 1); }
void Decr(Call& call) { Add(call, -1); }

void IncrBy(Call& call) {
  int64_t by = 0;
  if (call.Integer(call.arg(2), &by)) Add(call, by);
}

void DecrBy(Call& call) {
  int64_t by = 0;
  if (!call.Integer(call.arg(2), &by)) return;
  if (by == INT64_MIN) return call.reply.Error("ERR decrement would overflow");
  Add(call, -by);
}

void IncrByFloat(Call& call) {
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  std::optional<long double> value = 0;
  if (text != nullptr) value = ParseLongDouble(*text);
  std::optional<long double> by = ParseLongDouble(call.arg(2));
  if (!value || !by) return call.reply.Error(kNoFloat);
  long double sum = *value + *by;
  if (!std::isfinite(sum)) return call.reply.Error("ERR increment would produce NaN or Infinity");
  std::string shown = FormatLongDouble(sum);
  call.reply.Bulk(shown);
  Replace(call, call.arg(1), std::move(shown));
}

void SetBit(Call& call) {
  int64_t bit = 0;
  if (!ReadBit(call, &bit)) return;
  bool on = call.arg(3) == "1";
  if (!on && call.arg(3) != "0") {
    return call.reply.Error("ERR bit is not an integer or out of range");
  }
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  auto byte = static_cast<size_t>(bit / 8);
  if (!call.ReserveString(call.arg(1), text == nullptr ? 0 : text->size(), byte + 1)) return;
  std::string changed = text == nullptr ? std::string() : std::move(*text);
  if (changed.size() <= byte) changed.resize(byte + 1);
  auto mask = static_cast<char>(0x80 >> (bit % 8));
  bool was = (changed[byte] & mask) != 0;
  changed[byte] = static_cast<char>(on ? changed[byte] | mask : changed[byte] & ~mask);
  Replace(call, call.arg(1), std::move(changed));
  call.reply.Integer(was ? 1 : 0);
}

void GetBit(Call& call) {
  int64_t bit = 0;
  std::string* text = nullptr;
  if (!ReadBit(call, &bit) || !call.Look(call.arg(1), &text)) return;
  auto byte = static_cast<size_t>(bit / 8);
  bool on = text != nullptr && byte < text->size() && ((*text)[byte] & (0x80 >> (bit % 8))) != 0;
  call.reply.Integer(on ? 1 : 0);
}

}  // namespace vlog::kv
