#include "virtuallog/monitor.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/user_text.h"
#include "virtuallog/log_names.h"

namespace vlog::virtuallog {
namespace {

// While the others do not share a suspicion they are asked again after this, and twice that, ...
constexpr Duration kShortestDoubt = std::chrono::milliseconds(5);
// Until then they may not have noticed yet what it is about.
constexpr Duration kToldDoubt = 4 * kShortestDoubt;
constexpr Duration kLongestDoubt = std::chrono::milliseconds(400);
// For news that the metastore tells by itself.
constexpr Duration kAwaitNews = std::chrono::minutes(1);

// An owner sends a heartbeat at least every 100 ms.
constexpr Duration kOwnerSilence = std::chrono::milliseconds(500);

// Logs are woken in portions, so that the node keeps answering its peers.
constexpr size_t kLogsPerWake = 100;
constexpr Duration kWakePause = std::chrono::milliseconds(5);
constexpr Duration kListPerLog = std::chrono::microseconds(100);
constexpr int kPromptRetries = 3;

RepairerOptions RepairOptions(const MonitorOptions& monitor) {
  RepairerOptions options;
  options.replace_after = monitor.replace_after;
  options.self = monitor.self;
  options.look_every = monitor.rehome_look_every;
  options.rehome_after = monitor.rehome_after;
  options.spares = monitor.spares;
  options.report = monitor.report;
  options.zones = monitor.zones;
  return options;
}

}  // namespace

Monitor::Monitor(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
                 NodeHealth& health, MonitorOptions options)
    : env_(env),
      metastore_(metastore),
      factory_(factory),
      health_(health),
      options_(std::move(options)),
      liveness_([this](const loglets::NodeLife& life) { return health_.Of(life); }),
      repairer_(env, factory, health, RepairOptions(options_)),
      queue_(factory.budget(env.scheduler()).recoveries),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {}

Task<void> Monitor::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  for (auto& [log, news] : watched_) {
    news->Tell();
    queue_->Release(log);
  }
  for (const std::string& log : absent_) metastore_.EndWaits(log);
  metastore_.EndWaits(metastore_.names_log());
  repairer_.Stop();
  co_await tasks_.Join();
}

Task<void> Monitor::Pause(Duration duration) {
  Instant until = env_.scheduler().Now() + duration;
  Status waited;
  while (!stopping_ && waited.ok() && env_.scheduler().Now() < until) {
    waited = co_await stop_.Wait(until);
  }
  if (absl::IsCancelled(waited)) stopping_ = true;
}

Task<void> Monitor::FindLogs() {
  Version seen;
  while (!stopping_) {
    StatusOr<std::vector<std::string>> logs = co_await metastore_.List();
    if (logs.ok() && !stopping_) {
      for (const std::string& log : *logs) {
        auto [entry, added] = watched_.emplace(log, nullptr);
        if (!added) continue;
        entry->second = std::make_shared<LogNews>(env_.scheduler());
        tasks_.Spawn(Watch(log));
      }
    }
    // A long list is read less often.
    if (watched_.size() > kLogsPerWake)
      co_await Pause(kListPerLog * static_cast<int64_t>(watched_.size()));
    bool told = false;
    if (logs.ok() && !stopping_) told = co_await AwaitNames(&seen);
    if (!told) co_await Pause(options_.find_every);
  }
}

Task<bool> Monitor::AwaitNames(Version* seen) {
  std::string names = metastore_.names_log();
  if (names.empty()) co_return false;
  Instant until = env_.scheduler().Now() + kAwaitNews;
  StatusOr<Version> changed = co_await metastore_.AwaitChange(names, *seen, until);
  if (changed.ok()) *seen = *changed;
  co_return changed.ok();
}

void Monitor::SetCorrupt(SegmentSet segments) {
  for (const auto& [log, segment] : segments) {
    if (auto found = watched_.find(log); found != watched_.end()) found->second->Tell();
  }
  repairer_.SetCorrupt(std::move(segments));
}

void Monitor::NoteAwaited(const std::string& log) {
  queue_->Promote(log, loglets::LogBudget::kOpening);
  auto found = watched_.find(log);
  if (found != watched_.end() && (std::exchange(found->second->dozing, false) || waking_))
    found->second->Tell();
}

