#include "loglets/paxos/paxos_replica.h"

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "loglets/paxos/reach_core.h"
#include "loglets/paxos/wire.h"

namespace vlog::loglets::paxos {
namespace {

Group ToGroup(const electing::Params& params, const Replica& self) {
  Group group;
  for (const electing::Member& member : params.members) {
    group.members.push_back({member.replica, member.votes, member.serves});
  }
  group.write_quorum = params.write_quorum;
  std::optional<size_t> number = params.Find(self);
  VLOG_CHECK(number.has_value(), "a replica is a member");
  group.self = *number;
  return group;
}

const PaxosState& StateOf(const electing::CoreSetup& setup) {
  return static_cast<const PaxosState&>(setup.recovered);
}

// Neither the request nor its reply carries bulk data.
bool IsControl(const Request& request) {
  if (const auto* prepare = std::get_if<Prepare>(&request)) return prepare->brief;
  if (const auto* accept = std::get_if<Accept>(&request))
    return accept->entries.empty() && !accept->checkpoint;
  return std::holds_alternative<Probe>(request);
}

}  // namespace

PaxosReplica::PaxosReplica(electing::CoreSetup setup, PaxosOptions options)
    : members_(setup.params.members),
      core_(ToGroup(setup.params, setup.self), options, StateOf(setup), setup.incarnation,
            std::move(setup.random)) {}

PaxosReplica::Output PaxosReplica::TakeOutput() {
  PaxosCore::Output taken = core_.TakeOutput();
  Output output;
  output.persist = std::move(taken.persist);
  for (PaxosCore::Send& send : taken.send) {
    const Replica& to = members_[send.to].replica;
    output.send.push_back({send.call, to, Encode(send.request), send.patience,
                           IsControl(send.request), std::holds_alternative<Accept>(send.request)});
  }
  output.replies = std::exchange(malformed_, {});
  for (const PaxosCore::Answered& answered : taken.replies) {
    output.replies.push_back({answered.to, Encode(answered.reply)});
    const auto* prepared = std::get_if<PrepareReply>(&answered.reply);
    if (prepared != nullptr && prepared->granted)
      output.replies.back().promise = PromiseOf(prepared->ballot);
  }
  output.answers = std::move(taken.answers);
  output.loads = std::move(taken.loads);
  output.odd = std::exchange(odd_, {});
  output.odd.insert(output.odd.end(), taken.odd.begin(), taken.odd.end());
  return output;
}

void PaxosReplica::OnRequest(const Replica& from, electing::PeerMessage message,
                             electing::ReplyTo to, Instant now) {
  auto member = std::find_if(members_.begin(), members_.end(),
                             [&](const auto& m) { return m.replica == from; });
  size_t number = static_cast<size_t>(member - members_.begin());
  StatusOr<Request> request = DecodeRequest(message);
  bool admitted = request.ok() && number < members_.size() && number != core_.group().self;
  Status fine = admitted ? CheckReach(*request, from.node, core_.known()) : absl::OkStatus();
  if (!fine.ok()) odd_.push_back(Message(fine));
  if (!admitted || !fine.ok()) {
    malformed_.push_back({to, {}});
    return;
  }
  core_.OnRequest(number, *std::move(request), to, now);
}

void PaxosReplica::OnReply(electing::CallId call, StatusOr<electing::PeerMessage> reply,
                           Instant now) {
  if (!reply.ok()) return core_.OnReply(call, reply.status(), now);
  StatusOr<paxos::Reply> decoded = DecodeReply(*reply);
  Status fine = decoded.ok() ? CheckReach(*decoded, core_.known()) : absl::OkStatus();
  if (!fine.ok()) {
    odd_.push_back("invalid reply: " + Message(fine));
    decoded = fine;
  }
  core_.OnReply(call, std::move(decoded), now);
}

void PaxosReplica::Append(Batch batch, electing::Token token, Instant now) {
  core_.Append(std::move(batch), token, now);
}

void PaxosReplica::Seal(std::string proposal, electing::Token token, Instant now) {
  core_.Seal(std::move(proposal), token, now);
}

void PaxosReplica::Trim(Offset to, electing::Token token, Instant now) {
  core_.Trim(to, token, now);
}

void PaxosReplica::Loaded(uint64_t id, StatusOr<std::vector<storage::Entry>> entries, Instant now) {
  core_.Loaded(id, std::move(entries), now);
}

PaxosReplica::Place PaxosReplica::FindRecords(Offset from, Offset to) const {
  const MappedLog& log = core_.log().mapped();
  if (from < log.end().offset) return log.FindRecords(from, to);
  // Chosen, and not yet durable here: it lies behind all that is.
  Place place;
  place.from = UINT64_MAX - 1;
  place.to = UINT64_MAX;
  place.next = kMaxOffset;
  return place;
}

std::optional<std::pair<Offset, Batch>> PaxosReplica::ToBatch(const storage::Entry& entry) const {
  StatusOr<SlotEntry> read = PaxosState::ToSlotEntry(entry);
  if (!read.ok() || read->command.kind != Command::Kind::kBatch) return std::nullopt;
  std::optional<Offset> offset = core_.log().mapped().OffsetOf(read->slot, entry.first);
  if (!offset) return std::nullopt;
  return std::pair(*offset, read->command.ToBatch());
}

}  // namespace vlog::loglets::paxos
