#include "loglets/paxos/wire.h"

#include <utility>

#include "base/coding.h"
#include "loglets/on_nodes/reused.h"
#include "loglets/on_nodes/wire.h"
#include "loglets/paxos/message_kind.h"
#include "loglets/paxos/paxos_loglet.pb.h"

namespace vlog::loglets::paxos {
namespace {

using on_nodes::BodyReader;
using on_nodes::Malformed;

// Slots and rounds beyond are none that anybody counted up to.
constexpr uint64_t kMaxCount = uint64_t{1} << 62;
// Slot, ballot and kind of a command stand before what every batch has.
constexpr size_t kEntryBytes = 4 * sizeof(uint64_t) + 1 + on_nodes::kRowBytes;

// Rounded down: nobody waits longer than was said.
uint32_t ToMillis(Duration time) {
  return static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(time).count());
}

void Put(const Ballot& ballot, pb::Ballot* out) {
  out->set_round(ballot.round);
  out->set_node(ballot.node.value());
  out->set_incarnation(ballot.incarnation.value());
}

Ballot Get(const pb::Ballot& in) {
  return {in.round(), NodeId(in.node()), Incarnation(in.incarnation())};
}

bool Valid(const Ballot& ballot) { return !ballot.none() && ballot.round < kMaxCount; }

std::string PutEntries(const std::vector<SlotEntry>& entries, BytesList* bodies) {
  std::string rows;
  rows.reserve(entries.size() * kEntryBytes);
  for (const SlotEntry& entry : entries) {
    const Command& command = entry.command;
    PutFixed(&rows, entry.slot.value());
    consensus::PutBallot(&rows, entry.ballot);
    PutFixed(&rows, static_cast<uint8_t>(command.kind));
    on_nodes::PutRow(command.header, command.body, command.body_crc, &rows, bodies);
  }
  return rows;
}

// A command as its row says, without its body. False if it is none.
bool GetCommand(Decoder& row, Command* command, uint32_t* size) {
  auto kind = row.Fixed<uint8_t>();
  std::string_view header = row.Raw(kBatchHeaderBytes);
  *size = row.Fixed<uint32_t>();
  command->body_crc = row.Fixed<uint32_t>();
  if (kind > static_cast<uint8_t>(Command::Kind::kSeal)) return false;
  command->kind = static_cast<Command::Kind>(kind);
  if (command->kind != Command::Kind::kBatch) return true;
  StatusOr<BatchHeader> decoded = DecodeBatchHeader(header);
  if (decoded.ok()) command->header = *decoded;
  return decoded.ok() && decoded->count > 0;
}

StatusOr<std::vector<SlotEntry>> GetEntries(const std::string& rows, BodyReader& bodies) {
  size_t count = rows.size() / kEntryBytes;
  if (rows.size() % kEntryBytes != 0 || count > kMaxEntries)
    return Malformed("invalid size of the Paxos entry list");
  std::vector<SlotEntry> entries;
  entries.reserve(count);
  for (size_t i = 0; i < count; ++i) {
    Decoder row(std::string_view(rows).substr(i * kEntryBytes, kEntryBytes));
    SlotEntry entry;
    entry.slot = Slot(row.Fixed<uint64_t>());
    entry.ballot = consensus::GetBallot(row);
    bool follows = entries.empty() || entry.slot > entries.back().slot;
    if (!follows || entry.slot.value() >= kMaxCount)
      return Malformed("Paxos slots out of order or out of range");
    if (!Valid(entry.ballot)) return Malformed("invalid ballot in a Paxos entry");
    uint32_t size = 0;
    if (!GetCommand(row, &entry.command, &size)) return Malformed("invalid Paxos command");
    if (!bodies.Take(size, &entry.command.body)) return Malformed("truncated batch body");
    Status whole = on_nodes::VerifyBody(entry.command.body, entry.command.body_crc);
    VLOG_RETURN_IF_ERROR(whole);
    entries.push_back(std::move(entry));
  }
  return entries;
}

// The state is a body: a table of many writers is larger than headers may be.
void PutCheckpoint(const Checkpoint& checkpoint, pb::Checkpoint* out, BytesList* bodies) {
  out->set_slot(checkpoint.slot.value());
  Put(checkpoint.promised, out->mutable_promised());
  std::string applied;
  checkpoint.applied.EncodeTo(&applied);
  out->set_applied_bytes(applied.size());
  bodies->push_back(Bytes(std::move(applied)));
}

StatusOr<Checkpoint> GetCheckpoint(const pb::Checkpoint& in, BodyReader& bodies) {
  Bytes state;
  if (!bodies.Take(in.applied_bytes(), &state))
    return Malformed("truncated checkpoint of a Paxos replica");
  StatusOr<electing::AppliedState> applied = electing::AppliedState::Decode(state.view());
  if (!applied.ok()) return Malformed("invalid checkpoint state of a Paxos replica");
  Checkpoint checkpoint;
  checkpoint.slot = Slot(in.slot());
  checkpoint.promised = Get(in.promised());
  checkpoint.applied = *std::move(applied);
  bool valid = in.slot() > 0 && in.slot() < kMaxCount && Valid(checkpoint.promised);
  if (!valid) return Malformed("invalid checkpoint of a Paxos replica");
  return checkpoint;
}

void Put(const Accept& accept, pb::Request* out, BytesList* bodies) {
  Put(accept.ballot, out->mutable_ballot());
  for (const BallotRun& run : accept.chosen) {
    pb::BallotRun* row = out->add_chosen();
    row->set_from(run.from.value());
    row->set_to(run.to.value());
    Put(run.ballot, row->mutable_ballot());
  }
  out->set_rest_ms(ToMillis(accept.rest));
  *out->mutable_rows() = PutEntries(accept.entries, bodies);
  if (accept.checkpoint) PutCheckpoint(*accept.checkpoint, out->mutable_checkpoint(), bodies);
}

StatusOr<Request> GetAccept(const pb::Request& in, BodyReader& bodies) {
  Accept accept;
  accept.ballot = Get(in.ballot());
  accept.rest = std::chrono::milliseconds(in.rest_ms());
  if (in.chosen_size() > static_cast<int>(kMaxBallotRuns))
    return Malformed("too many Paxos ballot ranges");
  for (const pb::BallotRun& row : in.chosen()) {
    BallotRun run{Slot(row.from()), Slot(row.to()), Get(row.ballot())};
    bool valid = run.from < run.to && run.to.value() < kMaxCount && Valid(run.ballot) &&
                 run.ballot <= accept.ballot;
    if (!valid) return Malformed("invalid Paxos ballot range");
    accept.chosen.push_back(run);
  }
  StatusOr<std::vector<SlotEntry>> entries = GetEntries(in.rows(), bodies);
  VLOG_RETURN_IF_ERROR(entries);
  accept.entries = *std::move(entries);
  for (const SlotEntry& entry : accept.entries) {
    if (entry.ballot > accept.ballot)
      return Malformed("a Paxos entry has a higher ballot than the request that carries it");
  }
  if (in.has_checkpoint()) {
    StatusOr<Checkpoint> checkpoint = GetCheckpoint(in.checkpoint(), bodies);
    VLOG_RETURN_IF_ERROR(checkpoint);
    accept.checkpoint = *std::move(checkpoint);
  }
  if (!bodies.done()) return Malformed("extra bytes after the last batch body of a Paxos message");
  return Request(std::move(accept));
}

void Put(const Standing& standing, pb::Reply* out) {
  out->set_votes(standing.votes);
  out->set_sealed(standing.sealed);
  Put(standing.promised, out->mutable_promised());
  out->set_chosen_slot(standing.chosen.slot.value());
  out->set_chosen_offset(standing.chosen.offset.value());
}

StatusOr<Standing> GetStanding(const pb::Reply& in) {
  Standing standing;
  standing.votes = in.votes();
  standing.sealed = in.sealed();
  standing.promised = Get(in.promised());
  standing.chosen = {Slot(in.chosen_slot()), Offset(in.chosen_offset())};
  bool valid = standing.promised.round < kMaxCount && in.chosen_slot() < kMaxCount;
  if (!valid) return Malformed("the replica's ballot or slot is out of range");
  return standing;
}

void PutReply(const ProbeReply& reply, pb::Reply* out, BytesList*) {
  out->set_leader_alive(reply.leader_alive);
}

void PutReply(const PrepareReply& reply, pb::Reply* out, BytesList* bodies) {
  Put(reply.ballot, out->mutable_ballot());
  out->set_granted(reply.granted);
  out->set_complete(reply.complete);
  out->set_next(reply.next.value());
  *out->mutable_rows() = PutEntries(reply.accepted, bodies);
}

void PutReply(const AcceptReply& reply, pb::Reply* out, BytesList*) {
  Put(reply.ballot, out->mutable_ballot());
  out->set_granted(reply.granted);
  out->set_full(reply.full);
  out->set_rest_ms(ToMillis(reply.rest));
}

void PutReply(const FetchReply& reply, pb::Reply* out, BytesList* bodies) {
  *out->mutable_rows() = PutEntries(reply.chosen, bodies);
  if (reply.checkpoint) PutCheckpoint(*reply.checkpoint, out->mutable_checkpoint(), bodies);
}

StatusOr<Reply> GetFetchReply(const pb::Reply& in, Standing standing,
                              std::vector<SlotEntry> entries, BodyReader& bodies) {
  FetchReply reply{standing, std::move(entries), std::nullopt};
  if (in.has_checkpoint()) {
    StatusOr<Checkpoint> checkpoint = GetCheckpoint(in.checkpoint(), bodies);
    VLOG_RETURN_IF_ERROR(checkpoint);
    reply.checkpoint = *std::move(checkpoint);
  }
  if (!bodies.done()) return Malformed("extra bytes after the last batch body of a Paxos message");
  return Reply(std::move(reply));
}

}  // namespace

