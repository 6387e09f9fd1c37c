#include "vlog/serve/handles.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

constexpr Duration kVerdictTime = std::chrono::seconds(5);
constexpr Duration kHandleIdle = std::chrono::seconds(30);
constexpr size_t kManyHandles = 1024;

Task<void> CloseHandle(std::shared_ptr<Handle> handle) {
  co_await handle->reads.Close();
  co_await handle->appender->Close();
  co_await handle->log->Close();
}

}  // namespace

Handle::Handle(std::unique_ptr<virtuallog::SharedLog> opened, uint64_t incarnation,
               ReadBudget& budget)
    : log(std::move(opened)),
      prefix(absl::StrCat(absl::Hex(incarnation), "-", log->known_chain()->born().value(), "-")),
      appender(log->NewAppender()),
      reads(*log, budget),
      checked(log->env().scheduler()) {}

Task<Status> Handle::CheckPlain(bool fresh) {
  async::Scheduler& scheduler = log->env().scheduler();
  if (!fresh && checking)
    (void)co_await checked.Wait();
  else if (fresh || scheduler.Now() >= verdict_until) {
    checking = true;
    const StatusOr<virtuallog::StateHold> hold = co_await log->FindStateHold();
    checking = false;
    checked.NotifyAll();
    verdict = WithoutEffect(hold.status());
    if (hold.ok() && hold->owner != virtuallog::StateHold::Owner::kNone) {
      verdict = Refusal(403, "the log '" + log->name() +
                                 "' belongs to a state machine, workflow, consumer or lease, so "
                                 "the gateway only reads it");
    }
    const bool lasts = hold.ok() && (!verdict->ok() || hold->from > Lsn());
    verdict_until = lasts ? scheduler.Now() + kVerdictTime : Instant();
  }
  co_return verdict.value_or(absl::CancelledError("the gateway is stopping"));
}

Handles::Handles(Backend backend)
    : backend_(std::move(backend)),
      scheduler_(backend_.store->env().scheduler()),
      budget_(scheduler_),
      closing_(scheduler_) {}

Task<StatusOr<std::shared_ptr<Handle>>> Handles::Open(std::string name, bool create) {
  // An opening that began before this call may have missed the log's creation.
  for (bool recent = false;; recent = true) {
    for (auto [each, end] = open_.equal_range(name); each != end; ++each) {
      if (each->second->log->deleted()) continue;
      each->second->used_at = scheduler_.Now();
      co_return each->second;
    }
    if (!opening_.contains(name)) break;
    const std::shared_ptr<Opening> other = opening_.at(name);
    Status waited = co_await other->done.Wait();
    if (!absl::IsNotFound(other->result) || (recent && !create)) waited.Update(other->result);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  const auto own = opening_[name] = std::make_shared<Opening>(scheduler_);
  StatusOr<std::unique_ptr<virtuallog::SharedLog>> log = co_await backend_.open(name, create);
  opening_.erase(name);
  own->result = log.status();
  own->done.NotifyAll();
  VLOG_CO_RETURN_IF_ERROR(log);
  if (open_.size() >= kManyHandles) CloseUnusedSince(Instant::Max());
  auto handle = std::make_shared<Handle>(*std::move(log), backend_.incarnation, budget_);
  handle->used_at = scheduler_.Now();
  co_return open_.emplace(name, std::move(handle))->second;
}

void Handles::CloseIdle() { CloseUnusedSince(scheduler_.Now() - kHandleIdle); }

void Handles::CloseUnusedSince(Instant then) {
  std::erase_if(open_, [&](const auto& each) {
    const std::shared_ptr<Handle>& handle = each.second;
    if (handle.use_count() > 1 || (handle->used_at >= then && !handle->log->deleted()))
      return false;
    closing_.Spawn(CloseHandle(handle));
    return true;
  });
}

void Handles::StopReads() {
  for (const auto& [name, handle] : open_) handle->reads.Stop();
}

Task<void> Handles::Close() {
  for (const auto& [name, handle] : std::exchange(open_, {})) closing_.Spawn(CloseHandle(handle));
  return closing_.Join();
}

}  // namespace vlog::cli::serve
