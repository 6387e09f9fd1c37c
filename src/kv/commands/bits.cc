// BITCOUNT, BITPOS, BITOP.
#include <algorithm>
#include <bit>

#include "kv/commands/all.h"

namespace vlog::kv {
namespace {

unsigned char ByteAt(std::string_view text, size_t i) {
  return i < text.size() ? static_cast<unsigned char>(text[i]) : 0;
}
bool BitAt(const std::string& text, int64_t bit) {
  return (ByteAt(text, static_cast<size_t>(bit / 8)) >> (7 - bit % 8) & 1) != 0;
}

struct BitRange {
  int64_t first = 0, last = -1;  // bits, both inclusive
  bool ended = false;            // the end was given
};

// [start [end [BYTE | BIT]]] from argument `at` on.
bool ReadRange(Call& call, size_t at, size_t text_size, BitRange* range) {
  auto size = static_cast<int64_t>(text_size);
  int64_t first = 0, last = -1;
  if (at < call.size() && !call.Integer(call.arg(at), &first)) return false;
  range->ended = at + 1 < call.size();
  if (range->ended && !call.Integer(call.arg(at + 1), &last)) return false;
  bool bits = at + 2 < call.size() && call.Is(at + 2, "bit");
  bool valid = at + 2 >= call.size() || bits || call.Is(at + 2, "byte");
  if (!valid || at + 3 < call.size()) {
    call.reply.Error(kSyntax);
    return false;
  }
  if (bits) size *= 8;
  bool backwards = first < 0 && last < 0 && first > last;
  if (first < 0) first = std::max<int64_t>(0, first + size);
  if (last < 0) last = std::max<int64_t>(0, last + size);
  last = std::min(last, size - 1);
  if (backwards || first > last) return true;
  call.Visited(0, static_cast<uint64_t>(last - first) / (bits ? 8 : 1));
  range->first = bits ? first : first * 8;
  range->last = bits ? last : last * 8 + 7;
  return true;
}

int64_t Count(const std::string& text, const BitRange& range) {
  int64_t count = 0, at = range.first;
  for (; at <= range.last && at % 8 != 0; ++at) count += BitAt(text, at) ? 1 : 0;
  for (; at + 7 <= range.last; at += 8) {
    count += std::popcount(ByteAt(text, static_cast<size_t>(at / 8)));
  }
  for (; at <= range.last; ++at) count += BitAt(text, at) ? 1 : 0;
  return count;
}

int64_t FindBit(const std::string& text, const BitRange& range, bool wanted) {
  unsigned char skipped = wanted ? 0 : 0xff;
  for (int64_t at = range.first; at <= range.last; ++at) {
    while (at % 8 == 0 && at + 7 <= range.last &&
           ByteAt(text, static_cast<size_t>(at / 8)) == skipped) {
      at += 8;
    }
    if (at <= range.last && BitAt(text, at) == wanted) return at;
  }
  return -1;
}

}  // namespace

void BitCount(Call& call) {
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  if (text == nullptr) return call.reply.Integer(0);
  if (call.size() == 3) return call.reply.Error(kSyntax);
  BitRange range;
  if (ReadRange(call, 2, text->size(), &range)) call.reply.Integer(Count(*text, range));
}

void BitPos(Call& call) {
  int64_t bit = 0;
  if (!call.Integer(call.arg(2), &bit)) return;
  if (bit != 0 && bit != 1) return call.reply.Error("ERR The bit argument must be 1 or 0.");
  std::string* text = nullptr;
  if (!call.Look(call.arg(1), &text)) return;
  if (text == nullptr) return call.reply.Integer(bit == 1 ? -1 : 0);
  BitRange range;
  if (!ReadRange(call, 3, text->size(), &range)) return;
  int64_t found = FindBit(*text, range, bit == 1);
  // Without an end, zeros follow the text.
  bool behind = found < 0 && bit == 0 && !range.ended && range.first <= range.last;
  call.reply.Integer(behind ? static_cast<int64_t>(text->size()) * 8 : found);
}

void BitOp(Call& call) {
  bool both = call.Is(1, "and"), any = call.Is(1, "or"), inverse = call.Is(1, "not");
  if (!both && !any && !inverse && !call.Is(1, "xor")) return call.reply.Error(kSyntax);
  if (inverse && call.size() != 4) {
    return call.reply.Error("ERR BITOP NOT must be called with a single source key.");
  }
  std::vector<std::string_view> sources;
  size_t size = 0;
  for (size_t i = 3; i < call.size(); ++i) {
    std::string* text = nullptr;
    if (!call.Look(call.arg(i), &text)) return;
    sources.push_back(text == nullptr ? std::string_view() : *text);
    size = std::max(size, sources.back().size());
  }
  if (!call.Afford(size * sources.size() / kBytesPerUnit)) return;
  if (!call.ReserveString(call.arg(2), 0, size)) return;
  std::string result(size, '\0');
  for (size_t at = 0; at < size; ++at) {
    unsigned char byte = ByteAt(sources[0], at);
    if (inverse) byte = static_cast<unsigned char>(~byte);
    for (size_t i = 1; i < sources.size(); ++i) {
      unsigned char other = ByteAt(sources[i], at);
      byte = both ? byte & other : any ? byte | other : byte ^ other;
    }
    result[at] = static_cast<char>(byte);
  }
  call.reply.Integer(static_cast<int64_t>(size));
  if (size == 0) return (void)call.data.Erase(call.database, call.arg(2));
  call.data.Put(call.database, call.arg(2), std::move(result));
}

}  // namespace vlog::kv
