#include "server/segment_sweep.h"

#include <algorithm>
#include <utility>

namespace vlog::server {
namespace {

// Between two sweeps; about, so that nodes do not ask together.
constexpr Duration kSweepPause = std::chrono::seconds(1);
// A register is read again after this although nothing seems to have changed; later where there are
// many logs.
constexpr Duration kReadEvery = std::chrono::minutes(1);
constexpr size_t kManyLogs = 1000;
// To look through all logs takes one part of so many of the loop's time.
constexpr int kShare = 100;

// Whether nobody can have proposed this loglet for the log that it names: indexes grow by one. What
// the chain passes over is dropped with its range.
bool IsStranger(const LogletId& id, const std::optional<virtuallog::Chain>& chain) {
  return !chain || id.segment.value() > chain->last().index.value() + 1;
}

}  // namespace

SegmentSweep::SegmentSweep(env::Env& env, metastore::Metastore& metastore,
                           std::vector<loglets::KindHost*> hosts, SurplusReplicas& surplus,
                           Options options, Logger log)
    : env_(env),
      metastore_(metastore),
      hosts_(std::move(hosts)),
      surplus_(surplus),
      options_(std::move(options)),
      log_(std::move(log)),
      read_every_(kReadEvery),
      judged_streams_(options_.streams()),
      registers_at_(env.scheduler().Now()),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {}

void SegmentSweep::Start() {
  for (auto& [log, hosted] : FindHosted()) {
    for (Hosted& each : hosted) inherited_.insert(std::move(each.loglet.id));
  }
  tasks_.Spawn(Run());
}

Task<void> SegmentSweep::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  co_await tasks_.Join();
}

Task<void> SegmentSweep::Run() {
  Duration pause(0);
  while (!stopping_) {
    Duration jitter(
        static_cast<int64_t>(env_.RandomBelow(static_cast<uint64_t>(kSweepPause.count()))));
    Instant until = env_.scheduler().Now() + std::max(kSweepPause, pause) + jitter;
    Status waited = co_await stop_.Wait(until);
    if (!absl::IsDeadlineExceeded(waited)) break;
    Instant began = env_.scheduler().Now();
    size_t streams = options_.streams();
    HostedLogs logs = FindHosted();
    Prune(logs);
    pause = std::min(kShare * (env_.scheduler().Now() - began), kReadEvery);
    read_every_ = kReadEvery * (1 + static_cast<int64_t>(logs.size() / kManyLogs));
    if (surplus_.has_work()) tasks_.Spawn(surplus_.DeleteSome(logs, &stopping_));
    for (auto& [log, hosted] : logs) {
      if (stopping_) break;
      if (!IsDue(log)) continue;
      // Whatever failed is tried again by the next sweep.
      Status swept = co_await Sweep(log, std::move(hosted));
      bool odd = !swept.ok() && !absl::IsUnavailable(swept) && !absl::IsCancelled(swept);
      if (odd) log_.Warning("cannot delete old segments", {{"log", log}, {"reason", swept}});
    }
    newcomers_ = static_cast<size_t>(
        std::count_if(strangers_.begin(), strangers_.end(),
                      [this](const auto& entry) { return !inherited_.contains(entry.first); }));
    judged_streams_ = streams;
    co_await ForgetRegisters();
  }
}

bool SegmentSweep::Takes(const LogletId& id) const {
  // Whose those are that came since the last sweep is not known.
  size_t streams = options_.streams();
  size_t fresh = streams - std::min(streams, judged_streams_);
  if (newcomers_ + fresh < options_.bounds.most_strangers) return true;
  auto swept = swept_.find(id.log);
  bool exists = swept != swept_.end() && swept->second.version != Version();
  return exists || options_.known_version(id.log) != Version();
}

HostedLogs SegmentSweep::FindHosted() const {
  HostedLogs logs;
  for (loglets::KindHost* host : hosts_) {
    for (loglets::HostedLoglet& hosted : host->Loglets()) {
      std::vector<Hosted>& of_log = logs[hosted.id.log];
      of_log.push_back({host, std::move(hosted)});
    }
  }
  return logs;
}

void SegmentSweep::Prune(const HostedLogs& logs) {
  auto gone = [&logs](const LogletId& id) {
    auto hosted = logs.find(id.log);
    auto same = [&id](const Hosted& each) { return each.loglet.id == id; };
    return hosted == logs.end() || std::none_of(hosted->second.begin(), hosted->second.end(), same);
  };
  std::erase_if(swept_, [&](const auto& entry) { return !logs.contains(entry.first); });
  std::erase_if(strangers_, [&](const auto& entry) { return gone(entry.first); });
  std::erase_if(inherited_, gone);
  std::erase_if(leaving_, [this](const LogletId& id) { return !strangers_.contains(id); });
}

