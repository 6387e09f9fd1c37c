// The isr loglet type, after Apache Kafka: the members of a segment are the in-sync replicas. They
// pull from their leader, all of them acknowledge, and any one of them can seal. So f + 1 replicas
// survive f failures, and each failure is a swap.
//
// S1  An acknowledged record is durable on every member of its segment, at least the minimum.
// S2  Only the chain changes the members.
// S3  Only the answer of a sealed member ends a segment; there is no unclean election.
#ifndef VLOG_LOGLETS_ISR_ISR_KIND_H_
#define VLOG_LOGLETS_ISR_ISR_KIND_H_

#include <memory>

#include "loglets/sequencer/sequencer_kind.h"

namespace vlog::loglets {

// As NewSequencerKind(), but placed by isr::ChooseMembers().
std::unique_ptr<LogletKind> NewIsrKind(env::Env& env, rpc::Peers& peers,
                                       SequencerKindOptions options = {});

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_ISR_ISR_KIND_H_
