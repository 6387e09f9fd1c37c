// What somebody may have meant who mistyped a word.
#ifndef VLOG_BASE_NEAR_WORDS_H_
#define VLOG_BASE_NEAR_WORDS_H_

#include <string>
#include <vector>

namespace vlog {

// The insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`.
size_t EditDistance(const std::string& a, const std::string& b);

// Those of `words` that `word` begins, and the nearest of those that are a few letters away.
std::vector<std::string> NearWords(const std::string& word, const std::vector<std::string>& words);

}  // namespace vlog

#endif  // VLOG_BASE_NEAR_WORDS_H_
