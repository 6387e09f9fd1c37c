#include "virtuallog/monitor.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/user_text.h"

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
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {}

Task<void> Monitor::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  for (auto& [log, news] : watched_) news->Tell();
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
    bool all = false;
    StatusOr<std::vector<std::string>> logs = co_await metastore_.List();
    if (logs.ok() && !stopping_) {
      for (const std::string& log : *logs) {
        auto [entry, added] = watched_.emplace(log, nullptr);
        if (!added) continue;
        entry->second = std::make_shared<LogNews>(env_.scheduler());
        tasks_.Spawn(Watch(log));
      }
      // The Watch() of some may have ended already.
      all = std::all_of(logs->begin(), logs->end(),
                        [this](const std::string& log) { return watched_.contains(log); });
    }
    bool told = all && co_await AwaitNames(&seen);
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

void Monitor::Forget(const std::string& log) {
  watched_.erase(log);
  metastore_.EndWaits(metastore_.names_log());
}

Task<void> Monitor::Watch(std::string name) {
  StatusOr<std::unique_ptr<SharedLog>> opened =
      co_await SharedLog::Open(env_, metastore_, factory_, name, OpenOptions());
  if (!opened.ok()) {
    if (absl::IsNotFound(opened.status())) co_await AwaitMade(name);
    bool odd = absl::IsDataLoss(opened.status()) || absl::IsInvalidArgument(opened.status());
    if (odd && options_.report) options_.report(name, "cannot help", opened.status());
    if (odd) co_await Pause(options_.max_backoff);
    Forget(name);  // it is found again
    co_return;
  }
  Watched watched{*std::move(opened), watched_[name], Duration(0)};
  SharedLog* log = watched.log.get();
  async::TaskGroup keeping(env_.scheduler());
  async::TaskGroup telling(env_.scheduler());
  keeping.Spawn(repairer_.Mind(log, watched.news));
  telling.Spawn(TellChain(&watched));
  co_await LookOn(&watched);
  // A new log may have its name already, and is to be found soon.
  if (log->deleted()) Forget(name);
  watched.news->Tell();
  co_await keeping.Join();
  co_await log->Close();
  co_await telling.Join();
}

// Of a log that was deleted only the register is left, and tells when another one is made.
Task<void> Monitor::AwaitMade(std::string name) {
  StatusOr<metastore::Versioned> read = co_await metastore_.Read(name);
  if (!read.ok() || stopping_) co_return;
  StatusOr<Chain> chain = Chain::Decode(read->value);
  bool absent = read->value.empty() || (chain.ok() && chain->deleted());
  if (!absent) co_return;  // it was made just now
  absent_.insert(name);
  Instant until = env_.scheduler().Now() + kAwaitNews;
  (void)co_await metastore_.AwaitChange(name, read->version, until);
  absent_.erase(name);
}

Task<void> Monitor::LookOn(Watched* watched) {
  Duration backoff = options_.min_backoff;
  while (!stopping_ && !watched->log->deleted()) {
    uint64_t news = watched->news->count;
    Status looked = co_await LookAfter(watched);
    if (looked.ok()) {
      backoff = options_.min_backoff;
      // There was news while it looked, or others were asked and it has waited since then.
      if (watched->news->count != news || watched->doubt > Duration(0)) continue;
      Instant until = env_.scheduler().Now() + Calm(watched->log.get());
      Status changed = co_await watched->news->told.Wait(until);
      if (absl::IsCancelled(changed)) co_return;
      continue;
    }
    if (options_.report) options_.report(watched->log->name(), "cannot help", looked);
    co_await Pause(Jittered(backoff, env_.RandomId()));
    backoff = Backoff{options_.min_backoff, options_.max_backoff}.Following(backoff);
  }
}