electing::PeerMessage Encode(const Request& request) {
  electing::PeerMessage message;
  auto& out = on_nodes::Reused<pb::Request>();
  out.set_kind(static_cast<uint32_t>(request.index()));
  if (const Probe* probe = std::get_if<Probe>(&request)) {
    out.set_receiving(probe->receiving);
  } else if (const Prepare* prepare = std::get_if<Prepare>(&request)) {
    Put(prepare->ballot, out.mutable_ballot());
    out.set_slot(prepare->from.value());
    out.set_brief(prepare->brief);
  } else if (const Accept* accept = std::get_if<Accept>(&request)) {
    Put(*accept, &out, &message.bodies);
  } else if (const Fetch* fetch = std::get_if<Fetch>(&request)) {
    out.set_slot(fetch->from.slot.value());
    out.set_offset(fetch->from.offset.value());
  }
  message.header = out.SerializeAsString();
  return message;
}

electing::PeerMessage Encode(const Reply& reply) {
  electing::PeerMessage message;
  auto& out = on_nodes::Reused<pb::Reply>();
  out.set_kind(static_cast<uint32_t>(reply.index()));
  auto put = [&](const auto& r) {
    Put(r.standing, &out);
    PutReply(r, &out, &message.bodies);
  };
  std::visit(put, reply);
  message.header = out.SerializeAsString();
  return message;
}

