#include "keep/context.h"

#include <algorithm>
#include <utility>

#include "smr/log_clock.h"
#include "smr/record.h"
#include "virtuallog/consumer_log.h"

namespace vlog::keep {
namespace {

constexpr Duration kMostSkew = std::chrono::minutes(1);
constexpr Duration kClockTrusted = std::chrono::minutes(1);
constexpr Duration kClockJump = std::chrono::seconds(1);
constexpr Duration kRecordPatience = std::chrono::seconds(10);

Task<Status> CheckRecordAt(virtuallog::SharedLog* log, Lsn lsn) {
  std::unique_ptr<virtuallog::Reader> reader = log->NewUncheckedReader(lsn);
  reader->set_read_bytes(1);
  StatusOr<virtuallog::ReadItem> item =
      co_await reader->Fetch(log->env().scheduler().Now() + kRecordPatience);
  VLOG_CO_RETURN_IF_ERROR(item);
  bool machine = false;
  for (const virtuallog::RecordRun& run : item->runs) {
    run.ForEach([&](Lsn at, std::string_view payload) {
      machine = machine || (at == lsn && smr::DecodeRecord(payload).has_value());
    });
  }
  if (!machine) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError(
      "'" + log->name() +
      "' is a state machine's log, and retention could trim its snapshot. Its replicas trim it; "
      "'vlog retention --off' removes a limit");
}

}  // namespace

Context::Context(env::Env& env, loglets::LogletFactory& factory, KeepOptions options)
    : env(env), factory(factory), options(std::move(options)) {}

Task<StatusOr<WallTime>> Context::Now() {
  auto epoch = [this] { return smr::LogClock(env).ReadEpoch(); };
  auto trusted = [&] {
    return checked_at_ && env.scheduler().Now() - *checked_at_ < kClockTrusted &&
           std::chrono::abs(epoch() - checked_epoch_) < kClockJump;
  };
  if (factory.services().clocks && !trusted()) {
    loglets::NodeClocks clocks = co_await factory.services().clocks();
    Duration own = epoch();
    StatusOr<smr::ClockVerdict> verdict = smr::JudgeClock(own, clocks, kMostSkew);
    VLOG_CO_RETURN_IF_ERROR(verdict);
    checked_epoch_ = own;
    correction_ = verdict->epoch.value_or(own) - own;
    checked_at_ = env.scheduler().Now();
  }
  co_return WallTime{env.WallNow().unix_millis + virtuallog::Millis(correction_)};
}

StatusOr<Archiver*> Context::archiver() {
  if (closed_) return absl::UnavailableError("the process is stopping");
  if (!options.driver) {
    return absl::InvalidArgumentError(
        "this program cannot use archives: link VirtualLog::archive, and set the option "
        "archive_driver to archive::Connect");
  }
  if (archiver_ == nullptr) {
    archiver_ = options.driver(env, options.stores);
    if (archiver_ == nullptr)
      return absl::InvalidArgumentError("this program cannot load its driver for archives");
    archiver_->SetWriter(absl::StrFormat("%016x", options.identity()));
  }
  return archiver_.get();
}

Task<StatusOr<virtuallog::KeepReply>> Context::ConfirmTable(virtuallog::SharedLog* log) {
  constexpr int kMostRaces = 10;
  StatusOr<Archiver*> store = archiver();
  VLOG_CO_RETURN_IF_ERROR(store);
  virtuallog::KeepRequest request;
  request.what = virtuallog::KeepRequest::What::kDescribe;
  StatusOr<virtuallog::KeepReply> table = co_await (*store)->Serve(log, std::move(request));
  VLOG_CO_RETURN_IF_ERROR(table);
  StatusOr<WallTime> now = co_await Now();
  VLOG_CO_RETURN_IF_ERROR(now);
  StatusOr<std::string> access = std::string();
  if (options.access) access = co_await options.access();
  VLOG_CO_RETURN_IF_ERROR(access);
  for (int races = 0;; ++races) {
    Status saved = co_await (*store)->SaveSettings(log, *now, *access);
    if (saved.ok()) co_return table;
    if (!absl::IsAborted(saved) || races == kMostRaces) co_return saved;
  }
}

std::vector<NodeId> Context::Live() const {
  return options.live ? options.live() : std::vector<NodeId>(1, options.self);
}

void Context::Close() {
  closed_ = true;
  if (archiver_ != nullptr) archiver_->Close();
}

Task<Status> CheckMayExpire(virtuallog::SharedLog* log) {
  StatusOr<Lsn> first = co_await log->TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  StatusOr<Lsn> tail = co_await log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (*first >= *tail) co_return absl::OkStatus();
  StatusOr<bool> has_state = co_await virtuallog::HoldsState(*log, *tail);
  VLOG_CO_RETURN_IF_ERROR(has_state);
  if (*has_state) {
    co_return absl::InvalidArgumentError("'" + log->name() +
                                         "' holds a consumer's cursor or a lease, whose holder "
                                         "trims it; 'vlog retention --off' removes a limit");
  }
  // The oldest record on the nodes stands in for the first, so that expiry needs no store.
  const virtuallog::Keeping* keeping = log->known_chain()->keeping();
  if (keeping != nullptr && keeping->evicted < *tail) first = std::max(*first, keeping->evicted);
  Status oldest = co_await CheckRecordAt(log, *first);
  VLOG_CO_RETURN_IF_ERROR(oldest);
  co_return co_await CheckRecordAt(log, Lsn(tail->value() - 1));
}

Status CheckSameTable(const std::string& table, const virtuallog::Archive& archive) {
  if (table.empty() || table == archive.table) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the log's archive was replaced after this command began; check 'vlog archive status', and "
      "run it again");
}

Status NotArchived(const std::string& log) {
  return absl::InvalidArgumentError("the log '" + log +
                                    "' has no archive; 'vlog archive on STORE' starts one");
}

}  // namespace vlog::keep
