#include "loglets/raft/wire.h"

#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "loglets/on_nodes/reused.h"
#include "loglets/on_nodes/wire.h"
#include "loglets/raft/raft.pb.h"

namespace vlog::loglets::raft {
namespace {

using on_nodes::Malformed;

constexpr auto kLastCode = static_cast<uint32_t>(Code::kImpaired);
constexpr size_t kMaxProposalBytes = 128 * 1024;

// Rounded down: nobody waits longer than was said.
uint32_t ToMillis(Duration time) {
  return static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
}

// An entry: type u8 | term u64 | of a batch: its row | of SEAL: the proposal.
void PutEntry(const LogEntry& entry, std::string* out, BytesList* bodies) {
  PutFixed(out, static_cast<uint8_t>(entry.type));
  PutFixed(out, entry.term.value());
  if (entry.type == EntryType::kSeal) PutString(out, entry.proposal);
  if (entry.type == EntryType::kBatch) on_nodes::PutRow(entry.batch, out, bodies);
}

StatusOr<LogEntry> GetEntry(Decoder& in, on_nodes::BodyReader& bodies) {
  LogEntry entry;
  auto type = in.Fixed<uint8_t>();
  entry.term = Term(in.Fixed<uint64_t>());
  if (type < static_cast<uint8_t>(EntryType::kNoOp) ||
      type > static_cast<uint8_t>(EntryType::kSeal)) {
    return Malformed("unknown entry type in a Raft request");
  }
  entry.type = static_cast<EntryType>(type);
  if (entry.type == EntryType::kSeal) entry.proposal = std::string(in.String());
  if (entry.proposal.size() > kMaxProposalBytes)
    return Malformed("the next segment proposed with the seal is too large");
  if (entry.type == EntryType::kBatch) {
    StatusOr<Batch> batch = on_nodes::GetRow(in, bodies);
    VLOG_RETURN_IF_ERROR(batch);
    entry.batch = *std::move(batch);
    Status whole = on_nodes::VerifyBody(entry.batch.body, entry.batch.body_crc);
    VLOG_RETURN_IF_ERROR(whole);
  }
  return entry;
}

StatusOr<AppendRequest> GetAppend(const pb::Append& in, const Bytes& payload) {
  AppendRequest request;
  request.disk = DiskId(in.disk());
  request.term = Term(in.term());
  request.prev = Index(in.prev());
  request.prev_term = Term(in.prev_term());
  request.commit = Index(in.commit());
  request.urgent = in.urgent();
  request.rest = std::chrono::milliseconds(in.rest_ms());
  Decoder entries(in.entries());
  on_nodes::BodyReader bodies(std::span(&payload, 1));
  Term last = request.prev_term;
  while (entries.remaining() > 0) {
    if (request.entries.size() == kMaxEntries)
      return Malformed("too many entries in a Raft request");
    StatusOr<LogEntry> entry = GetEntry(entries, bodies);
    VLOG_RETURN_IF_ERROR(entry);
    if (!entries.ok()) return Malformed("truncated entry in a Raft request");
    // Terms rise along a log and end in the leader's.
    if (entry->term < last || entry->term > request.term)
      return Malformed("Raft term out of range");
    last = entry->term;
    request.entries.push_back(*std::move(entry));
  }
  if (!bodies.done()) return Malformed("extra bytes after the last batch");
  if (request.prev.value() > UINT64_MAX / 2) return Malformed("Raft index out of range");
  return request;
}

StatusOr<MoveUpRequest> GetMoveUp(const pb::MoveUp& in, const Bytes& payload) {
  MoveUpRequest request;
  request.disk = DiskId(in.disk());
  request.term = Term(in.term());
  request.index = Index(in.index());
  request.index_term = Term(in.index_term());
  request.state = payload;
  if (request.index.value() > UINT64_MAX / 2) return Malformed("Raft index out of range");
  if (Crc32c(payload.view()) != in.state_crc()) {
    return absl::DataLossError("a received Raft snapshot failed its checksum");
  }
  return request;
}

void Put(const AppendRequest& request, pb::Append* out, BytesList* bodies) {
  out->set_disk(request.disk.value());
  out->set_term(request.term.value());
  out->set_prev(request.prev.value());
  out->set_prev_term(request.prev_term.value());
  out->set_commit(request.commit.value());
  out->set_urgent(request.urgent);
  out->set_rest_ms(ToMillis(request.rest));
  for (const LogEntry& entry : request.entries) PutEntry(entry, out->mutable_entries(), bodies);
}

}  // namespace

PeerMessage Encode(const RequestMessage& request) {
  PeerMessage message;
  auto& out = on_nodes::Reused<pb::Request>();
  if (const auto* vote = std::get_if<VoteRequest>(&request)) {
    out.mutable_vote()->set_disk(vote->disk.value());
    out.mutable_vote()->set_term(vote->term.value());
    out.mutable_vote()->set_pre(vote->pre);
    out.mutable_vote()->set_last(vote->last.value());
    out.mutable_vote()->set_last_term(vote->last_term.value());
  } else if (const auto* append = std::get_if<AppendRequest>(&request)) {
    Put(*append, out.mutable_append(), &message.bodies);
  } else {
    const auto& move = std::get<MoveUpRequest>(request);
    out.mutable_move_up()->set_disk(move.disk.value());
    out.mutable_move_up()->set_term(move.term.value());
    out.mutable_move_up()->set_index(move.index.value());
    out.mutable_move_up()->set_index_term(move.index_term.value());
    out.mutable_move_up()->set_state_crc(Crc32c(move.state.view()));
    message.bodies.push_back(move.state);
  }
  message.header = out.SerializeAsString();
  return message;
}

PeerMessage Encode(const ReplyMessage& reply) {
  auto& out = on_nodes::Reused<pb::Reply>();
  if (const auto* vote = std::get_if<VoteReply>(&reply)) {
    out.mutable_vote()->set_code(static_cast<uint32_t>(vote->code));
    out.mutable_vote()->set_term(vote->term.value());
  } else {
    const auto& append = std::get<AppendReply>(reply);
    out.mutable_append()->set_code(static_cast<uint32_t>(append.code));
    out.mutable_append()->set_term(append.term.value());
    out.mutable_append()->set_match(append.match.value());
    out.mutable_append()->set_match_end(append.match_end.value());
    out.mutable_append()->set_hint(append.hint.value());
    out.mutable_append()->set_hint_term(append.hint_term.value());
    out.mutable_append()->set_sealed(append.sealed);
    out.mutable_append()->set_rest_ms(ToMillis(append.rest));
  }
  return {out.SerializeAsString(), {}};
}

StatusOr<RequestMessage> DecodeRequest(const PeerMessage& message) {
  auto& in = on_nodes::Reused<pb::Request>();
  if (!in.ParseFromString(message.header)) return Malformed("cannot parse the header");
  if (message.bodies.size() > 1) return Malformed("a Raft request has more than one payload");
  Bytes payload = message.bodies.empty() ? Bytes() : message.bodies[0];
  if (in.has_vote()) {
    const pb::Vote& vote = in.vote();
    return VoteRequest{DiskId(vote.disk()), Term(vote.term()), vote.pre(), Index(vote.last()),
                       Term(vote.last_term())};
  }
  if (in.has_append()) {
    StatusOr<AppendRequest> append = GetAppend(in.append(), payload);
    VLOG_RETURN_IF_ERROR(append);
    return *std::move(append);
  }
  if (!in.has_move_up()) return Malformed("unknown Raft request type");
  StatusOr<MoveUpRequest> move = GetMoveUp(in.move_up(), payload);
  VLOG_RETURN_IF_ERROR(move);
  return *std::move(move);
}

StatusOr<ReplyMessage> DecodeReply(const PeerMessage& message) {
  auto& in = on_nodes::Reused<pb::Reply>();
  if (!in.ParseFromString(message.header)) return Malformed("cannot parse the header");
  if (in.has_vote()) {
    if (in.vote().code() > kLastCode) return Malformed("unknown result code in a Raft vote reply");
    return VoteReply{static_cast<Code>(in.vote().code()), Term(in.vote().term())};
  }
  if (!in.has_append() || in.append().code() > kLastCode)
    return Malformed("unknown Raft reply type or result code");
  AppendReply reply;
  reply.code = static_cast<Code>(in.append().code());
  reply.term = Term(in.append().term());
  reply.match = Index(in.append().match());
  reply.match_end = Offset(in.append().match_end());
  reply.hint = Index(in.append().hint());
  reply.hint_term = Term(in.append().hint_term());
  reply.sealed = in.append().sealed();
  reply.rest = std::chrono::milliseconds(in.append().rest_ms());
  return reply;
}

}  // namespace vlog::loglets::raft
