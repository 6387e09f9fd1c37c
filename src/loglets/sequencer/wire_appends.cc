// The part of wire.h that travels between a writer and a sequencer.
#include "loglets/on_nodes/reused.h"
#include "loglets/sequencer/sequencer.pb.h"
#include "loglets/sequencer/wire.h"
#include "rpc/frame.h"

namespace vlog::loglets::sequencer {

using on_nodes::Malformed;
using on_nodes::PutRow;

rpc::Message Encode(const SequencerRequest& request) {
  auto& out = on_nodes::Reused<pb::SequencerRequest>();
  on_nodes::Put(request.loglet, out.mutable_loglet());
  out.set_params(request.params);
  if (!request.proposal.empty()) out.set_proposal(request.proposal);
  rpc::Payload payload;
  if (!request.batches.empty()) {
    std::string* rows = out.mutable_batches()->mutable_rows();
    rows->reserve(request.batches.size() * on_nodes::kRowBytes);
    payload.pieces.reserve(request.batches.size());
    for (const Batch& batch : request.batches) PutRow(batch, rows, &payload.pieces);
    out.set_expected(on_nodes::PutExpected(request.batches));
    payload.checked_by_receiver = true;
  }
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

namespace {

StatusOr<SequencerRequest> GetRequest(pb::SequencerRequest* in) {
  StatusOr<LogletId> loglet = on_nodes::Get(in->loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  if (in->proposal().size() > kMaxProposalBytes)
    return Malformed("the next segment proposed with the seal is too large");
  SequencerRequest request;
  request.loglet = *std::move(loglet);
  request.params = std::move(*in->mutable_params());
  request.proposal = in->proposal();
  return request;
}

}  // namespace

StatusOr<SequencerRequest> DecodeAppend(const std::string& header, const Bytes& payload) {
  auto& in = on_nodes::Reused<pb::SequencerRequest>();
  if (!in.ParseFromString(header)) return Malformed("cannot parse the header");
  StatusOr<SequencerRequest> request = GetRequest(&in);
  VLOG_RETURN_IF_ERROR(request);
  StatusOr<std::vector<Batch>> batches =
      on_nodes::GetRows(in.batches().rows(), payload, kMaxBatches);
  VLOG_RETURN_IF_ERROR(batches);
  if (batches->empty()) return Malformed("an append without a batch");
  for (const Batch& batch : *batches) {
    Status verified = on_nodes::VerifyNew(batch);
    VLOG_RETURN_IF_ERROR(verified);
  }
  request->batches = *std::move(batches);
  Status expected = on_nodes::GetExpected(in.expected(), &request->batches);
  VLOG_RETURN_IF_ERROR(expected);
  return request;
}

StatusOr<SequencerRequest> DecodeSequencerRequest(const std::string& header) {
  auto& in = on_nodes::Reused<pb::SequencerRequest>();
  if (!in.ParseFromString(header)) return Malformed("cannot parse the header");
  return GetRequest(&in);
}

rpc::Message Encode(const SequencerAnswer& answer) {
  pb::SequencerReply out;
  out.set_offset(answer.offset.value());
  out.set_committed(answer.committed.value());
  if (!answer.proposal.empty()) out.set_proposal(answer.proposal);
  return rpc::Message(out.SerializeAsString());
}

StatusOr<SequencerAnswer> DecodeSequencerAnswer(const std::string& header) {
  pb::SequencerReply in;
  if (!in.ParseFromString(header)) return Malformed("invalid reply from a sequencer");
  return SequencerAnswer{Offset(in.offset()), Offset(in.committed()), in.proposal()};
}

StatusOr<rpc::Message> Encode(const AppendAnswer& answer) {
  const std::vector<StatusOr<Offset>>& results = answer.results;
  // A conflict travels in a reply, which has room for the committed tail.
  if (results.size() == 1 && !absl::IsAlreadyExists(results[0].status())) {
    if (!results[0].ok()) return results[0].status();
    return Encode(SequencerAnswer{*results[0], answer.committed, std::string()});
  }
  pb::SequencerReply out;
  out.set_committed(answer.committed.value());
  out.mutable_offsets()->Reserve(static_cast<int>(results.size()));
  for (size_t i = 0; i < results.size(); ++i) {
    out.add_offsets(results[i].value_or(Offset()).value());
    if (results[i].ok()) continue;
    pb::FailedBatch* failed = out.add_failed();
    failed->set_index(static_cast<uint32_t>(i));
    failed->set_error(rpc::EncodeError(results[i].status()));
  }
  return rpc::Message(out.SerializeAsString());
}

StatusOr<AppendAnswer> DecodeAppendAnswer(const std::string& header, size_t batches) {
  pb::SequencerReply in;
  if (!in.ParseFromString(header)) return Malformed("invalid reply from a sequencer");
  AppendAnswer answer;
  answer.committed = Offset(in.committed());
  answer.results.reserve(batches);
  if (batches == 1 && in.offsets().empty()) answer.results.emplace_back(Offset(in.offset()));
  for (uint64_t offset : in.offsets()) answer.results.emplace_back(Offset(offset));
  if (answer.results.size() != batches)
    return Malformed("the reply does not match the batches sent");
  for (const pb::FailedBatch& failed : in.failed()) {
    if (failed.index() >= batches) return Malformed("the reply does not match the batches sent");
    answer.results[failed.index()] = rpc::DecodeError(failed.error());
  }
  return answer;
}

}  // namespace vlog::loglets::sequencer
