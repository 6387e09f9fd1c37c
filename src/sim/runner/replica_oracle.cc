#include "sim/runner/replica_oracle.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cluster_view.h"
#include "metastore/paxos/acceptor_server.h"
#include "registry/lookup.h"
#include "sim/runner/faults.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kLargestCopiedDisk = uint64_t{64} << 20;

// A type without quorums keeps its records on the nodes that it needs.
std::vector<loglets::NodeLife> ReplicasOf(const loglets::Needs& group) {
  std::vector<loglets::NodeLife> replicas = group.some_of.empty() ? group.all_of : group.some_of;
  replicas.insert(replicas.end(), group.beside.begin(), group.beside.end());
  return replicas;
}

bool HoldsOrHasTrimmed(const std::vector<loglets::Remains>& streams,
                       const env::Acknowledgement& record) {
  return std::ranges::any_of(streams, [&record](const loglets::Remains& stream) {
    if (record.offset < stream.trim) return true;
    if (stream.undecided && record.offset >= stream.committed)
      return std::ranges::count(*stream.undecided, record.record) > 0;
    return HoldsRecord({stream}, record.offset);
  });
}

// The seal of an in-sync set needs only its minimum.
size_t PromisedReplicas(const loglets::Needs& group, bool sealed, size_t accepted) {
  size_t promised = sealed ? group.promised() : group.acknowledging();
  if (accepted > 0 && group.min_in_sync == 0) promised = std::min(promised, accepted);
  return std::max<size_t>(promised, group.all_of.empty() ? 0 : 1);
}

}  // namespace

ReplicaOracle::ReplicaOracle(NodeWorld& nodes, const std::set<uint64_t>& members,
                             const RoleFinder& roles, const Faults& faults, server::Hostables kinds)
    : nodes_(nodes), members_(members), roles_(roles), faults_(faults), kinds_(std::move(kinds)) {}

loglets::Needs ReplicaOracle::NeedsOf(const std::string& kind, const std::string& params) const {
  virtuallog::Segment segment;
  segment.made.kind = kind;
  segment.made.params = params;
  return roles_.NeedsOf(segment);
}

server::Node* ReplicaOracle::Running(uint64_t node) const {
  return nodes_.IsUp(node) ? nodes_.node(node) : nullptr;
}

bool ReplicaOracle::IsExcused(const loglets::NodeLife& replica) const {
  const uint64_t node = replica.node.value();
  // An empty disk may have replaced it since, which holds only what was repaired.
  if (after_lies_ && members_.contains(node) && std::ranges::count(faults_.lost_caches(), node) > 0)
    return faults_.RunsOnACopy(node);
  return !members_.contains(node) || lost_votes_.Include(replica.node) ||
         faults_.RunsOnACopy(node) ||
         (replica.disk != DiskId() && replica.disk != nodes_.FormattedDisk(node));
}

bool ReplicaOracle::HasClone(NodeId node) const { return faults_.HasClone(node.value()); }

bool ReplicaOracle::HasLyingDisk() const { return faults_.HasLyingDisk(); }

std::shared_ptr<DurableJournal> ReplicaOracle::ReadDisk(uint64_t node) const {
  if (after_lies_ && after_lies_->contains(node)) return after_lies_->at(node);
  if (!nodes_.HasDisk(node) || (!after_lies_ && nodes_.image(node).used() > kLargestCopiedDisk))
    return nullptr;
  auto disk = std::make_shared<DurableJournal>(nodes_.image(node), kinds_);
  return disk->view() == nullptr ? nullptr : std::move(disk);
}

void ReplicaOracle::NoteDamage(uint64_t node) {
  if (Running(node) != nullptr)
    return lost_votes_.Add(NodeId(node), &Running(node)->journal().streams(), kinds_);
  const auto disk = ReadDisk(node);
  lost_votes_.Add(NodeId(node), disk == nullptr ? nullptr : &disk->view()->streams(), kinds_);
}