// One task follows a name through all logs that have it.
Task<void> Monitor::Watch(std::string name) {
  while (!stopping_ && !env_.scheduler().stopping()) {
    const uint64_t ticket = co_await queue_->Enter(name, loglets::LogBudget::kOpening);
    StatusOr<std::unique_ptr<SharedLog>> opened =
        absl::CancelledError("the failover monitor is shutting down");
    if (!stopping_) opened = co_await SharedLog::Open(env_, metastore_, factory_, name);
    queue_->Leave(ticket);
    Status why = opened.status();
    if (opened.ok()) co_await Mind(*std::move(opened), watched_[name]);
    if (absl::IsNotFound(why) && !metastore::IsPurged(why)) why = co_await AwaitMade(name);
    if (metastore::IsPurged(why)) break;
    bool odd = absl::IsDataLoss(why) || absl::IsInvalidArgument(why);
    if (odd && options_.report) options_.report(name, "cannot check or recover the log", why);
    const Duration pause = odd ? options_.max_backoff : options_.find_every;
    if (!why.ok()) co_await Pause(pause);
  }
  watched_.erase(name);
}

Task<void> Monitor::Mind(std::unique_ptr<SharedLog> opened, std::shared_ptr<LogNews> news) {
  Watched watched{std::move(opened), std::move(news), Duration(0)};
  SharedLog* log = watched.log.get();
  async::TaskGroup keeping(env_.scheduler());
  async::TaskGroup telling(env_.scheduler());
  keeping.Spawn(repairer_.Mind(log, watched.news));
  telling.Spawn(TellChain(&watched));
  co_await LookOn(&watched);
  watched.news->Tell();
  co_await keeping.Join();
  co_await log->Close();
  co_await telling.Join();
}

// Of a log that was deleted only the register is left, and tells when another one is made.
Task<Status> Monitor::AwaitMade(std::string name) {
  StatusOr<metastore::Versioned> read = co_await metastore_.Read(name);
  if (absl::IsNotFound(read.status()) && !metastore::IsPurged(read.status()))
    read = metastore::Versioned();
  VLOG_CO_RETURN_IF_ERROR(read);
  if (!read->value.empty() && !IsDeleted(read->value)) co_return absl::OkStatus();
  absent_.insert(name);
  StatusOr<Version> changed = absl::DeadlineExceededError("the log does not exist yet");
  while (!stopping_ && absl::IsDeadlineExceeded(changed.status()))
    changed =
        co_await metastore_.AwaitChange(name, read->version, env_.scheduler().Now() + kAwaitNews);
  absent_.erase(name);
  co_return changed.status();
}

Task<void> Monitor::LookOn(Watched* watched) {
  const Backoff backoff{options_.min_backoff, options_.max_backoff};
  while (!stopping_ && !watched->log->deleted()) {
    uint64_t news = watched->news->count;
    Status looked = co_await LookAfter(watched);
    if (looked.ok()) {
      watched->failures = 0;
      // There was news while it looked, or others were asked and it has waited since then.
      if (watched->news->count != news || watched->doubt > Duration(0)) continue;
      Instant until = env_.scheduler().Now() + Calm(watched->log.get());
      Status changed = co_await watched->news->told.Wait(until);
      if (absl::IsCancelled(changed)) co_return;
      continue;
    }
    if (options_.report)
      options_.report(watched->log->name(), "cannot check or recover the log", looked);
    co_await Pause(Jittered(backoff.After(++watched->failures), env_.RandomId()));
    const Duration more = repairer_.Calm(backoff.longest) - backoff.longest;
    if (watched->failures <= kPromptRetries || more == Duration(0) || watched->news->count != news)
      continue;
    watched->news->dozing = true;
    (void)co_await watched->news->told.Wait(env_.scheduler().Now() + more);
  }
}

Task<void> Monitor::TellHealth() {
  while (!stopping_) {
    Status changed = co_await health_.AwaitChange(env_.scheduler().Now() + options_.look_every);
    if (absl::IsCancelled(changed)) co_return;
    if (!changed.ok()) continue;
    repairer_.NoteLivenessChange();
    ++changes_;
    if (!std::exchange(waking_, true)) tasks_.Spawn(WakeLogs());
  }
}

Task<void> Monitor::WakeLogs() {
  for (uint64_t told = 0; !stopping_ && std::exchange(told, changes_) != changes_;) {
    size_t count = 0;
    for (auto next = watched_.begin(); next != watched_.end();) {
      next->second->Tell();
      const std::string last = next->first;
      if (++count % kLogsPerWake == 0) co_await Pause(kWakePause);
      next = watched_.upper_bound(last);
    }
  }
  waking_ = false;
}

Task<void> Monitor::TellChain(Watched* watched) {
  SharedLog* log = watched->log.get();
  Status changed;
  while (!absl::IsCancelled(changed)) {
    if (options_.kept && log->known_chain()->keeping() != nullptr) options_.kept(log->name());
    changed = co_await log->AwaitChainChange(log->chain_version(), Instant::Max());
    watched->news->Tell();
  }
}

