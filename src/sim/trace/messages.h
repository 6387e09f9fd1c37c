// What frames are called: `when seal reaches 3` waits for one, and a drawing names them. Pure.
#ifndef VLOG_SIM_TRACE_MESSAGES_H_
#define VLOG_SIM_TRACE_MESSAGES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rpc/message.h"

namespace vlog::trace {

enum class MessageClass { kData, kSeal, kChain, kElection, kLookup };
inline constexpr int kMessageClasses = 5;
const char* ToString(MessageClass what);

struct MessageName {
  std::string word;  // as in a scenario
  MessageClass what = MessageClass::kLookup;
  std::string text;                 // for people: "write chain v3"
  std::optional<uint64_t> segment;  // that it is about
};

// Names of methods that kinds of loglets of somebody else have.
using MoreMessages = std::map<rpc::Method, std::string>;

// Of a request. `header`: its protobuf message.
MessageName NameOf(rpc::Method method, const std::string& header, const MoreMessages& more);
// All words that there are.
std::vector<std::string> MessageWords(const MoreMessages& more);

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_MESSAGES_H_