std::optional<virtuallog::Chain> ReplicaOracle::NewestChain(const std::string& log) const {
  const metastore::AcceptorCore* newest = nullptr;
  Disks disks;
  for (const uint64_t node : members_) {
    const server::Node* running = Running(node);
    if (running == nullptr && IsExcused(Replica{NodeId(node), DiskId()})) continue;
    if (running == nullptr && (disks[node] = ReadDisk(node)) == nullptr) return std::nullopt;
    const auto* voter = metastore::FindAcceptor(
        running != nullptr ? Running(node)->journal().streams() : disks[node]->view()->streams());
    if (voter != nullptr && (newest == nullptr || voter->version(log) > newest->version(log)))
      newest = voter;
  }
  if (newest == nullptr) return std::nullopt;
  const auto value = metastore::DecodeRegisterValue(newest->chosen(log).view());
  StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(value.ok() ? value->user : "");
  return chain.ok() ? std::optional(*std::move(chain)) : std::nullopt;
}

// ---- durability ----

ReplicaOracle::Holders ReplicaOracle::FindHolders(const env::Acknowledgement& record,
                                                  const loglets::Needs& group, size_t wanted,
                                                  Evidence evidence) {
  Holders holders;
  const auto look = [&](NodeId node, const storage::StreamTable& streams) {
    const std::vector<loglets::Remains> remains =
        server::FindRemains(kinds_, streams, loglets::PartOf(record.loglet, record.part));
    if (!remains.empty()) visible_kinds_.insert(record.kind);
    for (const loglets::Remains& stream : remains)
      effort_ += stream.undecided ? stream.undecided->size() : 0;
    if (HoldsOrHasTrimmed(remains, record)) holders.nodes.insert(node);
  };
  std::vector<NodeId> unseen;
  const std::vector<loglets::NodeLife> replicas = ReplicasOf(group);
  for (const loglets::NodeLife& replica : replicas) {
    if (holders.count() >= wanted) break;
    server::Node* running = Running(replica.node.value());
    if (IsExcused(replica)) {
      ++holders.excused;
    } else if (running != nullptr && evidence != Evidence::kDisks) {
      look(replica.node, running->journal().streams());
    } else {
      unseen.push_back(replica.node);
    }
  }
  // A move that the chain does not show yet may have put a replica on any node.
  for (const uint64_t node : members_) {
    const bool named = std::ranges::count(replicas, NodeId(node), &loglets::NodeLife::node) > 0;
    if (named || holders.count() >= wanted) continue;
    if (Running(node) != nullptr) look(NodeId(node), Running(node)->journal().streams());
    if (Running(node) == nullptr && record.after_seal) unseen.emplace_back(node);
  }
  for (const NodeId node : unseen) {
    if (holders.count() >= wanted) break;
    const auto disk = evidence == Evidence::kJournals ? nullptr : ReadDisk(node.value());
    if (disk != nullptr) look(node, disk->view()->streams());
    if (disk == nullptr) ++holders.excused;
  }
  return holders;
}

std::string ReplicaOracle::FindUndurable(const env::Election& election) const {
  const loglets::Needs needs = NeedsOf(election.kind, election.params);
  size_t unaware = 0;
  for (const loglets::NodeLife& replica : needs.some_of) {
    server::Node* running = Running(replica.node.value());
    if (running == nullptr || IsExcused(replica)) continue;
    const std::vector<loglets::Remains> streams =
        server::FindRemains(kinds_, running->journal().streams(), election.loglet);
    // A replica without any stream may have been deleted since it voted.
    unaware += !streams.empty() && std::ranges::all_of(streams,
                                                       [&](const loglets::Remains& stream) {
                                                         return stream.term &&
                                                                *stream.term < election.term;
                                                       })
                   ? 1
                   : 0;
  }
  if (unaware == 0 || unaware < needs.acknowledging()) return "";
  return absl::StrCat(unaware, " replicas, which are a write quorum, had not stored term ",
                      election.term, " of the ", election.kind, " loglet ",
                      ToString(election.loglet));
}

