// The payload of a record as JSON.
#ifndef VLOG_TOOLS_VLOG_JSON_TEXT_H_
#define VLOG_TOOLS_VLOG_JSON_TEXT_H_

#include <string>
#include <string_view>

#include "base/json_text.h"
#include "virtuallog/reader.h"

namespace vlog::cli {

// Writes the object of a record in parts, so that a large one is never in memory as JSON. A payload
// is "text":"..." or, if it is not UTF-8, "b64":"...". The record of a state machine also has its
// type, and a command its payload: "smr":"command","command":{"text":"..."}.
class RecordWriter {
 public:
  // Appends the JSON of up to `most` further bytes, in whole characters. True: the object is
  // complete, and the next call begins another. REQUIRES: `most` >= 4, and the same record until
  // then.
  bool Write(Lsn lsn, std::string_view record, size_t most, std::string* out);
  [[nodiscard]] bool unfinished() const { return left_ > 0 || in_command_; }

 private:
  void Open(std::string_view payload, std::string* out);

  size_t left_ = 0;  // of the payload, which ends with the record
  bool text_ = false;
  bool in_command_ = false;
};

// The objects of `vlog read --format json`.
std::string RecordJson(Lsn lsn, std::string_view payload);
std::string GapJson(const virtuallog::Gap& gap);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_JSON_TEXT_H_