Duration Monitor::Calm(SharedLog* log) const {
  StatusOr<loglets::Needs> needs = NeedsOf(*log->known_chain());
  if (!needs.ok()) return repairer_.Calm(options_.look_every);
  auto amiss = [this](const loglets::NodeLife& life) {
    return liveness_(life) != Liveness::kAlive;
  };
  bool calm = std::none_of(needs->all_of.begin(), needs->all_of.end(), amiss) &&
              std::none_of(needs->some_of.begin(), needs->some_of.end(), amiss);
  if (!needs->owner.empty()) return (calm ? 2 : 1) * options_.look_every;
  return repairer_.Calm(calm ? options_.calm_look_every : options_.look_every);
}

StatusOr<loglets::Needs> Monitor::NeedsOf(const Chain& chain) const {
  if (chain.ended()) return loglets::Needs();
  StatusOr<loglets::LogletKind*> kind = factory_.Find(chain.last().made.kind);
  VLOG_RETURN_IF_ERROR(kind);
  return (*kind)->NeedsOf(chain.last().made.params);
}

Task<Status> Monitor::LookAfter(Watched* watched) {
  SharedLog* log = watched->log.get();
  if (absl::IsDataLoss(log->broken_chain())) co_return log->broken_chain();
  std::shared_ptr<const Chain> chain = log->known_chain();
  StatusOr<loglets::Needs> needs = NeedsOf(*chain);
  VLOG_CO_RETURN_IF_ERROR(needs);
  SegmentIndex broken = chain->last().index;
  Diagnosis diagnosis = Diagnose(*needs, liveness_);
  if (diagnosis.state == Liveness::kAlive) {
    watched->doubt = Duration(0);
    if (!needs->owner.empty()) co_return co_await WatchOwner(watched, chain->last(), *needs);
    co_return co_await ReplaceImpaired(watched, *std::move(needs));
  }
  diagnosis = co_await AwaitTurn(watched, *needs, diagnosis);
  if (diagnosis.state == Liveness::kAlive || stopping_) co_return absl::OkStatus();
  const uint64_t ticket = co_await Enter(watched, *needs);
  diagnosis = stopping_ || log->known_chain()->last().index != broken ? Diagnosis()
                                                                      : Diagnose(*needs, liveness_);
  const Diagnosis suspected = diagnosis;
  if (IsDoubtful(diagnosis.state)) diagnosis = co_await Confirm(watched, *needs, diagnosis);
  Status done;
  if (diagnosis.state != Liveness::kAlive) done = co_await FailOver(log, broken, diagnosis);
  queue_->Leave(ticket);
  if (diagnosis.state == Liveness::kAlive && IsDoubtful(suspected.state) &&
      log->known_chain()->last().index == broken) {
    const Duration pause =
        watched->doubt < kLongestDoubt ? watched->doubt : repairer_.Troubled(kLongestDoubt);
    (void)co_await Linger(watched, *needs, suspected, env_.scheduler().Now() + pause);
  }
  co_return done;
}

Task<uint64_t> Monitor::Enter(Watched* watched, loglets::Needs needs) {
  using loglets::LogBudget;
  const bool first = watched->failures <= kPromptRetries && watched->doubt < kLongestDoubt &&
                     TurnOf(options_.self, needs, liveness_) == Duration(0);
  return queue_->Enter(watched->log->name(),
                       first ? uint64_t{LogBudget::kFailover}
                             : LogBudget::kSecond + env_.RandomBelow(LogBudget::kShuffled));
}

Task<Status> Monitor::ReplaceImpaired(Watched* watched, loglets::Needs needs) {
  SharedLog* log = watched->log.get();
  if (DiagnoseImpaired(needs, health_).state == Liveness::kAlive) co_return absl::OkStatus();
  std::shared_ptr<const Chain> chain = log->known_chain();
  Duration damping =
      std::chrono::milliseconds(MillisToWait(*chain, Liveness::kSuspected, env_.WallNow()));
  co_await Pause(damping + TurnOf(options_.self, needs, liveness_, factory_.round_trip()));
  const uint64_t ticket = co_await Enter(watched, needs);
  Diagnosis diagnosis = DiagnoseImpaired(needs, health_);
  Status done;
  if (diagnosis.state != Liveness::kAlive)
    done = co_await FailOver(log, chain->last().index, std::move(diagnosis));
  queue_->Leave(ticket);
  co_return done;
}

