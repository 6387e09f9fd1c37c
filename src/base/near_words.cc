#include "base/near_words.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "absl/strings/ascii.h"

namespace vlog {
size_t EditDistance(const std::string& a, const std::string& b) {
  // Of the beginning of `a` before the last letter, with it, and with the next one.
  std::vector<size_t> before(b.size() + 1);
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0U);
  for (size_t i = 0; i < a.size(); ++i) {
    std::vector<size_t> next = {i + 1};
    for (size_t j = 0; j < b.size(); ++j) {
      size_t replaced = row[j] + (a[i] == b[j] ? 0 : 1);
      next.push_back(std::min({replaced, next[j] + 1, row[j + 1] + 1}));
      bool swapped = i > 0 && j > 0 && a[i] == b[j - 1] && a[i - 1] == b[j];
      if (swapped) next[j + 1] = std::min(next[j + 1], before[j - 1] + 1);
    }
    before = std::exchange(row, std::move(next));
  }
  return row.back();
}

std::vector<std::string> NearWords(const std::string& word, const std::vector<std::string>& words) {
  std::string wanted = absl::AsciiStrToLower(word);
  std::vector<std::string> result;
  std::multimap<size_t, std::string> near;
  for (const std::string& each : words) {
    // Of a short word few letters make the difference.
    size_t most = each.size() <= 2 ? 0 : each.size() <= 4 ? 1 : 2;
    // So many letters are missing or too many.
    size_t longer = std::max(wanted.size(), each.size()) - std::min(wanted.size(), each.size());
    size_t distance = longer > most ? longer : EditDistance(wanted, each);
    bool begun = wanted.size() >= 2 && each.starts_with(wanted);
    if (begun) {
      result.push_back(each);
    } else if (distance <= most) {
      near.emplace(distance, each);
    }
  }
  for (auto& [distance, each] : near) {
    if (distance == near.begin()->first) result.push_back(each);
  }
  return result;
}

}  // namespace vlog
