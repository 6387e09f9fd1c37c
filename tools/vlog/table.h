// Columns of text that line up.
#ifndef VLOG_TOOLS_VLOG_TABLE_H_
#define VLOG_TOOLS_VLOG_TABLE_H_

#include <string>
#include <vector>
#include "base/user_text.h"

namespace vlog::cli {

using Row = std::vector<std::string>;

// A line for each row, the first one a heading; columns whose heading is in `numbers` stand right.
// REQUIRES: all rows have as many fields as the first.
std::string Table(const std::vector<Row>& rows, const std::vector<std::string>& numbers);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_TABLE_H_
