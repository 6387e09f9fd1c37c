// The ledger loglet type, after Apache BookKeeper: a segment is ordered by a node, as a sequencer
// segment is, or by the client that has claimed it. That owner stores on the log servers itself.
//
// L1  Only one object ever assigns the offsets of a segment, and the chain names it.
// L2  Each acknowledged batch is durable on W servers.
// L3  Reads, tail checks and seals never need the owner.
// L4  Clocks affect only liveness.
#ifndef VLOG_LOGLETS_LEDGER_LEDGER_KIND_H_
#define VLOG_LOGLETS_LEDGER_LEDGER_KIND_H_

#include <memory>

#include "loglets/sequencer/sequencer_kind.h"

namespace vlog::loglets {

// As NewSequencerKind(). The successor of an owned segment is ordered by a node, unless it is
// claimed too. To any other process, an owned segment answers appends with kFailedPrecondition.
std::unique_ptr<LogletKind> NewLedgerKind(env::Env& env, rpc::Peers& peers,
                                          SequencerKindOptions options = {});

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_LEDGER_LEDGER_KIND_H_
