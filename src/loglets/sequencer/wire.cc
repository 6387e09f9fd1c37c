#include "loglets/sequencer/wire.h"

#include <algorithm>

#include "loglets/sequencer/sequencer.pb.h"

namespace vlog::loglets::sequencer {
namespace {

using on_nodes::Malformed;
using on_nodes::PutRow;

constexpr auto kLastServerCode = static_cast<uint32_t>(ServerCode::kMalformed);
constexpr auto kLastReadCode = static_cast<uint32_t>(ReadCode::kWrongDisk);
constexpr auto kLastWaitFor = static_cast<uint32_t>(WaitFor::kKnown);

rpc::Payload Put(const std::vector<PlacedBatch>& batches, pb::Batches* out) {
  rpc::Payload payload;
  payload.checked_by_receiver = true;
  if (batches.empty()) return payload;
  out->set_first(batches.front().first.value());
  out->mutable_rows()->reserve(batches.size() * on_nodes::kRowBytes);
  payload.pieces.reserve(batches.size());
  for (const PlacedBatch& placed : batches) {
    PutRow(placed.batch, out->mutable_rows(), &payload.pieces);
  }
  return payload;
}

StatusOr<std::vector<PlacedBatch>> Get(const pb::Batches& in, const Bytes& payload,
                                       bool verified = false) {
  StatusOr<std::vector<Batch>> batches = on_nodes::GetRows(in.rows(), payload, kMaxBatches);
  VLOG_RETURN_IF_ERROR(batches);
  return on_nodes::PlaceRows(in.first(), *std::move(batches), verified);
}

// ---- requests ----

pb::ServerRequest Begin(const LogletId& loglet, DiskId disk) {
  pb::ServerRequest out;
  on_nodes::Put(loglet, out.mutable_loglet());
  out.set_disk(disk.value());
  return out;
}

struct Parsed {
  LogletId loglet;
  DiskId disk;
  pb::ServerRequest in;
};

StatusOr<Parsed> Parse(const std::string& header) {
  Parsed parsed;
  if (!parsed.in.ParseFromString(header)) return Malformed("cannot parse the header");
  StatusOr<LogletId> loglet = on_nodes::Get(parsed.in.loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  if (parsed.in.proposal().size() > kMaxProposalBytes)
    return Malformed("the next segment proposed with the seal is too large");
  if (Offset(parsed.in.known_tail()) > kHighestTail) return Malformed("tail out of range");
  parsed.loglet = *std::move(loglet);
  parsed.disk = DiskId(parsed.in.disk());
  return parsed;
}

// ---- what a server says of itself ----

void Put(const ServerWord& word, pb::ServerReply* out) {
  out->set_code(static_cast<uint32_t>(word.code));
  out->set_sealed(word.sealed);
  out->set_durable_tail(word.durable_tail.value());
  out->set_possible_tail(word.possible_tail.value());
  out->set_known_tail(word.known_tail.value());
  out->set_holds_from(word.holds_from.value());
  out->set_trim(word.trim.value());
  if (!word.proposal.empty()) out->set_proposal(word.proposal);
  out->set_waiters(word.waiters);
  out->set_unwatched(word.unwatched);
  out->set_clean_start(word.clean_start);
  if (word.corrupt_at) out->set_corrupt_at(word.corrupt_at->value());
  out->set_stored_bytes(word.bytes);
  if (word.syncing_from) out->set_syncing_from(word.syncing_from->value());
}

ServerWord GetWord(const pb::ServerReply& in) {
  ServerWord word;
  word.sealed = in.sealed();
  word.durable_tail = Offset(in.durable_tail());
  word.possible_tail = Offset(in.possible_tail());
  word.known_tail = Offset(in.known_tail());
  word.holds_from = Offset(in.holds_from());
  word.trim = Offset(in.trim());
  word.proposal = in.proposal();
  word.waiters = in.waiters();
  word.unwatched = in.unwatched();
  word.clean_start = in.clean_start();
  if (in.has_corrupt_at()) word.corrupt_at = Offset(in.corrupt_at());
  word.bytes = in.stored_bytes();
  if (in.has_syncing_from()) word.syncing_from = Offset(in.syncing_from());
  return word;
}

}  // namespace

rpc::Message Encode(const LogletId& loglet, const StoreRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.disk);
  out.set_sequencer_node(request.sequencer.node.value());
  out.set_sequencer_incarnation(request.sequencer.incarnation.value());
  out.set_sequencer_disk(request.sequencer.disk.value());
  out.set_known_tail(request.known_tail.value());
  rpc::Payload payload = Put(request.batches, out.mutable_batches());
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

rpc::Message Encode(const LogletId& loglet, const SealRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.disk);
  out.set_proposal(request.proposal);
  out.set_known_tail(request.known_tail.value());
  return rpc::Message(out.SerializeAsString());
}

rpc::Message Encode(const LogletId& loglet, const RepairRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.disk);
  out.set_proposal(request.proposal);
  out.set_known_tail(request.known_tail.value());
  out.set_moved(request.moved);
  rpc::Payload payload = Put(request.batches, out.mutable_batches());
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

rpc::Message Encode(const LogletId& loglet, const TrimRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.disk);
  out.set_to(request.to.value());
  out.set_known_tail(request.known_tail.value());
  return rpc::Message(out.SerializeAsString());
}

