#include "vlog/bench/beside/hpack.h"

#include <cstdint>

namespace vlog::cli::bench::beside {
namespace {

using std::literals::string_view_literals::operator""sv;

constexpr size_t kStaticFields = 61;

// The code is canonical (RFC 7541, appendix B): all codes of one length follow each other, in the
// order of their letters, and those of the next length begin where they end. Longer codes than
// these stand for bytes that no field of a response has.
struct CodesOfLength {
  int bits;
  std::string_view letters;
};
constexpr CodesOfLength kCodes[] = {
    {5, "012aceiost"},
    {6, " %-./3456789=A_bdfghlmnpru"},
    {7, ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz"},
    {8, "&*,;XZ"},
    {10, "!\"()?"},
    {11, "'+|"},
    {12, "#>"},
    {13, "\0$@[]~"sv},
    {14, "^}"},
    {15, "<`{"},
    {19, "\\"},
};
constexpr int kLongestCode = 19;

Status BadHeader(const std::string& what) { return absl::InvalidArgumentError("HPACK: " + what); }

class BlockReader {
 public:
  explicit BlockReader(std::string_view block) : left_(block) {}

  bool done() const { return left_.empty(); }
  uint8_t first() const { return static_cast<uint8_t>(left_.front()); }

  // An integer whose first byte has `bits` bits for it.
  StatusOr<uint64_t> Integer(int bits) {
    if (left_.empty()) return BadHeader("a number is missing");
    uint64_t most = (uint64_t{1} << bits) - 1;
    uint64_t value = Byte() & most;
    if (value < most) return value;
    for (int shift = 0; shift < 35; shift += 7) {
      if (left_.empty()) return BadHeader("a number is cut off");
      uint8_t byte = Byte();
      value += uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    return BadHeader("a number is too large");
  }

  StatusOr<std::string> String() {
    if (left_.empty()) return BadHeader("a string is missing");
    bool huffman = first() >= 0x80;
    StatusOr<uint64_t> length = Integer(7);
    VLOG_RETURN_IF_ERROR(length);
    if (*length > left_.size()) return BadHeader("a string is cut off");
    std::string_view text = left_.substr(0, *length);
    left_.remove_prefix(*length);
    return huffman ? ReadHuffman(text) : std::string(text);
  }

 private:
  uint8_t Byte() {
    uint8_t byte = first();
    left_.remove_prefix(1);
    return byte;
  }

  std::string_view left_;
};

// A field whose name may have a number; `bits`: of that number.
StatusOr<HeaderField> ReadLiteral(int bits, BlockReader* reader) {
  HeaderField field;
  StatusOr<uint64_t> number = reader->Integer(bits);
  VLOG_RETURN_IF_ERROR(number);
  if (*number > kStaticFields) return BadHeader("a field that was not to be remembered");
  if (*number == 0) {
    StatusOr<std::string> name = reader->String();
    VLOG_RETURN_IF_ERROR(name);
    field.name = *std::move(name);
  }
  StatusOr<std::string> value = reader->String();
  VLOG_RETURN_IF_ERROR(value);
  field.value = *std::move(value);
  return field;
}

}  // namespace

void PutField(std::string_view name, std::string_view value, std::string* block) {
  block->push_back('\0');
  for (std::string_view text : {name, value}) {
    block->push_back(static_cast<char>(text.size()));
    block->append(text);
  }
}

StatusOr<std::vector<HeaderField>> ReadFields(std::string_view block) {
  std::vector<HeaderField> fields;
  BlockReader reader(block);
  while (!reader.done()) {
    uint8_t first = reader.first();
    bool numbered = first >= 0x80;
    bool table_size = first >= 0x20 && first < 0x40;
    if (numbered || table_size) {
      StatusOr<uint64_t> number = reader.Integer(numbered ? 7 : 5);
      VLOG_RETURN_IF_ERROR(number);
      if (numbered && *number > kStaticFields) {
        return BadHeader("a field that was not to be remembered");
      }
      continue;
    }
    StatusOr<HeaderField> field = ReadLiteral(first >= 0x40 ? 6 : 4, &reader);
    VLOG_RETURN_IF_ERROR(field);
    fields.push_back(*std::move(field));
  }
  return fields;
}

StatusOr<std::string> ReadHuffman(std::string_view coded) {
  std::string text;
  uint64_t bits = 0;  // the lowest `have` ones are still to be read
  int have = 0;
  while (true) {
    while (have < kLongestCode && !coded.empty()) {
      bits = bits << 8 | static_cast<uint8_t>(coded.front());
      have += 8;
      coded.remove_prefix(1);
    }
    uint64_t first = 0;  // code of this length
    int length = 0;
    char letter = 0;
    bool found = false;
    for (const CodesOfLength& codes : kCodes) {
      first <<= codes.bits - length;
      length = codes.bits;
      if (length > have) break;
      uint64_t code = bits >> (have - length) & ((uint64_t{1} << length) - 1);
      if (code < first + codes.letters.size()) {
        letter = codes.letters[code - first];
        found = true;
        break;
      }
      first += codes.letters.size();
    }
    if (!found) break;
    have -= length;
    text.push_back(letter);
  }
  // The last byte is filled up with ones.
  uint64_t rest = (uint64_t{1} << have) - 1;
  if (have < 8 && (bits & rest) == rest) return text;
  return BadHeader("a string is no printable text");
}

}  // namespace vlog::cli::bench::beside
