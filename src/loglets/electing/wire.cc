#include "loglets/electing/wire.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "loglets/electing/electing.pb.h"
#include "loglets/on_nodes/reused.h"

namespace vlog::loglets::electing {
namespace {

using on_nodes::Malformed;
using on_nodes::PutRow;

constexpr size_t kResultBytes = 1 + sizeof(uint64_t);
constexpr size_t kMaxParamsBytes = 16 * 1024;
constexpr auto kLastCode = static_cast<uint32_t>(Code::kConflict);

rpc::Payload PeerPayload(const PeerMessage& peer) {
  rpc::Payload payload;
  payload.checked_by_receiver = true;
  payload.pieces = peer.bodies;
  return payload;
}

PeerMessage GetPeer(std::string* header, Bytes payload) {
  PeerMessage peer;
  peer.header = std::move(*header);
  if (!payload.empty()) peer.bodies.push_back(std::move(payload));
  return peer;
}

Status TakeBatches(Verb verb, const pb::Request& in, const Bytes& payload,
                   ReplicaRequest* request) {
  bool append = IsAppend(verb);
  StatusOr<std::vector<Batch>> batches =
      on_nodes::GetRows(in.rows(), payload, append ? kMaxBatches : kMaxReadBatches);
  VLOG_RETURN_IF_ERROR(batches);
  if (append && batches->empty()) return Malformed("an append without a batch");
  for (const Batch& batch : *batches) {
    Status verified = on_nodes::VerifyNew(batch);
    VLOG_RETURN_IF_ERROR(verified);
  }
  request->batches = *std::move(batches);
  return on_nodes::GetExpected(in.expected(), &request->batches);
}

Status TakeResults(const std::string& rows, std::vector<AppendResult>* results) {
  size_t count = rows.size() / kResultBytes;
  if (rows.size() % kResultBytes != 0 || count > kMaxBatches)
    return Malformed("invalid size of the append result list");
  Decoder in(rows);
  for (size_t i = 0; i < count; ++i) {
    auto code = in.Fixed<uint8_t>();
    if (code > kLastCode) return Malformed("unknown result code in an append reply");
    results->push_back({static_cast<Code>(code), Offset(in.Fixed<uint64_t>())});
  }
  return absl::OkStatus();
}

Status TakeRead(const pb::Reply& in, const Bytes& payload, ReplicaReply* reply) {
  StatusOr<std::vector<Batch>> batches = on_nodes::GetRows(in.rows(), payload, kMaxReadBatches);
  VLOG_RETURN_IF_ERROR(batches);
  StatusOr<std::vector<StoredBatch>> placed = on_nodes::PlaceRows(in.first(), *std::move(batches));
  VLOG_RETURN_IF_ERROR(placed);
  reply->batches = *std::move(placed);
  bool read = reply->word.code == Code::kOk;
  if (read == reply->batches.empty()) return Malformed("invalid read reply");
  return absl::OkStatus();
}

}  // namespace

rpc::Message Encode(const ReplicaRequest& request) {
  auto& out = on_nodes::Reused<pb::Request>();
  on_nodes::Put(request.loglet, out.mutable_loglet());
  out.set_disk(request.disk.value());
  out.set_params(request.params);
  out.set_from(request.from.value());
  out.set_to(request.to.value());
  out.set_begin(request.begin.value());
  out.set_max_bytes(request.max_bytes);
  out.set_uncached(request.uncached);
  out.set_wait_ms(on_nodes::PutWait(request.wait));
  if (!request.proposal.empty()) out.set_proposal(request.proposal);
  out.set_at_once(request.at_once);
  out.set_except(request.except.value());
  if (!request.peer.header.empty()) out.set_peer(request.peer.header);
  rpc::Payload payload = PeerPayload(request.peer);
  if (!request.batches.empty()) {
    out.set_expected(on_nodes::PutExpected(request.batches));
    out.mutable_rows()->reserve(request.batches.size() * on_nodes::kRowBytes);
  }
  for (const Batch& batch : request.batches) PutRow(batch, out.mutable_rows(), &payload.pieces);
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

StatusOr<ReplicaRequest> DecodeRequest(Verb verb, const std::string& header, Bytes payload) {
  auto& in = on_nodes::Reused<pb::Request>();
  if (!in.ParseFromString(header)) return Malformed("cannot parse the header");
  StatusOr<LogletId> loglet = on_nodes::Get(in.loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  if (in.params().size() > kMaxParamsBytes)
    return Malformed("the loglet's parameters are too large");
  if (in.proposal().size() > kMaxProposalBytes)
    return Malformed("the next segment proposed with the seal is too large");
  ReplicaRequest request;
  request.loglet = *std::move(loglet);
  request.disk = DiskId(in.disk());
  request.params = std::move(*in.mutable_params());
  request.from = Offset(in.from());
  request.to = Offset(in.to());
  request.begin = Offset(in.begin());
  request.max_bytes = std::min<uint64_t>(in.max_bytes(), kMaxReadBytes);
  request.uncached = in.uncached();
  request.wait = on_nodes::GetWait(in.wait_ms());
  request.proposal = in.proposal();
  request.at_once = in.at_once();
  request.except = NodeId(in.except());
  if (verb == kReadVerb && request.from >= request.to) return Malformed("the read range is empty");
  if (IsAppend(verb) || verb == kFillVerb || verb == kPatchVerb) {
    Status taken = TakeBatches(verb, in, payload, &request);
    VLOG_RETURN_IF_ERROR(taken);
  }
  if (verb == kPeerVerb) request.peer = GetPeer(in.mutable_peer(), std::move(payload));
  return request;
}

rpc::Message Encode(const ReplicaReply& reply) {
  auto& out = on_nodes::Reused<pb::Reply>();
  out.set_code(static_cast<uint32_t>(reply.word.code));
  out.set_applied_end(reply.word.applied_end.value());
  out.set_trim(reply.word.trim.value());
  out.set_sealed(reply.word.sealed);
  if (reply.word.corrupt_at) out.set_corrupt_at(reply.word.corrupt_at->value());
  out.set_stored_bytes(reply.word.bytes);
  out.set_leader(reply.word.leader.value());
  if (!reply.word.proposal.empty()) out.set_proposal(reply.word.proposal);
  out.set_offset(reply.offset.value());
  out.set_next(reply.next.value());
  if (!reply.peer.header.empty()) out.set_peer(reply.peer.header);
  out.set_unwatched(reply.unwatched);
  for (const AppendResult& result : reply.results) {
    PutFixed(out.mutable_results(), static_cast<uint8_t>(result.code));
    PutFixed(out.mutable_results(), result.offset.value());
  }
  rpc::Payload payload = PeerPayload(reply.peer);
  if (!reply.batches.empty()) out.set_first(reply.batches.front().first.value());
  for (const StoredBatch& stored : reply.batches) {
    PutRow(stored.batch, out.mutable_rows(), &payload.pieces);
  }
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

StatusOr<ReplicaReply> DecodeReply(Verb verb, const std::string& header, Bytes payload) {
  auto& in = on_nodes::Reused<pb::Reply>();
  if (!in.ParseFromString(header) || in.code() > kLastCode)
    return Malformed("invalid reply from a replica");
  ReplicaReply reply;
  reply.word.code = static_cast<Code>(in.code());
  reply.word.applied_end = Offset(in.applied_end());
  reply.word.trim = Offset(in.trim());
  reply.word.sealed = in.sealed();
  if (in.has_corrupt_at()) reply.word.corrupt_at = Offset(in.corrupt_at());
  reply.word.bytes = in.stored_bytes();
  reply.word.leader = NodeId(in.leader());
  reply.word.proposal = in.proposal();
  reply.offset = Offset(in.offset());
  reply.next = Offset(in.next());
  reply.unwatched = in.unwatched();
  Status taken = TakeResults(in.results(), &reply.results);
  VLOG_RETURN_IF_ERROR(taken);
  if (verb == kReadVerb) {
    taken = TakeRead(in, payload, &reply);
    VLOG_RETURN_IF_ERROR(taken);
  }
  if (verb == kPeerVerb) reply.peer = GetPeer(in.mutable_peer(), std::move(payload));
  return reply;
}

}  // namespace vlog::loglets::electing
