// The payload of a record as JSON.
#ifndef VLOG_TOOLS_VLOG_JSON_TEXT_H_
#define VLOG_TOOLS_VLOG_JSON_TEXT_H_

#include <string>
#include <string_view>

#include "base/json_text.h"
#include "virtuallog/reader.h"

namespace vlog::cli {

// "text":"..." or, for what is not UTF-8, "b64":"...".
std::string JsonPayload(std::string_view payload);
// What replicas of a state machine wrote also says of what kind it is, and a command what it says:
// ,"smr":"command","command":{"text":"..."}; else "".
std::string JsonOfMachine(std::string_view payload);

// The objects of `vlog read --format json`.
std::string RecordJson(Lsn lsn, std::string_view payload);
std::string GapJson(const virtuallog::Gap& gap);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_JSON_TEXT_H_
