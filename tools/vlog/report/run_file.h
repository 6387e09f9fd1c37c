// The result of a run as a file holds it, checked: vlog-bench/1 (docs/reference/results.md), or
// what `vlog demo --keep` leaves. Pure.
#ifndef VLOG_TOOLS_VLOG_REPORT_RUN_FILE_H_
#define VLOG_TOOLS_VLOG_REPORT_RUN_FILE_H_

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::report {

class RunFile {
 public:
  // `chain`: the chain.json of a demo, which knows what its summary does not; "": there is none.
  // kInvalidArgument: the text is no run; the message says what it is instead, and what to do.
  static StatusOr<RunFile> Parse(std::string_view text, std::string_view chain = "");
  RunFile(RunFile&& other) noexcept;
  RunFile& operator=(RunFile&& other) noexcept;
  ~RunFile();

  // What the page reads, and nothing else: all that must be there is, with the types that it
  // expects. Long series are thinned out, so that the page of a run with 500 swaps stays below
  // 500 KB.
  std::string Json() const;
  // The same, as far as a newer run is compared with it.
  std::string JsonToCompare() const;

 private:
  struct Value;
  explicit RunFile(std::unique_ptr<Value> value);

  std::unique_ptr<Value> value_;
};

}  // namespace vlog::report

#endif  // VLOG_TOOLS_VLOG_REPORT_RUN_FILE_H_
