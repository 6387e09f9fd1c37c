// What a replica's core wants done, and what became of it.
#include <optional>
#include <utility>

#include "env/inspector.h"
#include "loglets/electing/placement_core.h"
#include "loglets/electing/replica.h"
#include "loglets/electing/replica_client.h"
#include "loglets/on_nodes/census.h"
#include "rpc/standing.h"

namespace vlog::loglets::electing {
namespace {

Code CodeOf(const Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return Code::kOk;
    case absl::StatusCode::kAborted:
      return Code::kNotLeader;
    case absl::StatusCode::kFailedPrecondition:
      return Code::kSealed;
    case absl::StatusCode::kInvalidArgument:
      return Code::kOutOfOrder;
    case absl::StatusCode::kResourceExhausted:
      return Code::kFull;
    case absl::StatusCode::kUnavailable:
      return Code::kUnavailable;
    case absl::StatusCode::kAlreadyExists:
      return Code::kConflict;
    case absl::StatusCode::kOutOfRange:
      return Code::kTooOld;
    default:
      return Code::kUnknown;
  }
}

}  // namespace

// One output for all that one turn of the executor brought: what was written by one sync is
// acknowledged by one message.
void HostedReplica::SettleSoon() {
  if (std::exchange(settling_soon_, true)) return;
  context_->env.scheduler().Post([self = shared_from_this()] {
    self->settling_soon_ = false;
    self->Settle();
  });
}

void HostedReplica::FollowRoundTrip() {
  RoundTrip trip = RoundTripOf(context_->peers, params_, core_->leader());
  // Among many loglets, late heartbeats say less than the liveness of their node.
  if (const Duration load = context_->crowd.Load(Clock()); load > Duration(0) && IsLed())
    trip = trip.WithLoad(load);
  if (std::exchange(trip_, trip) != trip) core_->SetRoundTrip(trip);
}

bool HostedReplica::IsLed() const {
  return core_->leader() != NodeId() && context_->peers.Hears(core_->leader());
}

bool HostedReplica::MayElect() {
  async::WorkQueue& queue = *context_->elections;
  if (IsLed() || core_->sealed() || queue.Holds(election_)) return true;
  election_ = queue.TryEnter();
  if (election_ != 0 || std::exchange(queued_, true)) return election_ != 0;
  // In random order, so that two replicas rarely campaign at once.
  const uint64_t rank = waiters_.empty() ? context_->env.RandomId() : 0;
  queue.Add(id_.log, rank,
            [weak = weak_from_this(), elections = queue.weak_from_this()](uint64_t ticket) {
              std::shared_ptr<HostedReplica> self = weak.lock();
              if (self != nullptr && !self->ended() && std::exchange(self->queued_, false)) {
                self->election_ = ticket;
                self->Tick();
              } else if (std::shared_ptr<async::WorkQueue> alive = elections.lock()) {
                alive->Leave(ticket);
              }
            });
  return false;
}

void HostedReplica::Tick() {
  FollowRoundTrip();
  core_->Tick(Clock());
  Settle();
}

bool HostedReplica::MustNotLead(NodeId leader) const {
  const rpc::Peers& peers = context_->peers;
  if (core_->sealed() || peers.ImpairmentOf(leader).empty()) return false;
  size_t voters = 0;
  bool successor = false;
  for (const Member& member : params_.members) {
    NodeId node = member.replica.node;
    bool sound = peers.Hears(node) && peers.ImpairmentOf(node).empty() &&
                 (member.replica == context_->self() ||
                  context_->peers.health().Of(node).disk == member.replica.disk);
    voters += sound && member.votes;
    successor = successor || (sound && member.serves);
  }
  return successor && 2 * voters > static_cast<size_t>(
                                       std::ranges::count(params_.members, true, &Member::votes));
}

// The messages of a busy leader interrupt every election, so it has to resign. It does so only if
// the others say that they reach each other.
Task<void> HostedReplica::SeekSuccessor(std::shared_ptr<HostedReplica> self) {
  constexpr Duration kAskEvery = std::chrono::seconds(1);
  const NodeId own = self->context_->self().node;
  on_nodes::CensusRequest request;
  request.method = self->context_->kind.base + kNodeVerb;
  for (const Member& member : self->params_.members) {
    if (member.replica.node != own) request.nodes.push_back(member.replica.node);
  }
  request.patience = kAskEvery;
  request.takes_isolated = true;
  request.enough = [&self](const on_nodes::Census& nodes) {
    return CanElect(self->params_, nodes);
  };
  const StatusOr<on_nodes::CensusResult> census =
      co_await on_nodes::TakeCensus(self->context_->env, self->context_->peers, std::move(request));
  if (!census.ok() || self->ended()) co_return;
  const bool has_successor = CanElect(self->params_, census->nodes);
  self->seeks_successor_at_ = has_successor ? Instant() : self->Clock() + kAskEvery;
  if (!has_successor || self->core_->leader() != own || !self->MustNotLead(own)) co_return;
  self->core_->Abdicate(self->Clock());
  self->SettleSoon();
}

