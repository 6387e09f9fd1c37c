// The operations on logs and writers.
#include "c/op.h"
#include "store/write_run.h"

struct vlog_writer : vlog::c::OnLoop {};

namespace vlog::c {
namespace {

using blocking::LogSession;

vlog_op* BeginCall(vlog_log* log, ops::LogCall<Status> call) {
  return BeginTask(log->log->loop(), std::move(call.op), std::move(call.attempt));
}

vlog_op* BeginCall(vlog_log* log, ops::LogCall<StatusOr<Lsn>> call) {
  auto make = [attempt = std::move(call.attempt)](const auto&) { return attempt(); };
  return BeginTask<Lsn>(log->log->loop(), std::move(call.op), std::move(make), ToOutcome);
}

// `make(LogSession*)` returns an ops::LogCall.
template <typename Make>
vlog_op* BeginOnLog(vlog_log* log, Make make) {
  return Guarded([&]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    return BeginCall(log, make(log->log->session()));
  });
}

struct WriterHandle final : blocking::Handle {
  explicit WriterHandle(std::unique_ptr<virtuallog::Appender> opened)
      : appender(std::move(opened)) {}
  Task<void> Close(Instant /*deadline*/) override { return appender->Close(); }

  const std::unique_ptr<virtuallog::Appender> appender;
};

Task<StatusOr<Outcome>> KeepWriter(StoreLoop* loop, LogSession* session,
                                   virtuallog::Ownership ownership) {
  auto handle = std::make_shared<WriterHandle>(std::move(ownership.appender));
  handle->log_in_use = session->Hold();
  StatusOr<HandleId> id = co_await loop->Keep(std::move(handle));
  VLOG_CO_RETURN_IF_ERROR(id);
  Outcome outcome = KeptAs<vlog_writer>(loop, *id, session->log.name());
  outcome.lsn = ownership.token;
  co_return outcome;
}

Task<StatusOr<Outcome>> TakeOver(StoreLoop* loop, LogSession* session, std::string record) {
  StatusOr<virtuallog::Ownership> ownership = co_await session->log.TakeOver(std::move(record));
  VLOG_CO_RETURN_IF_ERROR(ownership);
  StatusOr<Outcome> kept = co_await KeepWriter(loop, session, *std::move(ownership));
  if (!kept.ok())
    co_return absl::UnknownError(
        "the store was closed during the take-over of the log, so earlier writers may or may not "
        "be fenced");
  co_return kept;
}

Outcome AsItIs(Outcome outcome) { return outcome; }

Outcome OutcomeOfRead(const virtuallog::ReadItem& item) {
  Outcome outcome;
  if (item.gap) {
    outcome.lsn = item.gap->begin;
    outcome.next = item.gap->end;
    outcome.gap = item.gap->why == virtuallog::Gap::Why::kTrimmed ? VLOG_TRIMMED : VLOG_LOST;
  }
  for (const virtuallog::RecordRun& run : item.runs) {
    outcome.lsn = std::min(outcome.lsn, run.begin);
    outcome.next = run.end;
    run.ForEach([&](Lsn, std::string_view record) { outcome.records.Add(record); });
  }
  return outcome;
}

Instant DeadlineOf(StoreLoop* loop) {
  return loop->scheduler().Now() + loop->patience().value_or(Duration::max());
}

virtuallog::RecordDone Finishing(std::shared_ptr<OpState> state) {
  return [state = std::move(state)](const StatusOr<Lsn>& lsn) {
    if (!lsn.ok()) return state->Finish(lsn.status());
    state->Finish(ToOutcome(*lsn));
  };
}

// The appender keeps the timeout itself, because a writer must stop after it.
void AppendTo(virtuallog::Appender& appender, StoreLoop* loop, const store::Packed& records,
              const std::shared_ptr<OpState>& state) {
  appender.AppendAll(records.Views(), Finishing(state), DeadlineOf(loop));
}

Duration SpanOf(uint64_t millis, Duration usual) {
  if (millis > static_cast<uint64_t>(virtuallog::Millis(virtuallog::kForever))) {
    return virtuallog::kForever;
  }
  return millis == 0 ? usual : std::chrono::milliseconds(millis);
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

vlog_op* vlog_append_many(vlog_log* log, const void* data, const size_t* sizes, size_t count,
                          uint64_t at) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    StatusOr<Records> records = ViewRecords(data, sizes, count);
    VLOG_RETURN_IF_ERROR(records);
    StoreLoop* loop = log->log->loop().get();
    LogSession* session = log->log->session();
    if (at == VLOG_ANYWHERE) {
      const auto state = std::make_shared<OpState>();
      std::unique_ptr<vlog_op, decltype(&vlog_op_free)> op(
          NewOp(log->log->loop(), state, /*interrupts=*/false), vlog_op_free);
      blocking::SessionAppends::Submit(loop, session, loop->patience(), *records, Finishing(state));
      return op.release();
    }
    auto make = [loop, session, at, records = ToStrings(*records)](const auto&) mutable {
      return session->log.AppendAt(Lsn(at), std::move(records), DeadlineOf(loop));
    };
    return BeginTask<Lsn>(log->log->loop(), OnLog(Late::kWrite, "appending to log", log),
                          std::move(make), ToOutcome);
  });
}

