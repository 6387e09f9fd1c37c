#include "metastore/paxos/acceptor_core.h"

#include <algorithm>

#include "base/check.h"
#include "consensus/reachable.h"
#include "metastore/paxos/value_delta.h"

namespace vlog::metastore {

using Outcome = RegisterReply::Outcome;

// For watchers that are so many versions behind. All of them fit the header of a reply.
constexpr size_t kKeptDeltas = 4;
constexpr size_t kMostKeptDeltaBytes = size_t{16} << 10;

// A copy that pins no buffer of the journal; empty if the change has no delta that is worth
// keeping.
Bytes DeltaOf(const AcceptorChange& change) {
  bool kept = change.is_delta && change.value.size() <= kMostKeptDeltaBytes;
  return kept ? Bytes::CopyOf(change.value.view()) : Bytes();
}

const AcceptorCore::Register& AcceptorCore::Find(const std::string& log) const {
  static const auto& kUnknown = *new Register();
  auto it = registers_.find(log);
  return it == registers_.end() ? kUnknown : it->second;
}

Version AcceptorCore::version(const std::string& log) const { return Find(log).version; }
Bytes AcceptorCore::chosen(const std::string& log) const { return Find(log).chosen; }

std::vector<Bytes> AcceptorCore::Deltas(const std::string& log, Version from,
                                        bool with_open) const {
  const Register& reg = Find(log);
  if (from > reg.version || reg.version.value() - from.value() > reg.deltas.size()) return {};
  auto behind = static_cast<ptrdiff_t>(reg.version.value() - from.value());
  std::vector<Bytes> deltas(reg.deltas.end() - behind, reg.deltas.end());
  if (with_open && reg.open_delta.empty()) return {};
  if (with_open) deltas.push_back(reg.open_delta);
  return deltas;
}

std::optional<Bytes> AcceptorCore::Expand(const RegisterRequest& request) const {
  const Register& reg = Find(request.log);
  for (const Bytes* base : {&reg.chosen, &reg.open.value}) {
    if (ProposalOf(base->view()) != request.previous) continue;
    StatusOr<std::string> value = ApplyDelta(base->view(), request.paxos.value.view());
    if (value.ok()) return Bytes(*std::move(value));
  }
  return std::nullopt;
}

// The first version promised any round that it was asked for, so that disks may hold such promises.
// Nobody who counts can have got them: they bind to nobody.
bool AcceptorCore::IsMadeUp(const consensus::Ballot& promised) {
  return promised.round > consensus::kHighest;
}

std::map<std::string, AcceptorCore::Mark> AcceptorCore::marks() const {
  std::map<std::string, Mark> marks;
  for (const auto& [log, reg] : registers_) marks[log] = mark(log);
  return marks;
}

void AcceptorCore::Advance(Register& reg, Version version, Bytes value) {
  StatusOr<RegisterValue> decoded = DecodeRegisterHead(value.view());
  VLOG_CHECK(decoded.ok(), "only values are decided");
  reg.version = version;
  reg.chosen = std::move(value);
  reg.acceptors = std::move(decoded->acceptors);
  // The slot is decided: what was promised and accepted there is needed no more, because every
  // later word about it is answered with *superseded*.
  reg.open = {};
  reg.open_delta = Bytes();
}

void AcceptorCore::SetValue(const Register& reg, const Bytes& value, AcceptorChange* change) {
  change->value = value;
  if (reg.chosen.empty()) return;
  std::string delta = EncodeDelta(reg.chosen.view(), value.view());
  if (delta.size() >= value.size()) return;
  change->value = Bytes(std::move(delta));
  change->is_delta = true;
}

std::optional<Bytes> AcceptorCore::ValueOf(const Register& reg, const AcceptorChange& change) {
  if (!change.is_delta) return change.value;
  StatusOr<std::string> value = ApplyDelta(reg.chosen.view(), change.value.view());
  if (value.ok()) return Bytes(*std::move(value));
  // Damage swallowed an entry before it.
  LoseMemory();
  return std::nullopt;
}

bool AcceptorCore::CatchUp(const RegisterRequest& request, Register& reg, Output& output) {
  if (request.slot.value() == reg.version.value() + 1) return true;
  AcceptorChange change;
  change.kind = AcceptorChange::Kind::kAdvance;
  change.log = request.log;
  change.slot = Version(request.slot.value() - 1);
  Bytes value = request.chosen;
  bool accepted_it = change.slot.value() == reg.version.value() + 1 && !reg.open.accepted.none() &&
                     ProposalOf(reg.open.value.view()) == request.previous;
  if (accepted_it) {
    value = reg.open.value;
    change.ballot = reg.open.accepted;
  } else if (value.empty()) {
    return false;
  } else {
    SetValue(reg, value, &change);
  }
  Advance(reg, change.slot, value);
  output.persist.push_back(std::move(change));
  return true;
}

bool AcceptorCore::VotesOn(const std::string& log, const Register& reg) const {
  if (lost_memory_) return false;
  // Who votes on the first slot of a user's log stands in the directory; the asker has read it.
  if (reg.version == Version() && log != kDirectoryLog) return true;
  const std::vector<Replica>& voters = reg.version == Version() ? record_.acceptors : reg.acceptors;
  return std::binary_search(voters.begin(), voters.end(), record_.self);
}

Status AcceptorCore::CheckReach(const RegisterRequest& request) const {
  const Register& reg = Find(request.log);
  uint64_t slot = request.slot.value();
  if (!consensus::IsReachable(slot, reg.version.value())) {
    return consensus::Unreachable("version", slot, reg.version.value());
  }
  // In a slot that is not open here nothing is promised.
  bool open = slot == reg.version.value() + 1;
  uint64_t promised = open ? reg.open.promised.round : 0;
  uint64_t round = request.paxos.ballot.round;
  if (consensus::IsReachable(round, promised)) return absl::OkStatus();
  return consensus::Unreachable("round", round, promised);
}

AcceptorCore::Output AcceptorCore::Step(const RegisterRequest& request) const {
  VLOG_CHECK(formatted(), "an acceptor knows who it is");
  Output output;
  RegisterReply& reply = output.send;
  Register reg = Find(request.log);
  reply.slot = request.slot;
  if (request.slot <= reg.version) {
    reply.outcome = Outcome::kSuperseded;
    reply.version = reg.version;
    reply.chosen = reg.chosen;
    return output;
  }
  bool open = CatchUp(request, reg, output);
  reply.version = reg.version;
  if (!open) {
    reply.outcome = Outcome::kBehind;
    return output;
  }
  reply.outcome =
      request.announce || VotesOn(request.log, reg) ? Outcome::kAnswered : Outcome::kNoVote;
  if (request.announce || reply.outcome == Outcome::kNoVote) return output;
  Acceptor acceptor(reg.open);
  acceptor.Step(request.paxos);
  AcceptorOutput voted = acceptor.TakeOutput();
  if (voted.persist) {
    bool accepts = request.paxos.kind == PaxosRequest::Kind::kAccept;
    AcceptorChange change;
    change.kind = accepts ? AcceptorChange::Kind::kAccept : AcceptorChange::Kind::kPromise;
    change.log = request.log;
    change.slot = request.slot;
    change.ballot = voted.persist->promised;
    if (accepts) SetValue(reg, voted.persist->value, &change);
    output.persist.push_back(std::move(change));
  }
  reply.paxos = std::move(voted.send.front());
  return output;
}

void AcceptorCore::Apply(const AcceptorChange& change) {
  if (change.kind == AcceptorChange::Kind::kFormat) {
    VLOG_CHECK(!formatted() || record_ == change.record, "a disk belongs to one cluster");
    record_ = change.record;
    return;
  }
  if (change.kind == AcceptorChange::Kind::kForget) {
    registers_.erase(change.log);
    return;
  }
  Register& reg = registers_[change.log];
  if (change.slot <= reg.version) return;  // decided since; never goes back
  if (change.kind == AcceptorChange::Kind::kAdvance) {
    // What damage swallowed may leave another value here than the one that was meant.
    bool is_accepted = change.value.empty() && reg.open.accepted == change.ballot &&
                       change.slot.value() == reg.version.value() + 1;
    std::optional<Bytes> value = is_accepted ? reg.open.value : ValueOf(reg, change);
    if (!value || value->empty()) return;
    Bytes delta = is_accepted ? reg.open_delta : DeltaOf(change);
    if (delta.empty() || change.slot.value() != reg.version.value() + 1) {
      reg.deltas.clear();
    } else {
      if (reg.deltas.size() == kKeptDeltas) reg.deltas.erase(reg.deltas.begin());
      reg.deltas.push_back(std::move(delta));
    }
    Advance(reg, change.slot, *std::move(value));
    return;
  }
  // Entries that damage swallowed may have opened this slot; such an acceptor votes no more.
  if (change.slot.value() != reg.version.value() + 1) return;
  if (change.kind == AcceptorChange::Kind::kPromise && IsMadeUp(change.ballot)) return;
  reg.open.promised = std::max(reg.open.promised, change.ballot);
  if (change.kind != AcceptorChange::Kind::kAccept) return;
  std::optional<Bytes> value = ValueOf(reg, change);
  if (!value) return;
  reg.open.accepted = change.ballot;
  reg.open.value = *std::move(value);
  reg.open_delta = DeltaOf(change);
}

void AcceptorCore::CheckInvariants() const {
  for (const auto& [log, reg] : registers_) {
    Acceptor(reg.open).CheckInvariants();
    VLOG_CHECK((reg.version == Version()) == reg.chosen.empty(), "what is decided is kept");
    VLOG_CHECK(reg.chosen.empty() == reg.acceptors.empty(), "a value names the next acceptors");
  }
}

Status Validate(const RegisterRequest& request) {
  if (request.log.empty() || request.log.size() > kMaxLogName || request.slot == Version()) {
    return absl::InvalidArgumentError("the metastore request lacks a valid log name or Paxos slot");
  }
  if (!request.chosen.empty()) {
    StatusOr<RegisterValue> value = DecodeRegisterHead(request.chosen.view());
    VLOG_RETURN_IF_ERROR(value);
    if (value->proposal != request.previous) {
      return absl::InvalidArgumentError(
          "malformed metastore request: the chosen value that it carries belongs to another Paxos "
          "proposal than the one it names");
    }
  }
  if (request.announce || request.paxos.kind == PaxosRequest::Kind::kQuery) {
    return absl::OkStatus();
  }
  if (request.paxos.ballot.none())
    return absl::InvalidArgumentError("the metastore request has no Paxos ballot");
  if (request.paxos.kind == PaxosRequest::Kind::kPrepare) return absl::OkStatus();
  return DecodeRegisterHead(request.paxos.value.view()).status();
}

}  // namespace vlog::metastore
