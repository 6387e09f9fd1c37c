// The stores of a client that owns a ledger. An owner can damage its own segment, but no other, and
// cannot keep it from being sealed and repaired.
#ifndef VLOG_LOGLETS_SEQUENCER_OWNER_STORE_H_
#define VLOG_LOGLETS_SEQUENCER_OWNER_STORE_H_

#include <string>

#include "base/status.h"
#include "loglets/host.h"
#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {

// What the owner appends to the header of each store.
std::string OwnerProof(const Params& params);

// OK if the sender has the right, is the owner that the chain names, and sends sound batches.
Status CheckOwnerStore(const HostContext& context, const rpc::Request& in,
                       const Addressed<StoreRequest>& store);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_OWNER_STORE_H_