std::string ReplicaOracle::FindUndurable(const env::SealedLoglet& sealed,
                                         const std::set<Replica>& answered) const {
  if (!registry::IsBuiltIn(sealed.kind)) return "";
  const loglets::Needs whole = NeedsOf(sealed.kind, sealed.params);
  const loglets::Needs& needs = whole.groups().front();
  const bool elects = needs.first_leader != NodeId();
  const auto has_seal = [&](const loglets::NodeLife& life) {
    const Replica replica{life.node, life.disk};
    // A disk that was replaced cannot tell what it had acknowledged, so it has no excuse here.
    if (!elects) return answered.contains(replica);
    server::Node* running = Running(life.node.value());
    if (running == nullptr || IsExcused(life)) return true;
    return std::ranges::any_of(
        server::FindRemains(kinds_, running->journal().streams(), sealed.loglet),
        [](const loglets::Remains& stream) { return stream.has_seal.value_or(true); });
  };
  const auto count = static_cast<size_t>(std::ranges::count_if(needs.some_of, has_seal));
  const size_t wanted =
      elects ? needs.acknowledging() : needs.some_of.size() + 1 - needs.acknowledging();
  if (needs.some_of.empty() || count >= wanted) return "";
  // Once another sealer has added the next segment, the replicas may be moved or deleted.
  const std::optional<virtuallog::Chain> chain = NewestChain(sealed.loglet.log);
  if (!chain || chain->last().index > sealed.loglet.segment) return "";
  return absl::StrCat(count, " of the ", wanted,
                      " replicas that it needs had stored the seal of the ", sealed.kind,
                      " loglet ", ToString(sealed.loglet));
}

std::string ReplicaOracle::FindUndurable(const env::Acknowledgement& record, Evidence evidence) {
  loglets::Needs needs = NeedsOf(record.kind, record.params);
  size_t wanted = PromisedReplicas(needs.groups()[0], record.after_seal, record.accepted_copies);
  Holders holders = FindHolders(record, needs.groups()[0], wanted, evidence);
  if (holders.count() >= wanted) return "";
  if (!registry::IsBuiltIn(record.kind) && !visible_kinds_.contains(record.kind)) return "";

  // The segment may have been trimmed, sealed or moved since.
  const std::optional<virtuallog::Chain> chain = NewestChain(record.loglet.log);
  if (!chain) return "";
  if (chain->last().index > record.loglet.segment) {
    const virtuallog::Segment* sealed = chain->Find(record.loglet.segment);
    if (sealed == nullptr || sealed->made.id != record.loglet.proposal) return "";
    needs = roles_.NeedsOf(*sealed);
    if (record.part >= needs.groups().size()) return "";  // It has been archived.
    const loglets::Needs& group = needs.groups()[record.part];
    wanted = std::min(wanted, PromisedReplicas(group, /*sealed=*/true, record.accepted_copies));
    holders = FindHolders(record, group, wanted, evidence);
    if (holders.count() >= wanted) return "";
  }
  return absl::StrCat(
      "offset ", record.offset.value(), " of ",
      record.part == 0 ? record.kind : absl::StrCat("stripe ", record.part, " of"), " segment ",
      record.loglet.segment.value(), " of the log '", record.loglet.log,
      after_lies_ ? "' is left on " : "' would have survived a power failure on ", holders.count(),
      " of the ", wanted, " replicas that it needs",
      holders.nodes.empty()
          ? ""
          : " (node " + client::Listed({holders.nodes.begin(), holders.nodes.end()}) + ")");
}

std::string ReplicaOracle::FindLostToLies(const std::vector<env::Acknowledgement>& records) {
  after_lies_.emplace();
  for (const uint64_t node : members_) {
    if (Running(node) == nullptr) after_lies_->emplace(node, ReadDisk(node));
  }
  std::string lack;
  for (size_t i = 0; i < records.size() && lack.empty(); ++i)
    lack = FindUndurable(records[i], Evidence::kJournalsOrDisks);
  after_lies_.reset();
  TakeEffort();
  return lack;
}

