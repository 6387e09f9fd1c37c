#include "loglets/sequencer/owner_store.h"

#include "loglets/sequencer/sequencer.pb.h"

namespace vlog::loglets::sequencer {
namespace {

// Far below what would overflow the positions of the log.
constexpr Offset kHighestOwnedTail{uint64_t{1} << 40};

}  // namespace

std::string OwnerProof(const Params& params) {
  pb::OwnerProof proof;
  proof.set_params(EncodeParams(params));
  return proof.SerializeAsString();
}

Status CheckOwnerStore(const HostContext& context, const rpc::Request& in,
                       const Addressed<StoreRequest>& store) {
  Status may = in.Check(store.loglet.log);
  if (may.ok()) may = in.Check(rpc::Right::kOwn, store.loglet.log);
  VLOG_RETURN_IF_ERROR(may);
  const StoreRequest& request = store.request;
  if (HostContext::OfClient(in)) {
    pb::OwnerProof proof;
    if (!proof.ParseFromString(in.header)) return on_nodes::Malformed("header");
    StatusOr<Params> params = DecodeParams(proof.params());
    if (!params.ok() || params->owner != in.Who() || params->sequencer != request.sequencer) {
      return absl::PermissionDeniedError(in.Who() + " does not own this segment");
    }
    Status named = context.Believes(in, store.loglet, proof.params());
    VLOG_RETURN_IF_ERROR(named);
  }
  if (request.known_tail > kHighestOwnedTail) return on_nodes::Malformed("tail out of range");
  for (const PlacedBatch& placed : request.batches) {
    if (placed.end() > kHighestOwnedTail) return on_nodes::Malformed("offset out of range");
    if (!HoldsItsRecords(placed.batch)) return on_nodes::Malformed("batch and header mismatch");
    Status fits = CheckRecordSizes(placed.batch, context.max_record_bytes);
    VLOG_RETURN_IF_ERROR(fits);
  }
  return absl::OkStatus();
}

}  // namespace vlog::loglets::sequencer
