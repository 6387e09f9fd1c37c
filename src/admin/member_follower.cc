#include "admin/member_follower.h"

#include <algorithm>
#include <utility>

#include "async/task_group.h"
#include "base/backoff.h"
#include "base/user_text.h"
#include "consensus/quorum.h"

namespace vlog::server {
namespace {

constexpr Duration kRefreshEvery = std::chrono::minutes(1);
// Between refreshes while failures go on; doubles from the first to the second.
constexpr Duration kShortestRefreshPause = std::chrono::milliseconds(100);
constexpr Duration kLongestRefreshPause = std::chrono::seconds(2);
constexpr Duration kMembersTimeout = std::chrono::seconds(2);
// The round trips in SeedAnswer::took: TCP, the hello and the request.
constexpr int kSeedRoundTrips = 3;

}  // namespace

MemberFollower::MemberFollower(env::Env& env, rpc::Peers& peers, std::vector<env::Address> seeds,
                               const SeedAnswer& first)
    : env_(env),
      peers_(&peers),
      seeds_(std::move(seeds)),
      members_(first.members),
      wake_(env.scheduler()) {
  TakeMembers(first.members);
  TakeVitals(first.node, first.vitals);
  peers.health().Sample(first.node, first.took / kSeedRoundTrips);
  peers.health().OnTrouble([this] {
    wanted_ = true;
    wake_.NotifyAll();
  });
}

void MemberFollower::Stop() {
  std::exchange(peers_, nullptr)->health().OnTrouble(nullptr);
  wake_.NotifyAll();
}

Task<void> MemberFollower::Follow(std::shared_ptr<MemberFollower> self) {
  if (self->peers_ == nullptr) co_return;
  async::Scheduler& scheduler = self->env_.scheduler();
  // The first samples may have measured a busy machine rather than the network.
  Duration calm = self->peers_->round_trip() == RoundTrip() ? kRefreshEvery : kLongestRefreshPause;
  Duration pause = kShortestRefreshPause;
  Status suspected;
  while (self->peers_ != nullptr) {
    if (!self->wanted_) {
      pause = std::max(pause / 4, kShortestRefreshPause);
      Status woken = co_await self->wake_.Wait(scheduler.Now() + calm);
      if (absl::IsCancelled(woken)) co_return;
    }
    calm = kRefreshEvery;
    co_await Refresh(self);
    if (self->peers_ == nullptr) co_return;
    // Twice in a row, because the seeds may have just told new addresses.
    Status before = std::exchange(suspected, self->CheckHistory());
    if (!before.ok() && !suspected.ok()) {
      self->peers_->health().disks().RefuseAll(suspected);
      if (self->on_lost_) self->on_lost_(suspected);
      co_return;
    }
    self->wanted_ = !suspected.ok();  // Its own failed requests are no reason to ask again.
    Status slept = co_await scheduler.Sleep(Jittered(pause, self->env_.RandomId()));
    if (!slept.ok()) co_return;
    pause = Backoff{kShortestRefreshPause, kLongestRefreshPause}.Following(pause);
  }
}

Task<void> MemberFollower::Refresh(std::shared_ptr<MemberFollower> self) {
  if (self->peers_ == nullptr) co_return;
  size_t answers = 0;
  async::TaskGroup asking(self->env_.scheduler());
  for (NodeId node : self->peers_->Nodes()) asking.Spawn(Ask(self, node, &answers));
  co_await asking.Join();
  co_await TrySeeds(self);
  if (answers > 0 || self->peers_ == nullptr) co_return;
  Instant deadline =
      self->env_.scheduler().Now() + self->peers_->round_trip().Nested(kMembersTimeout);
  StatusOr<SeedAnswer> found =
      co_await AskSeeds(self->env_, self->peers_->identity(), self->seeds_, deadline);
  // A seed's disk has not been checked, so only its addresses are taken.
  if (found.ok() && self->peers_ != nullptr) self->TakeMembers(found->members);
}

Task<void> MemberFollower::CheckAddress(std::shared_ptr<MemberFollower> self, NodeId node) {
  size_t answers = 0;
  co_await Ask(self, node, &answers);
  // The first attempts to connect to the other nodes may outlast one round.
  for (int round = 0; answers == 0 && round < 2; ++round) co_await Refresh(self);
}

Task<Status> MemberFollower::Introduce(std::shared_ptr<MemberFollower> self, NodeId node,
                                       env::Address address) {
  Instant deadline =
      self->env_.scheduler().Now() + self->peers_->round_trip().Nested(kMembersTimeout);
  std::vector<env::Address> one(1, address);
  StatusOr<SeedAnswer> found =
      co_await AskSeeds(self->env_, self->peers_->identity(), std::move(one), deadline);
  VLOG_CO_RETURN_IF_ERROR(found);
  if (found->node != node) {
    co_return absl::InvalidArgumentError(
        absl::StrCat(address.ToString(), " is the address of node ", found->node.value(),
                     ", not of node ", node.value()));
  }
  Members known = self->members_;
  if (self->peers_ == nullptr) co_return absl::OkStatus();
  known.cluster_incarnation = *self->peers_->identity().cluster_incarnation;
  known.nodes[node] = found->members.nodes[node];
  self->TakeMembers(known);
  co_return absl::OkStatus();
}

std::vector<NodeId> MemberFollower::Unreachable() const {
  std::vector<NodeId> nodes = peers_->Nodes();
  std::erase_if(nodes,
                [this](NodeId node) { return !env::DisconnectOf(peers_->LastErrorOf(node)); });
  return nodes;
}

Task<void> MemberFollower::TrySeeds(std::shared_ptr<MemberFollower> self) {
  if (self->peers_ == nullptr || self->Unreachable().empty()) co_return;
  std::vector<env::Address> unused = self->seeds_;
  for (NodeId node : self->peers_->Nodes()) std::erase(unused, self->peers_->AddressOf(node));
  async::TaskGroup asking(self->env_.scheduler());
  for (const env::Address& seed : unused) asking.Spawn(TrySeed(self, seed));
  co_await asking.Join();
}

Task<void> MemberFollower::TrySeed(std::shared_ptr<MemberFollower> self, env::Address seed) {
  if (self->peers_ == nullptr) co_return;
  Instant deadline =
      self->env_.scheduler().Now() + self->peers_->round_trip().Nested(kMembersTimeout / 2);
  std::vector<env::Address> one(1, seed);
  StatusOr<SeedAnswer> found =
      co_await AskSeeds(self->env_, self->peers_->identity(), std::move(one), deadline);
  if (!found.ok() || self->peers_ == nullptr ||
      std::ranges::count(self->Unreachable(), found->node) == 0)
    co_return;
  self->peers_->LearnAddress(found->node, seed);
  const std::string& advertised = found->members.nodes[found->node].address;
  if (advertised == seed.ToString() || !self->warned_.insert(found->node).second) co_return;
  self->env_.Warn(
      absl::StrCat("node ", found->node.value(), " cannot be reached at its advertised address ",
                   Printable(advertised), ", so ", seed.ToString(),
                   " is used; behind forwarded ports, give a client the address of every node"));
}

Task<void> MemberFollower::Ask(std::shared_ptr<MemberFollower> self, NodeId node, size_t* answers) {
  if (self->peers_ == nullptr) co_return;
  std::shared_ptr<rpc::Channel> channel = self->peers_->Beside(node);
  bool idle = channel->peer() != nullptr && channel->pending_bytes() < rpc::kSmallRequest;
  Instant began = self->env_.scheduler().Now();
  Instant deadline = began + self->peers_->round_trip().Nested(kMembersTimeout);
  rpc::Call call(kMembersMethod, EncodeUnreachable(self->Unreachable()), rpc::Payload(), deadline);
  // The task must not keep the channel open once the peers are gone.
  Task<StatusOr<rpc::Reply>> asked = std::exchange(channel, nullptr)->Run(std::move(call));
  StatusOr<rpc::Reply> reply = co_await std::move(asked);
  if (!reply.ok() || self->peers_ == nullptr) co_return;
  Vitals vitals;
  StatusOr<Members> members = DecodeMembers(*reply, &vitals);
  if (!members.ok()) co_return;
  // A node that has not joined may be about to form another cluster.
  if (members->cluster_incarnation != *self->peers_->identity().cluster_incarnation) co_return;
  ++*answers;
  if (idle) self->peers_->health().Sample(node, self->env_.scheduler().Now() - began);
  self->TakeMembers(*members);
  self->TakeVitals(node, std::move(vitals));
}

void MemberFollower::TakeMembers(const Members& told) {
  if (told.cluster_incarnation != *peers_->identity().cluster_incarnation) return;
  members_.cluster_incarnation = told.cluster_incarnation;
  peers_->SetRemoved(told.removed);
  members_.max_record_bytes = told.max_record_bytes;
  if (!told.protocols.empty()) members_.protocols = told.protocols;
  members_.removed = told.removed;
  for (NodeId node : told.removed) members_.nodes.erase(node);
  if (!told.voters.empty()) members_.voters = told.voters;
  peers_->SetVoters(members_.voters);
  for (const auto& [node, member] : told.nodes) {
    StatusOr<env::Address> address = env::Address::Parse(member.address);
    if (!address.ok()) continue;
    peers_->SuggestAddress(node, *address);
    if (peers_->AddressOf(node) == *address) members_.nodes[node] = member;
  }
}

void MemberFollower::TakeVitals(NodeId from, Vitals vitals) {
  peers_->health().Reported(from, vitals.round_trip);
  std::erase_if(vitals.served, [this](const auto& life) { return IsRolledBack(life.first.node); });
  peers_->health().disks().ExpectLives(vitals.served);
}

bool MemberFollower::IsRolledBack(NodeId node) const {
  rpc::Refusal refusal = rpc::RefusalOf(peers_->LastErrorOf(node));
  return refusal == rpc::Refusal::kOldDisk || refusal == rpc::Refusal::kOldCopy ||
         refusal == rpc::Refusal::kOtherBootstrap;
}

Status MemberFollower::CheckHistory() const {
  std::vector<NodeId> voters = members_.voters.empty() ? peers_->Nodes() : members_.voters;
  auto refused = static_cast<size_t>(std::count_if(
      voters.begin(), voters.end(), [this](NodeId node) { return IsRolledBack(node); }));
  if (voters.empty() || refused < consensus::Majority(voters.size())) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the cluster was restored from a copy or created again: ", refused, " of its ", voters.size(),
      " voters no longer have the state that this client has seen. Discard what the client has "
      "read, and restart it"));
}

}  // namespace vlog::server