rpc::Message Encode(const LogletId& loglet, const TimedTailRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.tail.disk);
  out.set_wait_for(static_cast<uint32_t>(request.tail.wait));
  out.set_from(request.tail.beyond.value());
  out.set_wait_ms(on_nodes::PutWait(request.wait));
  return rpc::Message(out.SerializeAsString());
}

rpc::Message Encode(const LogletId& loglet, const ReadRequest& request) {
  pb::ServerRequest out = Begin(loglet, request.disk);
  out.set_from(request.from.value());
  out.set_to(request.to.value());
  out.set_max_bytes(request.max_bytes);
  out.set_uncached(request.uncached);
  out.set_headers_only(request.headers_only);
  return rpc::Message(out.SerializeAsString());
}

rpc::Message Encode(const LogletId& loglet, DiskId disk) {
  return rpc::Message(Begin(loglet, disk).SerializeAsString());
}

StatusOr<Addressed<StoreRequest>> DecodeStore(const std::string& header, const Bytes& payload,
                                              NodeId local) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  const bool verified = local != NodeId() && local == NodeId(parsed->in.sequencer_node());
  StatusOr<std::vector<PlacedBatch>> batches = Get(parsed->in.batches(), payload, verified);
  VLOG_RETURN_IF_ERROR(batches);
  StoreRequest request{parsed->disk, {}, Offset(parsed->in.known_tail()), *std::move(batches)};
  request.sequencer.node = NodeId(parsed->in.sequencer_node());
  request.sequencer.incarnation = Incarnation(parsed->in.sequencer_incarnation());
  request.sequencer.disk = DiskId(parsed->in.sequencer_disk());
  return Addressed<StoreRequest>{std::move(parsed->loglet), std::move(request)};
}

StatusOr<Addressed<SealRequest>> DecodeSeal(const std::string& header) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  SealRequest request{parsed->disk, parsed->in.proposal(), Offset(parsed->in.known_tail())};
  return Addressed<SealRequest>{std::move(parsed->loglet), std::move(request)};
}

StatusOr<Addressed<RepairRequest>> DecodeRepair(const std::string& header, const Bytes& payload) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  StatusOr<std::vector<PlacedBatch>> batches = Get(parsed->in.batches(), payload);
  VLOG_RETURN_IF_ERROR(batches);
  RepairRequest request{parsed->disk, parsed->in.proposal(), Offset(parsed->in.known_tail()),
                        *std::move(batches), parsed->in.moved()};
  return Addressed<RepairRequest>{std::move(parsed->loglet), std::move(request)};
}

StatusOr<Addressed<TrimRequest>> DecodeTrim(const std::string& header) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  TrimRequest request{parsed->disk, Offset(parsed->in.to()), Offset(parsed->in.known_tail())};
  if (request.to > request.known_tail)
    return Malformed("the trim point is above the committed tail");
  return Addressed<TrimRequest>{std::move(parsed->loglet), request};
}

