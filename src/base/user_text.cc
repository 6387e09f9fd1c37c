#include "base/user_text.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/json_text.h"

namespace vlog {
namespace {

// `character` is one well-formed code point.
bool ControlsTerminal(std::string_view character) {
  if (character.size() == 1) return character[0] < ' ' || character[0] == '\x7F';
  auto within = [character](std::string_view low, std::string_view high) {
    return character >= low && character <= high;
  };
  // U+0080 to U+009F, U+202A to U+202E, U+2066 to U+2069.
  constexpr char kFirstOverride[] = {'\xE2', '\x80', '\xAA', 0};
  constexpr char kLastOverride[] = {'\xE2', '\x80', '\xAE', 0};
  constexpr char kFirstIsolate[] = {'\xE2', '\x81', '\xA6', 0};
  constexpr char kLastIsolate[] = {'\xE2', '\x81', '\xA9', 0};
  return within("\xC2\x80", "\xC2\x9F") || within(kFirstOverride, kLastOverride) ||
         within(kFirstIsolate, kLastIsolate);
}

std::string ReplaceControls(std::string_view text, std::string_view kept) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    size_t length = CodePointLength(text);
    std::string_view character = text.substr(0, length);
    bool safe = length > 0 && (!ControlsTerminal(character) || kept.find(text[0]) != kept.npos);
    out += safe ? character : "?";
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return out;
}

}  // namespace

std::string Printable(std::string_view text) { return ReplaceControls(text, ""); }

std::string PrintableLines(std::string_view text) { return ReplaceControls(text, "\n\t"); }

Status StripByteOrderMark(const std::string& file, std::string* text) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  if (text->starts_with(kMark)) text->erase(0, kMark.size());
  bool wide = text->starts_with("\xFF\xFE") || text->starts_with("\xFE\xFF") ||
              (text->size() >= 2 && ((*text)[0] == '\0') != ((*text)[1] == '\0'));
  if (!wide) return absl::OkStatus();
  return absl::InvalidArgumentError(file + " is UTF-16 or binary; save it as UTF-8 text");
}

Status CheckLength(const std::string& what, std::string_view text, size_t most) {
  if (text.size() <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(what, " has ", text.size(), " bytes; the limit is ", most));
}

Status CheckArgumentLengths(int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    Status fits = CheckLength(absl::StrCat("argument ", i), argv[i], kMostArgumentBytes);
    VLOG_RETURN_IF_ERROR(fits);
  }
  return absl::OkStatus();
}

}  // namespace vlog