Task<Status> Monitor::WatchOwner(Watched* watched, Segment segment, loglets::Needs needs) {
  SharedLog* log = watched->log.get();
  if (std::ranges::count(needs.some_of, options_.self, &loglets::NodeLife::node) == 0) {
    co_return absl::OkStatus();
  }
  Instant now = env_.scheduler().Now();
  if (!watched->owned || watched->owned->first != segment.index) {
    watched->owned.emplace(segment.index, now);
  }
  RoundTrip trip = factory_.round_trip();
  Duration bound = trip.Handover(kOwnerSilence) + TurnOf(options_.self, needs, liveness_, trip);
  if (now - watched->owned->second < bound) co_return absl::OkStatus();
  LogletId id{log->name(), segment.index, segment.made.id};
  loglets::LogletKind* kind = *factory_.Find(segment.made.kind);
  Duration silence = co_await kind->OwnerSilence(std::move(id), segment.made.params);
  if (silence < bound || stopping_) co_return absl::OkStatus();
  Diagnosis diagnosis{Liveness::kSuspected, "the owner " + Printable(needs.owner) + " is silent"};
  const uint64_t ticket = co_await Enter(watched, needs);
  Status done = co_await FailOver(log, segment.index, std::move(diagnosis));
  queue_->Leave(ticket);
  co_return done;
}

Task<Diagnosis> Monitor::Linger(Watched* watched, loglets::Needs needs, Diagnosis diagnosis,
                                Instant until) {
  SharedLog* log = watched->log.get();
  SegmentIndex broken = log->known_chain()->last().index;
  Liveness before = diagnosis.state;
  while (!stopping_ && diagnosis.state == before && env_.scheduler().Now() < until) {
    Instant look = std::min(until, env_.scheduler().Now() + repairer_.Calm(options_.look_every));
    Status changed = co_await watched->news->told.Wait(look);
    if (absl::IsCancelled(changed)) stopping_ = true;
    // Meanwhile somebody else may have helped, or the node was heard again, or is proven dead.
    diagnosis = Diagnose(needs, liveness_);
    if (log->known_chain()->last().index != broken) diagnosis = Diagnosis();
  }
  co_return diagnosis;
}

Task<Diagnosis> Monitor::AwaitTurn(Watched* watched, loglets::Needs needs, Diagnosis diagnosis) {
  SharedLog* log = watched->log.get();
  Instant began = env_.scheduler().Now();
  for (;;) {
    Liveness before = diagnosis.state;
    int64_t wait = MillisToWait(*log->known_chain(), before, env_.WallNow());
    Duration turn = TurnOf(options_.self, needs, liveness_, factory_.round_trip());
    Instant until = began + std::max(turn, Duration(std::chrono::milliseconds(wait)));
    diagnosis = co_await Linger(watched, needs, diagnosis, until);
    bool same = diagnosis.state == before || diagnosis.state == Liveness::kAlive;
    if (same || stopping_) co_return diagnosis;
  }
}

Task<Diagnosis> Monitor::Confirm(Watched* watched, loglets::Needs needs, Diagnosis diagnosis) {
  SharedLog* log = watched->log.get();
  SegmentIndex broken = log->known_chain()->last().index;
  std::vector<NodeId> witnesses = WitnessesOf(options_.self, needs, liveness_);
  std::vector<loglets::NodeLife> suspects = SuspectsOf(needs, liveness_);
  std::vector<Testimony> testimonies =
      co_await health_.Ask(std::move(witnesses), std::move(suspects));
  if (stopping_ || log->known_chain()->last().index != broken) co_return Diagnosis();
  Diagnosis confirmed = DiagnoseConfirmed(options_.self, needs, liveness_, testimonies);
  if (confirmed.state != Liveness::kAlive) {
    watched->doubt = Duration(0);
    co_return confirmed;
  }
  if (watched->doubt == kToldDoubt && options_.report) {
    options_.report(
        log->name(),
        "failover postponed: " + diagnosis.reason + ", but no majority of nodes confirms it",
        absl::OkStatus());
  }
  watched->doubt = Backoff{kShortestDoubt, kLongestDoubt}.Following(watched->doubt);
  co_return Diagnosis();
}

Task<Status> Monitor::FailOver(SharedLog* log, SegmentIndex broken, Diagnosis diagnosis) {
  std::shared_ptr<const Chain> chain = log->known_chain();
  if (stopping_ || chain->last().index != broken) co_return absl::OkStatus();
  ReconfigureRequest request;
  request.reason = "fail-over: " + diagnosis.reason;
  request.fail_overs = NextFailOver(*chain, env_.WallNow());
  std::string what = request.reason;
  bool proven = diagnosis.state == Liveness::kDead;
  StatusOr<bool> done = co_await log->FailOver(broken, std::move(request), proven);
  VLOG_CO_RETURN_IF_ERROR(done);
  if (!*done) co_return absl::OkStatus();  // somebody else did
  ++fail_overs_;
  if (options_.report) options_.report(log->name(), what, absl::OkStatus());
  co_return absl::OkStatus();
}

}  // namespace vlog::virtuallog
