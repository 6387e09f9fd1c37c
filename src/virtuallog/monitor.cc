#include "virtuallog/monitor.h"

#include <algorithm>

#include "async/timer.h"
#include "virtuallog/log_names.h"

namespace vlog::virtuallog {
namespace {

// For news that the metastore tells by itself.
constexpr Duration kAwaitNews = std::chrono::minutes(1);

// Logs are woken in portions, so that the node keeps answering its peers.
constexpr size_t kLogsPerWake = 100;
constexpr Duration kWakePause = std::chrono::milliseconds(5);
constexpr Duration kListPerLog = std::chrono::microseconds(100);

// The nodes that have lost a role which `self` has in the next segment.
std::vector<NodeId> Relieved(NodeId self, const loglets::Needs& before,
                             const loglets::Needs& after) {
  std::vector<NodeId> nodes;
  for (const auto role : {&loglets::Needs::all_of, &loglets::Needs::some_of}) {
    auto has = [&](NodeId node) {
      return std::ranges::count(after.*role, node, &loglets::NodeLife::node) > 0;
    };
    // A node can lead more stripes than before, but hold no second replica.
    if (role == &loglets::Needs::some_of &&
        std::ranges::count(before.*role, self, &loglets::NodeLife::node) > 0)
      continue;
    for (const loglets::NodeLife& life : before.*role) {
      if (has(self) && !has(life.node)) nodes.push_back(life.node);
    }
  }
  return nodes;
}

RepairerOptions RepairOptions(const MonitorOptions& monitor) {
  RepairerOptions options;
  options.replace_after = monitor.replace_after;
  options.self = monitor.self;
  options.look_every = monitor.rehome_look_every;
  options.rehome_after = monitor.rehome_after;
  options.spares = monitor.spares;
  options.report = monitor.report;
  options.zones = monitor.zones;
  options.unreached_by = monitor.unreached_by;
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
      catch_up_(env, factory, options_.self, liveness_),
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
  catch_up_.Stop();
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
    // Without a metastore, the node must become ready so that the others can be started.
    logs.ok() ? catch_up_.Begin(*logs) : catch_up_.Begin({});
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
    catch_up_.Skip(name);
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
  keeping.Spawn(catch_up_.Follow(log));
  telling.Spawn(TellChain(&watched));
  co_await LookOn(&watched);
  watched.news->Tell();
  co_await keeping.Join();
  co_await log->Close();
  co_await telling.Join();
  watched.news->chain_share = 0;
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

Task<void> Monitor::TellHealth() {
  while (!stopping_) {
    const Instant tick =
        async::TickAfter(env_.scheduler().Now(), options_.self, options_.look_every);
    Status changed = co_await health_.AwaitChange(tick);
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
  loglets::Needs before;  // of the last segment that a node has led
  SegmentIndex seen = log->known_chain()->last().index;
  while (!absl::IsCancelled(changed)) {
    const ChainRoom room = log->chain_room();
    watched->news->chain_share =
        log->deleted() ? 0 : static_cast<double>(room.bytes) / static_cast<double>(room.limit);
    if (options_.kept && log->known_chain()->keeping() != nullptr) options_.kept(log->name());
    if (StatusOr<loglets::Needs> now = NeedsOf(*log->known_chain());
        now.ok() && now->owner.empty()) {
      for (NodeId node : Relieved(options_.self, before, *now)) health_.TookOver(node);
      const Segment& last = log->known_chain()->last();
      const bool is_new = std::exchange(seen, last.index) != last.index;
      if (is_new && options_.leads && now->leader() == options_.self &&
          (last.made.fail_overs > 0 || before.leader() != options_.self))
        options_.leads(log->name(), ElectsItsLeader(before) ? NodeId() : before.leader(),
                       last.made);
      before = *std::move(now);
    }
    changed = co_await log->AwaitChainChange(log->chain_version(), Instant::Max());
    watched->news->Tell();
  }
}

double Monitor::FullestChain() const {
  double fullest = 0;
  for (const auto& [log, news] : watched_) fullest = std::max(fullest, news->chain_share);
  return fullest;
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
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(chain.last().made);
  VLOG_RETURN_IF_ERROR(kind);
  return (*kind)->NeedsOf(chain.last().made.params);
}

}  // namespace vlog::virtuallog
