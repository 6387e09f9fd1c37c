// The field `kind` of the messages between Paxos replicas, in the order of paxos::Request.
#ifndef VLOG_LOGLETS_PAXOS_MESSAGE_KIND_H_
#define VLOG_LOGLETS_PAXOS_MESSAGE_KIND_H_

#include <cstdint>

namespace vlog::loglets::paxos {

enum Kind : uint32_t { kProbe = 0, kPrepare = 1, kAccept = 2, kFetch = 3 };

}  // namespace vlog::loglets::paxos

#endif  // VLOG_LOGLETS_PAXOS_MESSAGE_KIND_H_
