#include "virtuallog/log_table.h"

#include <algorithm>
#include <utility>

namespace vlog::virtuallog {
namespace {

// Users let go on other threads and tell no one, so a sweep looks again at growing intervals.
constexpr Duration kFirstSweepPause = std::chrono::milliseconds(50);
constexpr Duration kLongestSweepPause = std::chrono::minutes(1);
// Another process may have deleted a log that is unused here. Each new log therefore pays for a
// look at the chains of this many unused ones, which keeps the table from growing with deleted
// logs.
constexpr size_t kChecksForNewLog = 2;
constexpr Duration kCheckUnusedAfter = std::chrono::seconds(10);

}  // namespace

LogTable::LogTable(env::Env& env) : env_(env), wake_(env.scheduler()), sweeping_(env.scheduler()) {}

HeldLog LogTable::Find(const std::string& name) {
  const auto found = open_.find(name);
  return found == open_.end() || found->second.log->deleted() ? nullptr : found->second.use;
}

Task<HeldLog> LogTable::Add(std::unique_ptr<SharedLog> log) {
  if (HeldLog first = Find(log->name())) {
    co_await log->Close();
    co_return first;
  }
  if (const auto old = open_.find(log->name()); old != open_.end()) Retire(old);
  const bool has_unpinned = open_.size() + kept_.size() > pinned_.size() || !deleted_.empty();
  const HeldLog use(log.get(), [](const SharedLog*) {});
  open_.emplace(use->name(), Entry{std::move(log), use, env_.scheduler().Now()});
  if (has_unpinned) {
    checks_due_ = std::min(checks_due_ + kChecksForNewLog, open_.size());
    SweepSoon();
  }
  co_return use;
}

Task<StatusOr<SharedLog*>> LogTable::Pin(Task<StatusOr<HeldLog>> opening) {
  const StatusOr<HeldLog> log = co_await std::move(opening);
  VLOG_CO_RETURN_IF_ERROR(log);
  pinned_.insert(log->get());
  co_return log->get();
}

Task<void> LogTable::NoteDeletion(std::string name) {
  const auto found = open_.find(name);
  if (found == open_.end()) {
    if (after_free) after_free(name);
    co_return;
  }
  const HeldLog log = found->second.use;
  (void)co_await log->ReadChain();
  if (log->deleted() && !pinned_.contains(log.get())) SweepSoon();
}

void LogTable::ForEach(const std::function<void(SharedLog&)>& visit) {
  for (auto& [name, entry] : open_) visit(*entry.log);
}

LogTable::Entries::iterator LogTable::Retire(Entries::iterator entry) {
  if (pinned_.contains(entry->second.log.get())) {
    kept_.push_back(std::move(entry->second.log));
  } else {
    deleted_.push_back(std::move(entry->second));
  }
  return open_.erase(entry);
}

void LogTable::SweepSoon() {
  if (stopped_) return;
  if (std::exchange(pause_, kFirstSweepPause) > kFirstSweepPause) wake_.NotifyAll();
  if (sweeping_.active() == 0) sweeping_.Spawn(Sweep());
}

Task<void> LogTable::Sweep() {
  do {
    const Status woken = co_await wake_.Wait(env_.scheduler().Now() + pause_);
    if (stopped_ || absl::IsCancelled(woken)) co_return;
    if (woken.ok()) continue;
    pause_ = std::min(2 * pause_, kLongestSweepPause);
    co_await CheckUnused();
    co_await FreeUnused();
  } while (!stopped_ && (!deleted_.empty() || pause_ == kFirstSweepPause));
}

Task<void> LogTable::CheckUnused() {
  size_t due = std::exchange(checks_due_, 0);
  for (; due > 0 && !open_.empty() && !stopped_; --due) {
    auto next = open_.upper_bound(checked_last_);
    if (next == open_.end()) next = open_.begin();
    checked_last_ = next->first;
    Entry& entry = next->second;
    const Instant now = env_.scheduler().Now();
    if (entry.use.use_count() > 1 || pinned_.contains(entry.log.get()) ||
        now < entry.checked_at + kCheckUnusedAfter)
      continue;
    entry.checked_at = now;
    const HeldLog log = entry.use;
    const auto chain = co_await log->ReadChain();
    if (env::IsTransient(chain.status())) break;
  }
}

Task<void> LogTable::FreeUnused() {
  if (stopped_) co_return;
  for (auto each = open_.begin(); each != open_.end();)
    each = each->second.log->deleted() ? Retire(each) : std::next(each);
  for (auto each = deleted_.begin(); each != deleted_.end() && !stopped_;) {
    const bool pinned = pinned_.contains(each->log.get());
    if (!pinned && each->use.use_count() > 1) {
      ++each;
      continue;
    }
    std::unique_ptr<SharedLog> log = std::move(each->log);
    if (pinned) {
      kept_.push_back(std::move(log));
    } else {
      // Unlike use_count(), this orders the last accesses of other threads before the rest.
      each->use.reset();
      if (before_free) co_await before_free(log.get());
      co_await log->Close();
      if (after_free && !open_.contains(log->name())) after_free(log->name());
    }
    each = deleted_.erase(each);
  }
}

void LogTable::StopFreeing() {
  stopped_ = true;
  wake_.NotifyAll();
}

Task<void> LogTable::Close() {
  StopFreeing();
  // Other calls may change the table meanwhile, but it frees nothing any more.
  std::vector<SharedLog*> logs;
  ForEach([&logs](SharedLog& log) { logs.push_back(&log); });
  for (SharedLog* log : logs) co_await log->Close();
  logs.clear();
  if (sweeping_.active() > 0) co_await sweeping_.Join();
  for (const Entry& entry : deleted_) logs.push_back(entry.log.get());
  for (const std::unique_ptr<SharedLog>& log : kept_) logs.push_back(log.get());
  for (SharedLog* log : logs) co_await log->Close();
}

Task<StatusOr<HeldLog>> HoldOrCreate(LogStore* store, std::string name, SharedGate gate) {
  Condition creation{.gate = std::move(gate)};
  co_return co_await store->HoldLog(std::move(name), &creation);
}

}  // namespace vlog::virtuallog
