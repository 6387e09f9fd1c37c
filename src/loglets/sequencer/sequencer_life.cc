#include "loglets/sequencer/sequencer_life.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "env/inspector.h"
#include "loglets/sequencer/loglet_client.h"
#include "loglets/sequencer/owner_store.h"
#include "loglets/sequencer/reach.h"

namespace vlog::loglets::sequencer {
namespace {

// Nobody waits for it: the sequencer itself wants the loglet sealed.
constexpr HandOverToken kOwnWish = 0;

on_nodes::CommitWatch WatchOf(rpc::Peers& peers, const Params& params) {
  using Successor = on_nodes::CommitWatch::Successor;
  const bool in_sync = params.min_in_sync > 0;
  return {peers, params.replicas, in_sync ? params.min_in_sync : params.write_quorum,
          in_sync ? Successor::kAnyNodes : Successor::kSealing};
}

}  // namespace

SequencerLife::SequencerLife(env::Env& env, rpc::Peers& peers, LogletId id, Params params,
                             SequencerOptions options, SequencerTiming timing,
                             SequencerOwner& owner)
    : env_(env),
      peers_(peers),
      id_(std::move(id)),
      options_(options.With(env::LimitsOf(env))),
      timing_(timing),
      owner_(owner),
      core_(std::move(params), options_),
      commits_(WatchOf(peers, core_.params())),
      owner_proof_(core_.params().owned() ? OwnerProof(core_.params()) : ""),
      links_(core_.params().replica_count()) {
  core_.ShareCommitBound(&peers_.commit_bound());
  for (size_t server = 0; server < links_.size(); ++server) {
    links_[server].channel = peers_.To(core_.params().replicas[server].node);
  }
}

void SequencerLife::LetPull(const std::shared_ptr<size_t>& sessions) {
  for (size_t server = 0; server < links_.size(); ++server) {
    if (core_.params().replicas[server].node == peers_.identity().node) continue;
    links_[server].pull = std::make_shared<PullLink>(env_, links_[server].channel, id_, sessions);
  }
}

void SequencerLife::Fetch(NodeId follower, Pulled pulled, rpc::Responder respond) {
  for (size_t server = 0; server < links_.size(); ++server) {
    if (links_[server].pull == nullptr || core_.params().replicas[server].node != follower)
      continue;
    return links_[server].pull->Fetch(std::move(pulled), std::move(respond));
  }
  respond(absl::UnavailableError("the requesting node is not a follower of this loglet"));
}

SequencerTiming SequencerLife::timing() const {
  return timing_.Stretched(RoundTripOf(peers_, core_.params()));
}

// A process that was paused reads the waiting replies before it gives up on them.
void SequencerLife::NotePause(Instant tick, Instant now) {
  if (tick < now - 2 * RoundTrip::kUsualLoad)
    paused_until_ = std::max(paused_until_, now + 2 * std::min(now - tick, RoundTrip::kLongest));
}

void SequencerLife::FollowLoad(Instant now) {
  NotePause(tick_.due(), now);
  core_.AlignNotices(owner_.crowded());
  core_.SetRoundTrip(RoundTripOf(peers_, core_.params()).WithLoad((paused_until_ - now) / 2),
                     peers_.health().longest_round_trip());
}

void SequencerLife::Start() {
  if (std::exchange(started_, true)) return;
  const bool welcomed = WelcomedWithin(timing().grace);
  for (size_t server = 0; server < links_.size(); ++server) {
    if (welcomed) {
      links_[server].up = true;
      core_.Welcomed(server, Now());
    } else {
      Connect(server);
    }
  }
}

void SequencerLife::End() {
  ended_ = true;
  for (Link& link : links_) {
    ++link.epoch;
    if (link.pull != nullptr) std::exchange(link.pull, nullptr)->Close();
    link.channel.reset();  // whose calls keep this object alive
  }
  TakeHeld();
  appends_.TakeAll();  // each responder says "unknown"
  appending_.Clear();
  hand_overs_.clear();
}

// ---- requests ----

void SequencerLife::Append(std::vector<Batch> batches, rpc::Responder respond) {
  Start();
  Instant now = Now();
  AppendToken first_token = std::exchange(next_token_, next_token_ + batches.size());
  Waiting& waiting = appends_.Add(first_token);
  waiting.respond = std::move(respond);
  waiting.late = core_.state() == SequencerCore::State::kStopped;
  waiting.open = batches.size();
  waiting.answered.resize(batches.size());
  waiting.answer.results.assign(batches.size(), Offset());
  waiting.firsts.reserve(batches.size());
  for (const Batch& batch : batches) {
    waiting.firsts.push_back({batch.header.writer, batch.header.first});
  }
  for (size_t server = 0; server < links_.size(); ++server) Reconnect(server, timing_.reconnect);
  bool hold = !held_.empty() || MustHold();
  for (size_t i = 0; i < batches.size(); ++i) {
    RecordId first{batches[i].header.writer, batches[i].header.first};
    for (AppendToken earlier : appending_.Ask(first, first_token + i, now)) {
      Answer(SequencerCore::Appended{
          earlier, absl::UnknownError("superseded by a retry of the same append")});
    }
    if (hold) {
      Hold(first_token + i, std::move(batches[i]));
    } else {
      core_.Take(std::move(batches[i]), first_token + i, now);
    }
  }
  SettleSoon();
}

// The appends of all connections that one turn of the executor brings share their stores.
void SequencerLife::SettleSoon() {
  if (std::exchange(settling_soon_, true)) return;
  env_.scheduler().Post([self = shared_from_this()] {
    self->settling_soon_ = false;
    if (self->ended_) return;
    const Instant now = self->Now();
    self->FollowLoad(now);
    self->core_.Tick(now);
    self->Settle();
  });
}

// It runs, and too few servers are connected, or known to be lost, for anything to be committed.
bool SequencerLife::MustHold() const {
  using State = ServerFlowCore::State;
  size_t unconnected = 0;
  for (size_t server = 0; server < links_.size(); ++server) {
    const ServerFlowCore& flow = core_.flow(server);
    bool greeting = flow.state() == State::kHello && !flow.full();
    unconnected += flow.state() == State::kDown || greeting;
  }
  bool enough = links_.size() - unconnected >= core_.params().write_quorum;
  // An in-sync set that can shrink does so instead of waiting.
  return core_.state() == SequencerCore::State::kRunning && !enough && !core_.params().may_shrink();
}

void SequencerLife::Hold(AppendToken token, Batch batch) {
  size_t bytes = batch.body.size();
  bool full = held_.size() >= options_.max_waiting_batches ||
              (!held_.empty() && core_.bytes() + held_bytes_ + bytes > options_.max_waiting_bytes);
  if (full) {
    Status why = absl::ResourceExhaustedError(
        absl::StrCat(held_.size(), " batches of ", held_bytes_,
                     " bytes wait for a connection to the log servers"));
    return Answer(SequencerCore::Appended{token, why});
  }
  if (!outage_) outage_ = Now();
  held_bytes_ += bytes;
  held_.push_back({token, std::move(batch), Now()});
}

std::vector<SequencerLife::Held> SequencerLife::TakeHeld() {
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

void SequencerLife::ReleaseHeld() {
  bool hold = MustHold();
  bool wait = hold && outage_ && Now() < *outage_ + timing().outage;
  if (!hold) outage_.reset();
  if (held_.empty()) return;
  if (!wait) {
    for (Held& held : TakeHeld()) core_.Append(std::move(held.batch), held.token, Now());
  } else if (Now() >= held_.front().since + timing().hold) {
    // All of them: what follows a batch that was refused is of no use.
    for (Held& held : TakeHeld()) {
      Status why = absl::UnavailableError("too few log servers are connected");
      Answer(SequencerCore::Appended{held.token, why});
    }
  }
}

void SequencerLife::HandOver(std::string proposal, rpc::Responder respond) {
  Start();
  HandOverToken token = next_token_++;
  hand_overs_.emplace(token, std::move(respond));
  for (size_t server = 0; server < links_.size(); ++server) Reconnect(server, timing_.reconnect);
  FollowLoad(Now());
  core_.HandOverTo(std::move(proposal), token, Now());
  Settle();
}

// ---- effects: records and answers leave before messages that carry neither ----

// A loglet has one term, and its sequencer begins to lead when it assigns the first offset.
void SequencerLife::ShowTo(env::Inspector& inspector) {
  inspector.Check(core_, core_.bytes());
  if (core_.assigned() == Offset() || std::exchange(shown_, true)) return;
  inspector.Agree("the sequencer of " + ToString(id_),
                  absl::StrCat(env_.ProcessName(), " from ", Now().since_start().count(), " ns on"),
                  peers_.identity().node);
}

void SequencerLife::Settle() {
  if (ended_) return;
  const Instant now = Now();
  FollowLoad(now);
  ReleaseHeld();
  if (commits_.Look(core_.stalls(), core_.committed().value(), now)) {
    gave_up_ = true;
    core_.GiveUp(Now());
  }
  if (core_.successor_wanted() && !std::exchange(successor_asked_, true)) {
    core_.HandOverTo(std::string(), kOwnWish, Now());
  }
  SequencerCore::Output output = core_.TakeOutput();
  if (env::Inspector* inspector = env_.inspector()) ShowTo(*inspector);
  // One that has stopped and told everybody is silent: servers notice that it is gone.
  bool silent = finished() && output.appended.empty() && output.handed_over.empty();
  const auto send_stores = [&](bool with_records) {
    // The other nodes go first, so that their disks work while this one does.
    for (const bool own : {false, true}) {
      for (SequencerCore::Store& store : output.stores) {
        if (!silent && store.with_records == with_records && IsOwn(store.server) == own)
          Send(store);
      }
    }
    for (StoreRequest& store : output.routed) {
      if (!silent && store.batches.empty() != with_records) route_(store);
    }
  };
  send_stores(true);
  // The last answers of a loglet follow its seals, because the writers then ask the log servers.
  if (core_.state() == SequencerCore::State::kRunning) {
    for (auto& appended : std::exchange(output.appended, {})) Answer(std::move(appended));
  }
  send_stores(false);
  if (!silent || route_) {
    for (SequencerCore::Seal& seal : output.seals) Send(std::move(seal));
  }
  for (const std::string& stall : output.stalls) owner_.Stalled(id_, stall);
  bool stopped = core_.state() == SequencerCore::State::kStopped;
  if (stopped && core_.seal_wanted() && !std::exchange(seal_asked_, true)) owner_.SealWanted(id_);
  for (SequencerCore::Appended& appended : output.appended) Answer(std::move(appended));
  for (SequencerCore::HandedOver& handed : output.handed_over) Answer(std::move(handed));
  if (finished()) Rest();
  if (cache_) cache_->Set(core_.cached_bytes());
  Arm();
}

// Everybody has been told: the batches are needed no more, and after a while nothing is.
void SequencerLife::Rest() {
  core_.Release();
  if (std::exchange(resting_, true)) return;
  auto over = [weak = weak_from_this()] {
    std::shared_ptr<SequencerLife> self = weak.lock();
    if (self == nullptr || self->ended_) return;
    self->resting_ = false;
    if (self->idle()) return self->owner_.Over(self->id_);
    self->Settle();
  };
  env_.scheduler().StartTimer(Now() + timing().linger, std::move(over));
}

void SequencerLife::Answer(SequencerCore::Appended appended) {
  auto* slot = appends_.AtOrBelow(appended.token);
  if (slot == nullptr) return;
  Waiting& waiting = *slot->request;
  const size_t batch = appended.token - slot->number;
  if (batch >= waiting.answered.size() || waiting.answered[batch]) return;
  waiting.answered[batch] = true;
  appending_.Close(waiting.firsts[batch], appended.token);
  if (waiting.late && appended.result.ok()) {
    appended.result = absl::UnknownError("append outcome unknown: the loglet was sealed");
  }
  waiting.answer.results[batch] = std::move(appended.result);
  if (--waiting.open > 0) return;
  Waiting done = *appends_.Take(slot->number);
  done.answer.committed = core_.committed();
  done.respond(Encode(done.answer));
}

void SequencerLife::Answer(SequencerCore::HandedOver handed_over) {
  auto it = hand_overs_.find(handed_over.token);
  if (it == hand_overs_.end()) return;
  rpc::Responder respond = std::move(it->second);
  hand_overs_.erase(it);
  if (!handed_over.result.ok()) return respond(handed_over.result.status());
  SequencerAnswer answer{handed_over.result->tail, core_.committed(), handed_over.result->proposal};
  respond(Encode(answer));
}

void SequencerLife::Arm() {
  Instant next = std::min(core_.next_tick(), commits_.next());
  if (!held_.empty()) {
    next = std::min({next, held_.front().since + timing().hold, *outage_ + timing().outage});
  }
  if (finished() || next >= tick_.due()) return;
  tick_.Set(env_.scheduler(), next, weak_from_this(), [next](SequencerLife& self) {
    if (self.ended_) return;
    const Instant now = self.Now();
    self.NotePause(next, now);
    self.FollowLoad(now);
    self.core_.Tick(now);
    self.Settle();
  });
}

// ---- Prepare ----

Task<Status> SequencerLife::Prepare(std::shared_ptr<SequencerLife> self) {
  if (self->ended_) co_return absl::UnavailableError("this node is stopping");
  if (self->core_.state() != SequencerCore::State::kRunning) {
    co_return absl::AbortedError("the sequencer has stopped: " + self->core_.stop_reason());
  }
  if (self->WelcomedWithin(4 * DistanceOf(self->peers_.round_trip()))) co_return absl::OkStatus();
  // Early appends may be stored already, so the servers must not take the loglet for new again.
  // Even committed ones do not show that the servers are still there.
  if (self->core_.assigned() > Offset())
    co_return co_await AwaitReach(self->env_, self->peers_, self->core_.params(),
                                  self->Now() + self->timing().prepare);
  Status welcomed = co_await AwaitWelcome(self->env_, self->peers_, self->id_, self->core_.params(),
                                          self->timing_.prepare);
  if (welcomed.ok()) self->welcomed_at_ = self->Now();
  co_return welcomed;
}

}  // namespace vlog::loglets::sequencer
