#include "sim/scenario/lines.h"

#include <algorithm>

#include "sim/scenario/line_reader.h"

namespace vlog::scenario {

StatusOr<std::vector<Line>> SplitLines(std::string_view text) {
  for (std::string_view mark : {"\xFF\xFE", "\xFE\xFF"}) {
    if (text.starts_with(mark)) {
      return absl::InvalidArgumentError("the file is UTF-16: save it as UTF-8");
    }
  }
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());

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
