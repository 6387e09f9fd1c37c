#include "sim/measure/outlet.h"

#include <array>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "sim/measure/loglet_writer.h"
#include "smr/replica.h"

namespace vlog::measure {
namespace {

// The load generator bounds the backlog, so the library need not refuse anything.
constexpr size_t kAnyBacklog = std::numeric_limits<size_t>::max() / 2;

virtuallog::AppenderOptions OptionsWith(size_t batch_bytes) {
  virtuallog::AppenderOptions options;
  options.max_waiting_bytes = kAnyBacklog;
  if (batch_bytes > 0) options.max_batch_bytes = batch_bytes;
  return options;
}

class LogOutlet final : public Outlet {
 public:
  LogOutlet(virtuallog::SharedLog* log, size_t batch_bytes)
      : log_(log), appender_(log->NewAppender(OptionsWith(batch_bytes))) {}

  void Append(std::string_view record, virtuallog::RecordDone done) override {
    appender_->Append(record, std::move(done));
  }
  Task<StatusOr<Lsn>> Read() override { return log_->CheckTail(); }
  size_t waiting_bytes() const override { return appender_->waiting_bytes(); }
  void GiveUp(const Status& why) override { appender_->GiveUp(why); }
  Task<void> Close() override { return appender_->Close(); }
  const virtuallog::SharedLog* log() const override { return log_; }

 private:
  virtuallog::SharedLog* const log_;
  const std::unique_ptr<virtuallog::Appender> appender_;
};

class LogletOutlet final : public Outlet {
 public:
  LogletOutlet(env::Env& env, std::shared_ptr<loglets::Loglet> loglet, Lsn base, size_t batch_bytes)
      : loglet_(std::move(loglet)),
        base_(base),
        writer_(env.scheduler(), loglet_, WriterId(env.RandomId()), base,
                OptionsWith(batch_bytes)) {}

  void Append(std::string_view record, virtuallog::RecordDone done) override {
    writer_.Append(record, std::move(done));
  }
  Task<StatusOr<Lsn>> Read() override {
    StatusOr<loglets::Tail> tail = co_await loglet_->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    if (tail->sealed) co_return absl::FailedPreconditionError("the loglet was sealed");
    co_return base_ + tail->offset.value();
  }
  size_t waiting_bytes() const override { return writer_.waiting_bytes(); }
  void GiveUp(const Status& why) override { writer_.GiveUp(why); }
  Task<void> Close() override { co_return; }

 private:
  const std::shared_ptr<loglets::Loglet> loglet_;
  const Lsn base_;
  LogletWriter writer_;
};

// Each command overwrites one of its rows.
struct TableMachine final : smr::SmallMachine {
  std::string Apply(const smr::Entry& entry) override {
    rows[entry.lsn.value() % rows.size()] = entry.command;
    end = entry.lsn + 1;
    std::string result;
    PutFixed(&result, entry.lsn.value());
    return result;
  }
  std::string Save() const override {
    std::string saved;
    PutFixed(&saved, end.value());
    for (const std::string& row : rows) PutString(&saved, row);
    return saved;
  }
  Status Restore(std::string_view saved) override {
    Decoder in(saved);
    end = Lsn(in.Fixed<uint64_t>());
    for (std::string& row : rows) row = in.String();
    return in.done() ? absl::OkStatus() : absl::DataLossError("the snapshot is truncated");
  }

  std::array<std::string, 16> rows;
  Lsn end;  // above the last command
};

class MachineOutlet final : public Outlet {
 public:
  explicit MachineOutlet(virtuallog::SharedLog* log) : log_(log) {}

  Task<Status> Start() {
    smr::ReplicaOptions options;
    options.max_waiting_bytes = kAnyBacklog;
    options.trim = false;  // readers verify the whole log
    options.max_clock_skew = Duration(0);
    auto started = co_await smr::Replica::Start(*log_, machine_, options);
    VLOG_CO_RETURN_IF_ERROR(started);
    replica_ = *std::move(started);
    co_return absl::OkStatus();
  }

