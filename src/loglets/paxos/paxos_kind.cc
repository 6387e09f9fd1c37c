#include "loglets/paxos/paxos_kind.h"

#include <utility>

#include "loglets/paxos/paxos_replica.h"
#include "rpc/methods.h"

namespace vlog::loglets {

namespace {

// The accepted commands count up to the first missing slot. Other acceptors may have chosen a
// batch for that slot, so the offsets of later ones are unknown.
Remains RemainsOfAcceptor(const storage::StreamState& state) {
  const auto* acceptor = static_cast<const paxos::PaxosState*>(&state);
  auto suffix = std::make_shared<std::map<Offset, Remains::Place>>();  // by first offset
  auto offsets = std::make_shared<std::map<uint64_t, Offset>>();       // by position
  electing::AppliedState applied = acceptor->applied();
  std::pair<uint64_t, uint64_t> rank(0, acceptor->log().end().slot.value());
  for (const auto& [slot, accepted] : acceptor->accepted()) {
    if (slot.value() != rank.second) break;
    Offset first = applied.end();
    electing::AppliedState::Result result{};
    uint32_t records = paxos::ApplyCommand(applied, accepted.command, &result);
    rank = {std::max(rank.first, accepted.ballot.round), slot.value() + 1};
    if (records == 0) continue;
    (*suffix)[first] = {accepted.position, accepted.position + records};
    (*offsets)[accepted.position] = first;
  }
  Remains remains;
  remains.trim = acceptor->log().trim();
  remains.committed = acceptor->applied().end();
  remains.tail = applied.end();
  remains.rank = rank;
  std::vector<RecordId>& undecided = remains.undecided.emplace();
  remains.term = acceptor->promised().round;
  remains.has_seal = acceptor->applied().sealed();
  for (const auto& [slot, accepted] : acceptor->accepted()) {
    if (accepted.command.kind == paxos::Command::Kind::kSeal) remains.has_seal = true;
    if (accepted.command.kind == paxos::Command::Kind::kBatch)
      undecided.push_back({accepted.command.header.writer, accepted.command.header.first});
  }
  remains.find = [acceptor, suffix](Offset from, Offset to) {
    if (from >= acceptor->applied().end()) {
      auto [first, batch] = *std::prev(suffix->upper_bound(from));
      return Remains::Place{batch.from + (from - first), batch.to};
    }
    electing::ReplicaCore::Place place = acceptor->log().FindRecords(from, to);
    return Remains::Place{place.from, place.to, place.next};
  };
  remains.to_batch = [acceptor,
                      offsets](const storage::Entry& entry) -> std::optional<StoredBatch> {
    StatusOr<paxos::SlotEntry> read = paxos::PaxosState::ToSlotEntry(entry);
    if (!read.ok() || read->command.kind != paxos::Command::Kind::kBatch) return std::nullopt;
    auto undecided = offsets->find(entry.first);
    std::optional<Offset> first = acceptor->log().OffsetOf(read->slot, entry.first);
    if (undecided != offsets->end()) first = undecided->second;
    if (!first) return std::nullopt;
    return StoredBatch{*first, read->command.ToBatch()};
  };
  return remains;
}

}  // namespace

electing::ReplicaKind paxos::PaxosReplicaKind(PaxosOptions options) {
  electing::ReplicaKind kind;
  kind.name = "paxos";
  kind.base = rpc::kPaxosLogletBase;
  kind.stream_kind = paxos::kPaxosStreamKind;
  kind.copies = "paxos-copy";
  kind.tombstones = "paxos-dropped";
  kind.promise = [](const storage::StreamState& state) {
    return paxos::PromiseOf(static_cast<const paxos::PaxosState&>(state).promised());
  };
  kind.new_state = [] { return std::make_unique<paxos::PaxosState>(); };
  kind.new_core = [options](electing::CoreSetup setup) {
    const PaxosOptions limited = options.With(setup.limits);
    return std::make_unique<paxos::PaxosReplica>(std::move(setup), limited);
  };
  kind.view = [](const storage::StreamState& state) {
    const auto& paxos = static_cast<const paxos::PaxosState&>(state);
    return electing::StateView{paxos.log().trim(), paxos.applied().end(), paxos.applied().sealed()};
  };
  kind.salvage = RemainsOfAcceptor;
  return kind;
}

std::unique_ptr<LogletKind> NewPaxosKind(env::Env& env, rpc::Peers& peers,
                                         ElectingKindOptions options) {
  return NewElectingKind(paxos::PaxosReplicaKind(), env, peers, std::move(options));
}

std::unique_ptr<HostableKind> NewPaxosHostable() {
  return NewElectingHostable(paxos::PaxosReplicaKind());
}

}  // namespace vlog::loglets