StatusOr<Addressed<TimedTailRequest>> DecodeTail(const std::string& header) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  if (parsed->in.wait_for() > kLastWaitFor)
    return Malformed("unknown wait condition in a request for the tail");
  TimedTailRequest request;
  request.tail.disk = parsed->disk;
  request.tail.wait = static_cast<WaitFor>(parsed->in.wait_for());
  request.tail.beyond = Offset(parsed->in.from());
  request.wait = on_nodes::GetWait(parsed->in.wait_ms());
  return Addressed<TimedTailRequest>{std::move(parsed->loglet), request};
}

StatusOr<Addressed<ReadRequest>> DecodeRead(const std::string& header) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  ReadRequest request;
  request.disk = parsed->disk;
  request.from = Offset(parsed->in.from());
  request.to = Offset(parsed->in.to());
  request.max_bytes = std::min<uint64_t>(parsed->in.max_bytes(), kMaxReadBytes);
  request.uncached = parsed->in.uncached();
  request.headers_only = parsed->in.headers_only();
  if (request.from >= request.to) return Malformed("the read range is empty");
  return Addressed<ReadRequest>{std::move(parsed->loglet), request};
}

StatusOr<Addressed<DiskId>> DecodeWelcome(const std::string& header) {
  StatusOr<Parsed> parsed = Parse(header);
  VLOG_RETURN_IF_ERROR(parsed);
  return Addressed<DiskId>{std::move(parsed->loglet), parsed->disk};
}

// ---- answers ----

rpc::Message Encode(const ServerAnswer& answer) {
  pb::ServerReply out;
  Put(answer.word, &out);
  if (answer.silence)
    out.set_silence_ms_plus_1(static_cast<uint64_t>(answer.silence->count() / 1'000'000) + 1);
  out.set_pending_write_ms(static_cast<uint32_t>(answer.pending_write.count() / 1'000'000));
  rpc::Payload payload;
  if (!answer.held.empty()) payload = Put(answer.held, out.mutable_batches());
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

StatusOr<ServerAnswer> DecodeServerAnswer(const std::string& header, const Bytes& payload) {
  pb::ServerReply in;
  const bool fine = in.ParseFromString(header) && in.code() <= kLastServerCode;
  ServerAnswer answer{.word = GetWord(in)};
  if (!fine || !answer.word.possible()) return Malformed("invalid reply from a log server");
  StatusOr<std::vector<PlacedBatch>> held = Get(in.batches(), payload);
  VLOG_RETURN_IF_ERROR(held);
  answer.word.code = static_cast<ServerCode>(in.code());
  answer.held = *std::move(held);
  answer.pending_write = std::chrono::milliseconds(in.pending_write_ms());
  answer.word.restarted = in.silence_ms_plus_1() == 0;
  if (uint64_t silence = in.silence_ms_plus_1(); silence > 0) {
    answer.silence = std::chrono::milliseconds(std::min<uint64_t>(silence - 1, UINT32_MAX));
  }
  return answer;
}

rpc::Message Encode(const ReadReply& reply) {
  pb::ServerReply out;
  Put(reply.word, &out);
  out.set_code(static_cast<uint32_t>(reply.code));
  out.set_next(reply.next.value());
  rpc::Payload payload;
  if (!reply.batches.empty()) payload = Put(reply.batches, out.mutable_batches());
  return rpc::Message(out.SerializeAsString(), std::move(payload));
}

StatusOr<ReadReply> DecodeReadReply(const std::string& header, const Bytes& payload) {
  pb::ServerReply in;
  bool fine = in.ParseFromString(header) && in.code() <= kLastReadCode;
  if (!fine || !GetWord(in).possible()) return Malformed("invalid read reply");
  StatusOr<std::vector<PlacedBatch>> batches = Get(in.batches(), payload);
  VLOG_RETURN_IF_ERROR(batches);
  ReadReply reply;
  reply.code = static_cast<ReadCode>(in.code());
  reply.batches = *std::move(batches);
  reply.next = Offset(in.next());
  reply.word = GetWord(in);
  if (reply.code == ReadCode::kBatches && reply.batches.empty())
    return Malformed("a successful read reply has no batches");
  return reply;
}

}  // namespace vlog::loglets::sequencer
