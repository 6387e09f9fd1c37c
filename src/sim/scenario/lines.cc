#include "sim/scenario/lines.h"

#include <algorithm>

#include "base/user_text.h"
#include "sim/scenario/line_reader.h"

namespace vlog::scenario {

StatusOr<std::vector<Line>> SplitLines(std::string_view text) {
  std::string plain(text);
  const Status stripped = StripByteOrderMark("the file", &plain);
  VLOG_RETURN_IF_ERROR(stripped);
  text = plain;

  std::vector<Line> lines;
  for (size_t number = 1; !text.empty(); ++number) {
    size_t end = std::min(text.find_first_of("\r\n"), text.size());
    std::string_view line = text.substr(0, end);
    line = line.substr(0, line.find('#'));
    if (!LineReader(line).AtEnd()) lines.push_back({number, std::string(line)});
    bool two = text.substr(end).starts_with("\r\n");
    text.remove_prefix(std::min(end + (two ? 2 : 1), text.size()));
  }
  return lines;
}

}  // namespace vlog::scenario