Task<void> Monitor::TellHealth() {
  while (!stopping_) {
    Status changed = co_await health_.AwaitChange(env_.scheduler().Now() + options_.look_every);
    if (absl::IsCancelled(changed)) co_return;
    if (!changed.ok()) continue;
    repairer_.NoteLivenessChange();
    for (auto& [log, news] : watched_) news->Tell();
  }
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
  if (!needs.ok()) return options_.look_every;
  auto amiss = [this](const loglets::NodeLife& life) {
    return liveness_(life) != Liveness::kAlive;
  };
  bool calm = std::none_of(needs->all_of.begin(), needs->all_of.end(), amiss) &&
              std::none_of(needs->some_of.begin(), needs->some_of.end(), amiss);
  if (calm && !needs->owner.empty()) return 2 * options_.look_every;
  return calm ? options_.calm_look_every : options_.look_every;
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
    co_return co_await ReplaceImpaired(log, *std::move(needs));
  }
  diagnosis = co_await AwaitTurn(log, *needs, diagnosis);
  if (IsDoubtful(diagnosis.state)) diagnosis = co_await Confirm(watched, *needs, diagnosis);
  if (diagnosis.state == Liveness::kAlive || stopping_) co_return absl::OkStatus();
  co_return co_await FailOver(log, broken, diagnosis);
}

Task<Status> Monitor::ReplaceImpaired(SharedLog* log, loglets::Needs needs) {
  if (DiagnoseImpaired(needs, health_).state == Liveness::kAlive) co_return absl::OkStatus();
  std::shared_ptr<const Chain> chain = log->known_chain();
  Duration damping =
      std::chrono::milliseconds(MillisToWait(*chain, Liveness::kSuspected, env_.WallNow()));
  co_await Pause(damping + TurnOf(options_.self, needs, liveness_, factory_.round_trip()));
  Diagnosis diagnosis = DiagnoseImpaired(needs, health_);
  if (diagnosis.state == Liveness::kAlive || stopping_) co_return absl::OkStatus();
  co_return co_await FailOver(log, chain->last().index, std::move(diagnosis));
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
  co_return co_await FailOver(log, segment.index, std::move(diagnosis));
}

Task<Diagnosis> Monitor::Linger(SharedLog* log, loglets::Needs needs, Diagnosis diagnosis,
                                Instant until) {
  SegmentIndex broken = log->known_chain()->last().index;
  Liveness before = diagnosis.state;
  while (!stopping_ && diagnosis.state == before && env_.scheduler().Now() < until) {
    Instant look = std::min(until, env_.scheduler().Now() + options_.look_every);
    Status changed = co_await health_.AwaitChange(look);
    if (absl::IsCancelled(changed)) stopping_ = true;
    // Meanwhile somebody else may have helped, or the node was heard again, or is proven dead.
    diagnosis = Diagnose(needs, liveness_);
    if (log->known_chain()->last().index != broken) diagnosis = Diagnosis();
  }
  co_return diagnosis;
}

Task<Diagnosis> Monitor::AwaitTurn(SharedLog* log, loglets::Needs needs, Diagnosis diagnosis) {
  Instant began = env_.scheduler().Now();
  for (;;) {
    Liveness before = diagnosis.state;
    int64_t wait = MillisToWait(*log->known_chain(), before, env_.WallNow());
    Duration turn = TurnOf(options_.self, needs, liveness_, factory_.round_trip());
    Instant until = began + std::max(turn, Duration(std::chrono::milliseconds(wait)));
    diagnosis = co_await Linger(log, needs, diagnosis, until);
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
    options_.report(log->name(), "waits: " + diagnosis.reason + ", for a minority only",
                    absl::OkStatus());
  }
  watched->doubt = Backoff{kShortestDoubt, kLongestDoubt}.Following(watched->doubt);
  Instant until = env_.scheduler().Now() + watched->doubt;
  diagnosis = co_await Linger(log, needs, diagnosis, until);
  if (diagnosis.state == Liveness::kDead) co_return diagnosis;
  co_return Diagnosis();
}

Task<Status> Monitor::FailOver(SharedLog* log, SegmentIndex broken, Diagnosis diagnosis) {
  std::shared_ptr<const Chain> chain = log->known_chain();
  if (chain->last().index != broken) co_return absl::OkStatus();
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
