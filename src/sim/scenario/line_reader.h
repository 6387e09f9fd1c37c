// Reads one line of a scenario, word by word, for the parser alone.
//
// The first thing that is wrong is kept, and from then on the line is at its end: who reads need
// not look after each step. The reader also remembers for what it was asked in vain at one place,
// and that is what a message tells as allowed there, so that the two never differ.
#ifndef VLOG_SIM_SCENARIO_LINE_READER_H_
#define VLOG_SIM_SCENARIO_LINE_READER_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "sim/scenario/service.h"

namespace vlog::scenario {

class LineReader {
 public:
  // `line` outlives the reader. Blanks count only where they separate two words or numbers.
  // `kinds`: of the processes that its events can name.
  explicit LineReader(std::string_view line, std::vector<ProcessKind> kinds = {});
  [[nodiscard]] const std::vector<ProcessKind>& kinds() const { return kinds_; }

  // ---- Fixed words and signs: "swap", ">=" ------------------------------------------------------
  // Takes `word` if it comes next.
  bool Accept(std::string_view word);
  // The next word, which is not taken; "" at the end.
  std::string_view Peek() const { return AtEnd() ? std::string_view() : words_[next_]; }
  // It must come next.
  void Expect(std::string_view word);

  // ---- What has many values; `what` names it in messages: "a kind" ------------------------------
  // Letters, digits, '_' and '-', a letter first; none of the language's small words. "": there is
  // none.
  std::string AcceptName(std::string_view what);
  std::string ExpectName(std::string_view what);
  // Digits, with or without decimals. "": there is none.
  std::string_view AcceptNumber(std::string_view what);
  // Whatever stands there up to the next blank. "": the end of the line.
  std::string AcceptText(std::string_view what);

  // ---- Errors -----------------------------------------------------------------------------------
  // This would be allowed here too, as messages are to tell.
  void Allow(std::string what);
  // What comes next is not allowed: says what is.
  void Wrong();
  // What was read from `start` on is not allowed, although it looks right: `allowed` is.
  void WrongSince(size_t start, std::string_view allowed);
  void Fail(const std::string& why);

  // For WrongSince().
  size_t place() const { return next_; }
  // As if nothing had been read since then.
  void GoBack(size_t place);
  bool AtEnd() const { return next_ == words_.size(); }
  bool failed() const { return !status_.ok(); }
  // REQUIRES: something was read.
  Status Finish();

 private:
  // The words in [from, to) as they were written, with single blanks.
  std::string Shown(size_t from, size_t to) const;
  // ` after "10s swap"`: what stands right before this word, if anything.
  std::string After(size_t word) const;
  // Blanks stand before this word, which is not the first.
  bool IsApart(size_t word) const;
  void Take();

  const std::vector<ProcessKind> kinds_;
  std::vector<std::string_view> words_;
  size_t next_ = 0;
  std::vector<std::string> allowed_;  // at `next_`, as far as it was asked for
  Status status_;
};

// How many letters the name has that `text` begins with.
size_t NameLength(std::string_view text);

// User's text in a message: quoted, escaped, and cut if it is long.
std::string Quoted(std::string_view text);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_LINE_READER_H_
