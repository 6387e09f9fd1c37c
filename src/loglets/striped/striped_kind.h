// The striped loglet type separates order from data, as Scalog does. A segment consists of an order
// loglet and several stripes, all of them sequencer loglets. A large batch is stored on a stripe,
// and then a pointer to it takes the batch's place in the order loglet.
//
// P1  A pointer is sent only after its body is acknowledged.
// P2  The order loglet alone decides offsets, duplicates, the tail and the end.
// P3  No body is trimmed that a remaining or future pointer names.
#ifndef VLOG_LOGLETS_STRIPED_STRIPED_KIND_H_
#define VLOG_LOGLETS_STRIPED_STRIPED_KIND_H_

#include <memory>

#include "loglets/sequencer/sequencer_kind.h"
#include "loglets/striped/pointer_core.h"

namespace vlog::loglets {

// As NewSequencerKind(). The option "stripes=K" sets the number of stripes. The policy's N and W
// apply to each part, and wished nodes are the pool that the parts are spread over. Batches below
// `inline_bytes` stay in the order loglet.
std::unique_ptr<LogletKind> NewStripedKind(env::Env& env, rpc::Peers& peers,
                                           SequencerKindOptions options = {},
                                           size_t inline_bytes = striped::kInlineBytes);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_STRIPED_STRIPED_KIND_H_