bool SegmentSweep::IsDue(const std::string& log) const {
  auto found = swept_.find(log);
  if (found == swept_.end()) return true;
  const Swept& swept = found->second;
  Instant now = env_.scheduler().Now();
  Version known = options_.known_version(log);
  bool told = known != Version();
  if (told && known > swept.version) return true;
  // A log that is being created is there soon; others may never be.
  if (swept.missing_since) {
    return now - swept.at > std::min(read_every_, (now - *swept.missing_since) / 4);
  }
  return !told || now - swept.at > read_every_;
}

Task<Status> SegmentSweep::Sweep(std::string log, std::vector<Hosted> hosted) {
  StatusOr<metastore::Versioned> read = co_await metastore_.Read(log);
  // A loglet may be prepared before its log is there.
  bool missing = absl::IsNotFound(read.status()) || (read.ok() && read->value.empty());
  if (!missing && !read.ok()) co_return read.status();
  Instant now = env_.scheduler().Now();
  Swept& swept = swept_[log];
  swept.at = now;
  std::optional<virtuallog::Chain> chain;
  if (missing) {
    if (!swept.missing_since) swept.missing_since = now;
    co_return co_await ForgetStrangers(std::move(hosted), std::move(chain));
  }
  swept.missing_since.reset();
  bool newer = read->version > swept.version;
  if (!newer && now - swept.judged_at < kReadEvery) co_return absl::OkStatus();
  StatusOr<virtuallog::Chain> decoded = virtuallog::Chain::Decode(read->value);
  VLOG_CO_RETURN_IF_ERROR(decoded);
  swept.judged_at = now;
  chain = *std::move(decoded);
  surplus_.Note(hosted, *chain);
  Status done = co_await ForgetStrangers(std::move(hosted), chain);
  if (done.ok() && newer) done = co_await CarryOut(log, *std::move(chain));
  VLOG_CO_RETURN_IF_ERROR(done);
  swept.version = std::max(swept.version, read->version);
  co_return absl::OkStatus();
}

Task<Status> SegmentSweep::CarryOut(std::string log, virtuallog::Chain chain) {
  auto dead = virtuallog::DeadRanges(chain);
  for (const auto& [from, to] : dead) {
    for (loglets::KindHost* host : hosts_) {
      Status dropped = co_await host->Drop(log, from, to);
      VLOG_CO_RETURN_IF_ERROR(dropped);
    }
  }
  for (const virtuallog::Segment& segment : chain.segments()) {
    if (segment.index == chain.last().index) break;
    LogletId id{log, segment.index, segment.made.id};
    for (loglets::KindHost* host : hosts_) {
      host->OnSealed(segment.made.kind, id, segment.made.params);
    }
  }
  co_return absl::OkStatus();
}

Task<Status> SegmentSweep::ForgetStrangers(std::vector<Hosted> hosted,
                                           std::optional<virtuallog::Chain> chain) {
  Instant now = env_.scheduler().Now();
  for (const Hosted& each : hosted) {
    if (!IsStranger(each.loglet.id, chain)) {
      strangers_.erase(each.loglet.id);
      leaving_.erase(each.loglet.id);
      inherited_.erase(each.loglet.id);
      continue;
    }
    Instant since = strangers_.try_emplace(each.loglet.id, now).first->second;
    bool many = strangers_.size() - leaving_.size() > options_.bounds.strangers;
    bool goes =
        leaving_.contains(each.loglet.id) || (many && now - since >= options_.bounds.forget_after);
    if (!goes || stopping_) continue;
    // It may take several calls until it is gone, and no other one goes in its place.
    leaving_.insert(each.loglet.id);
    Status forgotten = co_await each.host->Forget(each.loglet.id);
    VLOG_CO_RETURN_IF_ERROR(forgotten);
  }
  co_return absl::OkStatus();
}

Task<void> SegmentSweep::ForgetRegisters() {
  Instant now = env_.scheduler().Now();
  if (stopping_ || !options_.forget_registers || now - registers_at_ < kReadEvery) co_return;
  registers_at_ = now;
  Options::ListLogs list = [this] { return metastore_.List(); };
  // What failed is tried again in a minute.
  Status forgotten = co_await options_.forget_registers(std::move(list));
  (void)forgotten;
}

}  // namespace vlog::server
