// The client's half of every loglet type that is a loglets::Replicator. It needs none of its code.
#ifndef VLOG_LOGLETS_ROUTED_ROUTED_KIND_H_
#define VLOG_LOGLETS_ROUTED_ROUTED_KIND_H_

#include <memory>
#include <string>
#include "loglets/replicator.h"
#include "loglets/sequencer/sequencer_kind.h"

namespace vlog::loglets {

// As NewSequencerKind() or NewIsrKind(), but the replicas are in the order of Group::members().
std::unique_ptr<LogletKind> NewRoutedKind(std::string name, Quorum quorum, env::Env& env,
                                          rpc::Peers& peers, SequencerKindOptions options);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_ROUTED_ROUTED_KIND_H_