StatusOr<Request> DecodeRequest(const electing::PeerMessage& message) {
  auto& in = on_nodes::Reused<pb::Request>();
  if (!in.ParseFromString(message.header)) return Malformed("invalid Paxos request");
  bool ballot_valid = Valid(Get(in.ballot()));
  bool has_ballot = in.kind() == kPrepare || in.kind() == kAccept;
  if (has_ballot && !ballot_valid) return Malformed("invalid ballot in a Paxos request");
  if (in.slot() >= kMaxCount) return Malformed("Paxos slot out of range");
  BodyReader bodies(message.bodies);
  switch (in.kind()) {
    case kProbe:
      return Request(Probe{in.receiving()});
    case kPrepare:
      return Request(Prepare{Get(in.ballot()), Slot(in.slot()), in.brief()});
    case kAccept:
      return GetAccept(in, bodies);
    case kFetch:
      return Request(Fetch{{Slot(in.slot()), Offset(in.offset())}});
    default:
      return Malformed("unknown Paxos request type");
  }
}

StatusOr<Reply> DecodeReply(const electing::PeerMessage& message) {
  auto& in = on_nodes::Reused<pb::Reply>();
  if (message.header.empty() || !in.ParseFromString(message.header))
    return Malformed("invalid Paxos reply");
  StatusOr<Standing> standing = GetStanding(in);
  VLOG_RETURN_IF_ERROR(standing);
  BodyReader bodies(message.bodies);
  StatusOr<std::vector<SlotEntry>> entries = GetEntries(in.rows(), bodies);
  VLOG_RETURN_IF_ERROR(entries);
  if (in.kind() != kFetch && !bodies.done())
    return Malformed("extra bytes after the last batch body of a Paxos message");
  if (in.next() > kMaxCount) return Malformed("next slot out of range in a Paxos reply");
  Ballot ballot = Get(in.ballot());
  switch (in.kind()) {
    case kProbe:
      return Reply(ProbeReply{*standing, in.leader_alive()});
    case kPrepare:
      return Reply(PrepareReply{*standing, ballot, in.granted(), *std::move(entries),
                                Slot(in.next()), in.complete()});
    case kAccept:
      return Reply(AcceptReply{*standing, ballot, in.granted(), in.full(),
                               std::chrono::milliseconds(in.rest_ms())});
    case kFetch:
      return GetFetchReply(in, *standing, *std::move(entries), bodies);
    default:
      return Malformed("unknown Paxos reply type");
  }
}

}  // namespace vlog::loglets::paxos
