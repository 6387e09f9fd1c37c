// Text that comes from users: files, arguments, and what is shown on terminals. Pure.
#ifndef VLOG_BASE_USER_TEXT_H_
#define VLOG_BASE_USER_TEXT_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog {

// Replaces control characters, bidirectional overrides and bytes that are not UTF-8 with '?'.
std::string Printable(std::string_view text);
// The same, but keeps line feeds and tabs.
std::string PrintableLines(std::string_view text);

// Removes a UTF-8 byte order mark. kInvalidArgument: the text is UTF-16; names `file`.
Status StripByteOrderMark(const std::string& file, std::string* text);

// kInvalidArgument if `text` has more than `most` bytes; `what` names it.
Status CheckLength(const std::string& what, std::string_view text, size_t most);

inline constexpr size_t kMostArgumentBytes = 4096;
// Applies that limit to the arguments of a program.
Status CheckArgumentLengths(int argc, const char* const* argv);

}  // namespace vlog

#endif  // VLOG_BASE_USER_TEXT_H_