vlog_op* vlog_next_many(vlog_log* log, uint64_t from, size_t max_bytes, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    auto make = [=, session = log->log->session()](const blocking::CancelFlag& cancel) {
      return session->Read(Lsn(from), max_bytes, WaitOf(wait_ms), cancel);
    };
    return BeginTask<virtuallog::ReadItem>(
        log->log->loop(), Op::Read(*log->log->session(), WaitOf(wait_ms)), make, OutcomeOfRead);
  });
}

vlog_op* vlog_begin_tail(vlog_log* log) { return BeginOnLog(log, ops::Tail); }

vlog_op* vlog_begin_trim(vlog_log* log, uint64_t to, int force) {
  return BeginOnLog(log, [=](LogSession* on) { return ops::Trim(on, Lsn(to), force != 0); });
}

vlog_op* vlog_begin_reconfigure(vlog_log* log, const char* kind, const char* reason) {
  return BeginOnLog(log, [=](LogSession* on) {
    return ops::Reconfigure(on, TextOr(kind), TextOr(reason), /*force=*/false);
  });
}

vlog_op* vlog_begin_force_reconfigure(vlog_log* log, const char* kind, const char* reason) {
  return BeginOnLog(log, [=](LogSession* on) {
    return ops::Reconfigure(on, TextOr(kind), TextOr(reason), /*force=*/true);
  });
}

vlog_op* vlog_set_retention(vlog_log* log, uint64_t keep_for_ms, uint64_t keep_bytes) {
  const virtuallog::Retention retention{SpanOf(keep_for_ms, Duration(0)), keep_bytes};
  return BeginOnLog(log, [=](LogSession* on) { return ops::SetRetention(on, retention); });
}

vlog_op* vlog_lsn_at(vlog_log* log, uint64_t unix_ms) {
  const WallTime time{static_cast<int64_t>(std::min<uint64_t>(unix_ms, INT64_MAX))};
  return BeginOnLog(log, [=](LogSession* on) { return ops::LsnAt(on, time); });
}

vlog_op* vlog_set_archive(vlog_log* log, const vlog_archive_options* options) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    constexpr size_t kFirst = offsetof(vlog_archive_options, history_ms) + sizeof(uint64_t);
    StatusOr<vlog_archive_options> given = TakeStruct(options, kFirst, "vlog_archive_options");
    VLOG_RETURN_IF_ERROR(given);
    if (given->store == nullptr) return Missing("store");
    virtuallog::ArchiveOptions archive;
    archive = {given->store, SpanOf(given->every_ms, archive.every),
               SpanOf(given->local_for_ms, archive.local_for), given->local_bytes,
               SpanOf(given->history_ms, archive.history)};
    return BeginCall(log, ops::SetArchive(log->log->session(), std::move(archive)));
  });
}

vlog_op* vlog_archive_now(vlog_log* log) { return BeginOnLog(log, ops::ArchiveNow); }

vlog_op* vlog_writer_open(vlog_log* log, uint64_t at) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    auto make = [at, loop = log->log->loop().get(), session = log->log->session()](const auto&) {
      return KeepWriter(loop, session, {Lsn(at), session->log.NewAppenderAt(Lsn(at))});
    };
    return BeginTask<Outcome>(log->log->loop(), OnLog(Late::kNever, nullptr, log), make, AsItIs);
  });
}

vlog_op* vlog_take_over(vlog_log* log, const void* data, size_t size) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    StatusOr<std::string> record = TakeBytes(data, size);
    VLOG_RETURN_IF_ERROR(record);
    auto make = [loop = log->log->loop().get(), session = log->log->session(),
                 record = *std::move(record)](const auto&) {
      return TakeOver(loop, session, record);
    };
    return BeginTask<Outcome>(log->log->loop(), OnLog(Late::kUnknown, "taking over log", log),
                              std::move(make), AsItIs);
  });
}

vlog_op* vlog_writer_append(vlog_writer* writer, const void* data, const size_t* sizes,
                            size_t count) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (writer == nullptr) return Missing("writer");
    StatusOr<Records> records = ViewRecords(data, sizes, count);
    VLOG_RETURN_IF_ERROR(records);
    store::Packed owned;
    for (const std::string_view record : *records) owned.Add(record);
    return BeginOp(writer->loop, {Late::kWrite, "appending to log", writer->log},
                   [loop = writer->loop.get(), id = writer->id,
                    records = std::move(owned)](const auto& state) {
                     AppendTo(*loop->Find<WriterHandle>(id)->appender, loop, records, state);
                   });
  });
}

void vlog_writer_free(vlog_writer* writer) { FreeKept(writer); }

}  // extern "C"

}  // namespace vlog::c
