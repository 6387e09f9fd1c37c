#include "table.h"

#include <algorithm>

#include "base/check.h"

namespace vlog::cli {

std::string Table(const std::vector<Row>& rows, const std::vector<std::string>& numbers) {
  if (rows.empty()) return "";
  const Row& heading = rows.front();
  std::vector<size_t> width(heading.size());
  for (const Row& row : rows) {
    VLOG_CHECK(row.size() == heading.size(), "each row has all columns");
    for (size_t i = 0; i < row.size(); ++i) width[i] = std::max(width[i], row[i].size());
  }
  std::string out;
  for (const Row& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      bool number = std::find(numbers.begin(), numbers.end(), heading[i]) != numbers.end();
      std::string cell = Printable(row[i]);
      std::string pad(width[i] - cell.size(), ' ');
      line += (i > 0 ? "  " : "") + (number ? pad + cell : cell + pad);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

}  // namespace vlog::cli