void HostedReplica::WatchCommits() {
  const NodeId self = context_->self().node;
  const bool leads = core_->leader() == self && !core_->seal_applied();
  const bool full = (leads_ || refused_) && !context_->journal.full().ok();
  unproven_ = unproven_ || !leads;
  refused_ = refused_ && leads && full;
  const bool waits = leads && (writes_ > 0 || refused_ || (unproven_ && !asked_.empty()));
  const bool stalled = commits_.Look(waits, core_->progress(), Clock()) &&
                       std::ranges::count(params_.members, true, &Member::serves) >= 2;
  if (stalled) core_->Abdicate(Clock());
  // A protocol may step down by itself when its disk refuses a record.
  const bool left = full && leads_ && core_->leader() != self && !core_->sealed();
  if ((stalled || left) && context_->gave_up) context_->gave_up(id_);
}

void HostedReplica::WatchVoters() {
  rpc::Peers::Carriers usable = CarriersOf(context_->peers, params_);
  usable.erase(std::remove_if(usable.begin(), usable.end(),
                              [this](NodeId node) { return !context_->peers.Hears(node); }),
               usable.end());
  const bool returned = std::ranges::any_of(
      usable, [this](NodeId node) { return std::ranges::count(usable_voters_, node) == 0; });
  // Without a reachable quorum, no election has been too slow.
  if (returned || usable.size() < params_.election_quorum()) core_->VoterReturned();
  usable_voters_ = std::move(usable);
}

void HostedReplica::JudgeLeader() {
  const NodeId leader = core_->leader();
  rpc::Detector& detector = context_->peers.health().detector();
  const bool leads = leader == context_->self().node;
  // Collecting records can make a node late, and it would then seem to have been slow already.
  if (core_->taking_over() || (leads && leader != last_leader_))
    detector.TookOver(last_leader_, Clock());
  if (leads && leader != last_leader_ && !core_->seal_applied() && context_->elected)
    context_->elected(id_, last_leader_);
  if (leader != NodeId()) last_leader_ = leader;
  if (leads && (std::exchange(told_disks_, !detector.calm()) || told_disks_)) {
    for (const Member& member : params_.members) {
      const rpc::Standing standing = context_->peers.StandingOf(member.replica.node);
      core_->SetFull(member.replica.node, standing.verdict == rpc::Verdict::kFull);
      core_->SetWriteLatency(member.replica.node, standing.write_latency);
    }
  }
  if (leader == NodeId() && !core_->sealed()) WatchVoters();
  WatchCommits();
  if (MustNotLead(core_->leader())) {
    // Followers do not wait for silence, because the leader's backlog may arrive for long.
    if (last_leader_ != context_->self().node) {
      MissLeader(last_leader_);
    } else if (Clock() >= seeks_successor_at_) {
      seeks_successor_at_ = Instant::Max();
      context_->tasks.Spawn(SeekSuccessor(shared_from_this()));
    }
  }
}

void HostedReplica::Settle() {
  if (ended()) return;
  FollowRoundTrip();
  JudgeLeader();
  ReplicaCore::Output output = core_->TakeOutput();
  for (ReplicaCore::Persist& persist : output.persist) Persist(std::move(persist));
  // Records and answers leave before messages that carry neither.
  for (ReplicaCore::Send& send : output.send) {
    if (!send.control) Send(std::move(send));
  }
  for (ReplicaCore::Reply& reply : output.replies) Reply(std::move(reply));
  for (const electing::Answer& answer : output.answers) Answer(answer);
  while (!early_seals_.empty() && core_->sealed())
    Answer({*early_seals_.begin(), core_->applied_end()});
  for (ReplicaCore::Send& send : output.send) {
    if (send.control) Send(std::move(send));
  }
  for (const ReplicaCore::Load& load : output.loads) {
    context_->tasks.Spawn(RunLoad(shared_from_this(), load));
  }
  for (const std::string& what : output.odd) {
    if (context_->report) context_->report(id_, what);
  }
  // The output may have ended the wait for a commit.
  if (writes_ == 0 && !refused_ && !unproven_) (void)commits_.Look(false, 0, Clock());
  if (!waiters_.empty()) TellWaiters();
  const bool led = std::exchange(leads_, core_->leader() == context_->self().node);
  if (env::Inspector* inspector = context_->env.inspector()) ShowTo(*inspector, leads_ && !led);
  if (const auto feed = feed_.lock()) {
    feed->Changed();
    if (led && !leads_ && !core_->sealed())
      feed->EndAll(absl::UnavailableError("the replica no longer leads"));
  }
  if (core_->trim_point() > trimmed_) {
    trimmed_ = core_->trim_point();
    context_->journal.ReclaimSoon();
  }
  cache_.Set(core_->cached_bytes());
  if ((election_ != 0 || queued_) && (IsLed() || core_->sealed())) {
    context_->elections->Leave(std::exchange(election_, 0));
    queued_ = false;
  }
  Arm();
  // Last of all: this may be the end of this object.
  if (forgettable() && context_->forget) context_->forget(id_);
}

