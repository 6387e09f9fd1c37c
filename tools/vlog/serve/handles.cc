#include "vlog/serve/handles.h"
#include "base/crc32c.h"
#include "base/state_record.h"
#include "smr/record.h"
#include "virtuallog/log_table.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

constexpr Duration kVerdictTime = std::chrono::seconds(5);
constexpr Duration kVerdictWait = std::chrono::seconds(1);
constexpr Duration kHandleIdle = std::chrono::seconds(30);
constexpr size_t kManyHandles = 1024;

}  // namespace

bool IsStateRecord(std::string_view record) {
  return record.starts_with(kStateMagic) || smr::DecodeRecord(record);
}

Handle::Handle(std::unique_ptr<virtuallog::SharedLog> opened, const Backend& backend,
               ReadBudget& budget)
    : log(std::move(opened)),
      appender(log->NewAppender()),
      reads(*log, budget),
      backend_(backend),
      born_(log->known_chain()->born()),
      judged_(log->env().scheduler()) {
  RenewPrefix();
  if (!log->read_only()) log->WatchChain();
}

std::string Handle::PrefixOf(uint64_t store) const {
  return absl::StrCat(absl::Hex(store ^ Crc32c(log->name())), "-", born_.value(), "-");
}

Status Handle::Check(const std::optional<Position>& position) const {
  if (!position || position->prefix.empty()) return absl::OkStatus();
  for (const uint64_t store : backend_.identities()) {
    if (position->prefix == PrefixOf(store)) return absl::OkStatus();
  }
  return Refusal(
      410,
      absl::StrCat(
          "this position is from another log, or the log was created again or restored since, so "
          "its LSN may name another record; start again without the position. Only if you know "
          "that the log has moved from etcd or ZooKeeper to nodes, and nothing else, use the LSN ",
          position->lsn.value(), " in place of the position"));
}

Task<StatusOr<Lsn>> Handle::Tail() {
  // These would not meet the seal of a deletion.
  if (log->read_only() || log->known_chain()->ended()) {
    const auto chain = co_await log->ReadChain();
    if (!chain.ok()) co_return WithoutEffect(chain.status());
  }
  StatusOr<Lsn> tail = co_await log->CheckTail();
  if (!tail.ok()) co_return WithoutEffect(tail.status());
  doubtful_ = false;
  co_return tail;
}

Status Handle::VerdictOn(const StatusOr<bool>& has_state) const {
  if (!has_state.value_or(false)) return WithoutEffect(has_state.status());
  return Refusal(403, "the log '" + log->name() +
                          "' belongs to a state machine, workflow, consumer or lease, so the "
                          "gateway only reads it");
}

Task<Status> Handle::CheckDelete() {
  const StatusOr<Lsn> tail = co_await Tail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  const StatusOr<virtuallog::StateHold> hold = co_await log->FindStateHold();
  if (hold.ok()) co_return VerdictOn(hold->owner != virtuallog::StateHold::Owner::kNone);
  co_return absl::UnavailableError(
      "the records that show whether the log holds state cannot be read; try again, or use 'vlog "
      "delete'");
}

Task<Status> Handle::CheckAppend() {
  if (doubtful_) {
    const StatusOr<Lsn> tail = co_await Tail();
    VLOG_CO_RETURN_IF_ERROR(tail);
  }
  if (!await_until_ && (!judged_at_ || Now() >= *judged_at_ + kVerdictTime)) {
    // A busy log does not wait for the new verdict, and one that was idle waits briefly.
    await_until_ = !judged_at_                              ? Instant::Max()
                   : Now() < *judged_at_ + 2 * kVerdictTime ? Now()
                                                            : Now() + kVerdictWait;
    log->Spawn(Judge());
  }
  if (await_until_ && Now() < *await_until_) {
    Status waited = co_await judged_.Wait(*await_until_);
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return verdict_;
}

Task<void> Handle::Judge() {
  const StatusOr<virtuallog::StateHold> hold = co_await log->FindStateHold();
  StatusOr<bool> has_state = hold.ok() && hold->owner != virtuallog::StateHold::Owner::kNone;
  const bool empty = hold.ok() && !*has_state && hold->from == Lsn();
  // Appends must not depend on the archive that holds the oldest records.
  if (!hold.ok()) has_state = co_await EndsWithState();
  if (has_state.ok() || !judged_at_) verdict_ = VerdictOn(has_state);
  if (judged_at_ || (has_state.ok() && !empty)) judged_at_ = Now();
  await_until_.reset();
  judged_.NotifyAll();
}

Task<StatusOr<bool>> Handle::EndsWithState() {
  const StatusOr<Lsn> tail = co_await Tail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (*tail == Lsn()) co_return false;
  const std::unique_ptr<virtuallog::Reader> reader =
      log->NewUncheckedReader(Lsn(tail->value() - 1));
  const StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(Now() + kVerdictTime);
  VLOG_CO_RETURN_IF_ERROR(item);
  bool found = false;
  for (const virtuallog::RecordRun& run : item->runs)
    run.ForEach([&found](Lsn, std::string_view record) { found = found || IsStateRecord(record); });
  co_return found;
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
  auto handle = std::make_shared<Handle>(*std::move(log), backend_, budget_);
  handle->used_at = scheduler_.Now();
  co_return open_.emplace(name, std::move(handle))->second;
}

Task<void> Handles::CloseHandle(std::shared_ptr<Handle> handle) {
  co_await handle->reads.Close();
  co_await handle->appender->Close();
  co_await handle->log->Close();
  const std::string& name = handle->log->name();
  virtuallog::LogTable* table = backend_.store->open_logs();
  if (!open_.contains(name) && !opening_.contains(name) && table->Find(name) == nullptr)
    table->after_free(name);
}

void Handles::Tick() {
  CloseUnusedSince(scheduler_.Now() - kHandleIdle);
  for (const auto& [name, handle] : open_) handle->RenewPrefix();
}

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