  void Append(std::string_view record, virtuallog::RecordDone done) override {
    waiting_bytes_ += record.size();
    replica_->Propose(record, [this, bytes = record.size(), done = std::move(done)](
                                  const StatusOr<std::string>& result) mutable {
      waiting_bytes_ -= bytes;
      done(result.ok() ? StatusOr<Lsn>(Lsn(Decoder(*result).Fixed<uint64_t>())) : result.status());
    });
  }
  Task<StatusOr<Lsn>> Read() override {
    Status synced = co_await replica_->Sync();
    VLOG_CO_RETURN_IF_ERROR(synced);
    co_return machine_.end;
  }
  size_t waiting_bytes() const override { return waiting_bytes_; }
  void GiveUp(const Status& /*why*/) override { replica_.reset(); }
  Task<void> Close() override { co_return replica_.reset(); }
  const virtuallog::SharedLog* log() const override { return log_; }

 private:
  virtuallog::SharedLog* const log_;
  TableMachine machine_;
  size_t waiting_bytes_ = 0;
  std::unique_ptr<smr::Replica> replica_;
};

class RecordedOutlet final : public Outlet {
 public:
  RecordedOutlet(std::unique_ptr<Outlet> inner, Recording recording)
      : to_(std::move(recording)), inner_(std::move(inner)) {}

  void Append(std::string_view record, virtuallog::RecordDone done) override {
    const uint64_t call = to_.history == nullptr
                              ? 0
                              : to_.history->InvokeAppend(to_.log, to_.handle, SeqNo(appended_++),
                                                          std::string(record));
    inner_->Append(record, [this, call, watch = to_.watch ? to_.watch() : nullptr,
                            done = std::move(done)](StatusOr<Lsn> at) mutable {
      End(checker::Op::kAppend, call, at);
      if (watch) watch(at);
      done(std::move(at));
    });
  }
  Task<StatusOr<Lsn>> Read() override {
    const uint64_t call =
        to_.history == nullptr ? 0 : to_.history->Invoke(to_.log, checker::Op::kTail, "");
    virtuallog::RecordDone watch = to_.watch_read ? to_.watch_read() : nullptr;
    StatusOr<Lsn> tail = co_await inner_->Read();
    if (watch) watch(tail);
    End(checker::Op::kTail, call, tail);
    co_return tail;
  }
  size_t waiting_bytes() const override { return inner_->waiting_bytes(); }
  void GiveUp(const Status& why) override { inner_->GiveUp(why); }
  Task<void> Close() override { return inner_->Close(); }
  const virtuallog::SharedLog* log() const override { return inner_->log(); }

 private:
  void End(checker::Op op, uint64_t call, const StatusOr<Lsn>& result) const {
    if (to_.history == nullptr) return;
    if (result.ok()) return to_.history->Ok(to_.log, op, call, *result);
    to_.history->Failed(to_.log, op, call, result.status());
  }

  const Recording to_;
  const std::unique_ptr<Outlet> inner_;
  uint64_t appended_ = 0;
};

}  // namespace

Task<StatusOr<std::unique_ptr<Outlet>>> OpenOutlet(scenario::Target target,
                                                   virtuallog::SharedLog* log,
                                                   const loglets::LogletFactory* factory,
                                                   size_t batch_bytes) {
  if (target == scenario::Target::kLog) co_return std::make_unique<LogOutlet>(log, batch_bytes);
  if (target == scenario::Target::kMachine) {
    auto outlet = std::make_unique<MachineOutlet>(log);
    Status started = co_await outlet->Start();
    VLOG_CO_RETURN_IF_ERROR(started);
    co_return std::move(outlet);
  }
  const virtuallog::Segment segment = log->known_chain()->last();
  StatusOr<loglets::LogletKind*> kind = co_await factory->Load(segment.made.kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  const LogletId id{log->name(), segment.index, segment.made.id};
  auto loglet = co_await (*kind)->Open(id, segment.made.params, std::nullopt);
  VLOG_CO_RETURN_IF_ERROR(loglet);
  co_return std::make_unique<LogletOutlet>(log->env(), *std::move(loglet), segment.base,
                                           batch_bytes);
}

Outlets OutletsOf(virtuallog::SharedLog& log, uint32_t writers) {
  Outlets outlets;
  for (uint32_t i = 0; i < writers; ++i) outlets.push_back(std::make_unique<LogOutlet>(&log, 0));
  return outlets;
}

std::unique_ptr<Outlet> Recorded(std::unique_ptr<Outlet> outlet, Recording recording) {
  if (recording.history == nullptr && !recording.watch) return outlet;
  return std::make_unique<RecordedOutlet>(std::move(outlet), std::move(recording));
}

}  // namespace vlog::measure