void HostedReplica::ShowTo(env::Inspector& inspector, bool elected) const {
  inspector.Check(*core_, core_->bytes_in_memory());
  const auto leadership = elected ? core_->leadership() : std::nullopt;
  if (!leadership) return;
  inspector.OnElected({id_, context_->kind.name, encoded_params_, leadership->term});
  const rpc::Identity& self = context_->peers.identity();
  inspector.Agree(
      absl::StrCat("the leader of ", leadership->name, " of ", ToString(id_)),
      absl::StrCat("node ", self.node.value(), " in incarnation ", self.incarnation.value()),
      env::Inspector::Term{id_, leadership->term});
}

env::Promiser HostedReplica::Voter() const {
  return {context_->self(), "the vote or ballot in " + ToString(id_)};
}

void HostedReplica::Persist(ReplicaCore::Persist persist) {
  Create();
  persist.entry.stream = stream_;
  if (const auto feed = feed_.lock()) feed->Remember(persist.entry);
  storage::EntryClass entry_class =
      persist.control ? storage::EntryClass::kControl : storage::EntryClass::kData;
  if (persist.relief) entry_class = storage::EntryClass::kRelief;
  auto written = [self = shared_from_this(), ticket = persist.ticket](const Status& status) {
    self->Persisted(ticket, status);
  };
  context_->journal.Append(std::move(persist.entry), entry_class, std::move(written));
}

void HostedReplica::Persisted(Ticket ticket, const Status& status) {
  if (ended()) return;
  bool refused = absl::IsResourceExhausted(status) || absl::IsUnavailable(status) ||
                 absl::IsInvalidArgument(status);
  if (status.ok()) {
    core_->Persisted(ticket, Clock());
  } else if (refused) {
    if (const auto feed = feed_.lock()) feed->DropCache();
    core_->Refused(ticket, Clock());  // certainly not done, and the journal goes on
  } else {
    return;  // the journal has stopped, and with it this node
  }
  SettleSoon();
}

void HostedReplica::Answer(const electing::Answer& answer) {
  early_seals_.erase(answer.token);
  std::optional<Asked> taken = asked_.Take(answer.token);
  if (!taken) return;
  Asked& asked = *taken;
  if (asked.append != nullptr || asked.wants_proposal) {
    --writes_;
    refused_ = absl::IsResourceExhausted(answer.result.status());
  }
  unproven_ = unproven_ && !answer.result.ok();
  Code code = CodeOf(answer.result.status());
  Offset offset = answer.result.ok() ? *answer.result : Offset();
  ReplicaReply reply;
  if (asked.append == nullptr) {
    reply.word = Now(code);
    // Behind SEAL a core tells its end without asking anybody, and that is no tail of the log.
    reply.word.sealed = core_->seal_applied();
    if (asked.wants_proposal) reply.word.proposal = core_->proposal();
    reply.offset = offset;
    return asked.respond(Encode(reply));
  }
  appending_.Close(asked.first, answer.token);
  AppendCall& call = *asked.append;
  call.results[asked.batch] = {code, offset};
  if (--call.open > 0) return;
  reply.word = Now();
  reply.results = std::move(call.results);
  call.respond(Encode(reply));
}

// A full replica cannot catch up, so it would wake the others of a sealed loglet again and again.
bool HostedReplica::Abstains() const {
  const bool full = !context_->journal.full().ok() && waiters_.empty() && asked_.empty();
  if (core_->sealed() || core_->leader() == context_->self().node) return false;
  return full || (!IsLed() && context_->peers.StandingOf(context_->self().node).hangs());
}

// Each attempt at an election wakes the other members, or makes them write a vote. So attempts that
// keep failing become rare, unless a client waits.
void HostedReplica::Arm() {
  constexpr Duration kPromptFor = std::chrono::seconds(4);
  constexpr Duration kLongestPause = std::chrono::seconds(20);
  const Instant now = Clock();
  const bool led = IsLed();
  if (led || core_->sealed() || !waiters_.empty() || !asked_.empty()) wanted_at_ = now;
  Instant next = std::min(core_->next_tick(), commits_.next());
  if (!led && next != Instant::Max() && trip_.Needed().load() > Duration(0))
    next = RoundTrip::NextLook(next, now);
  if (const Duration futile = now - wanted_at_; futile > kPromptFor || Abstains())
    next = std::max(next, now + std::clamp(futile / 2, kPromptFor / 4, kLongestPause));
  if (next >= tick_.due() || queued_) return;
  tick_.Set(context_->env.scheduler(), next, weak_from_this(), [](HostedReplica& self) {
    if (self.ended()) return;
    if (self.forgettable() && self.context_->forget) return self.context_->forget(self.id_);
    if (self.Abstains()) return self.Arm();
    if (self.core_->next_tick() > self.Clock() || self.MayElect()) self.Tick();
  });
}

}  // namespace vlog::loglets::electing