std::vector<NodeId> ReplicaOracle::HoldersOf(const LogletId& id, Offset offset) const {
  std::vector<NodeId> holders;
  for (const uint64_t node : members_) {
    server::Node* running = Running(node);
    if (running != nullptr &&
        HoldsRecord(server::FindRemains(kinds_, running->journal().streams(), id), offset))
      holders.emplace_back(node);
  }
  return holders;
}

// ---- after the healing ----

ReplicaOracle::Positions ReplicaOracle::PositionsOf(const std::string& log,
                                                    const virtuallog::Segment& segment) const {
  const loglets::Needs needs = roles_.NeedsOf(segment);
  if (!registry::TraitsOf(segment.made.kind, segment.made.params).catches_up) return {};
  // Only a leader sends records. An idle log keeps its segment even if that has none any more.
  const auto has_ended = [this](const loglets::NodeLife& leader) {
    const server::Node* node = Running(leader.node.value());
    return node == nullptr || node->identity().incarnation != leader.incarnation ||
           IsExcused(leader);
  };
  if (!needs.owner.empty() || std::ranges::any_of(needs.all_of, has_ended)) return {};
  Positions positions;
  for (size_t part = 0; part < needs.groups().size(); ++part) {
    const LogletId id = loglets::PartOf({log, segment.index, segment.made.id}, part);
    for (const loglets::NodeLife& replica : ReplicasOf(needs.groups()[part])) {
      const server::Node* node = Running(replica.node.value());
      if (node == nullptr || IsExcused(replica)) continue;
      // A log server without any record keeps no state, and skips ahead with the next append.
      if (needs.all_of.empty()) positions[part][replica.node] = {};
      for (const server::LogletStatus& row : node->status(log).loglets) {
        if (row.loglet.id != id || !row.loglet.stored) continue;
        if (row.loglet.sealed) return {};
        positions[part][replica.node] = {row.loglet.known_tail,
                                         std::max(row.loglet.known_tail, row.loglet.tail)};
      }
    }
  }
  return positions;
}

std::string ReplicaOracle::FindDisagreement(const Disks& disks, const LogletId& id,
                                            Offset end) const {
  struct Seen {
    uint64_t node;
    BatchHeader header;
    uint32_t body_crc;
  };
  std::map<Offset, Seen> batches;
  for (const auto& [node, disk] : disks) {
    for (const loglets::Remains& stream :
         server::FindRemains(kinds_, disk->view()->streams(), id)) {
      for (const auto& [first, batch] :
           disk->Read(stream, stream.rank ? std::min(end, stream.committed) : end)) {
        const Seen& other =
            batches.try_emplace(first, Seen{node, batch.header, batch.body_crc}).first->second;
        if (other.header.writer == batch.header.writer &&
            other.header.first == batch.header.first && other.body_crc == batch.body_crc)
          continue;
        return absl::StrCat("nodes ", other.node, " and ", node,
                            " have different records at offset ", first.value(), " of the loglet ",
                            ToString(id));
      }
    }
  }
  return "";
}

std::string ReplicaOracle::FindDisagreement(
    const std::map<std::string, virtuallog::Chain>& chains) const {
  Disks disks;
  for (const uint64_t node : members_) {
    if (IsExcused(Replica{NodeId(node), DiskId()})) continue;
    if (auto disk = ReadDisk(node)) disks[node] = std::move(disk);
  }
  for (const auto& [log, chain] : chains) {
    for (const virtuallog::Segment& segment : chain.segments()) {
      const std::optional<Lsn> end = chain.EndOf(segment.index);
      const size_t parts = roles_.NeedsOf(segment).groups().size();
      for (size_t part = 0; part < parts; ++part) {
        std::string found =
            FindDisagreement(disks, loglets::PartOf({log, segment.index, segment.made.id}, part),
                             end && part == 0 ? Offset(*end - segment.base) : kMaxOffset);
        if (!found.empty()) return found;
      }
    }
  }
  return "";
}

}  // namespace vlog::testing
