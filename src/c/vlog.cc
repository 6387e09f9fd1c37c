#include "c/vlog.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string_view>

#include "c/calls.h"
#include "client/blocking_log.h"
#include "embedded/blocking_log.h"
#include "engine/drivers/drivers.h"

// Handles as the header names them. A reader keeps the log's object, so that it may outlive
// vlog_close().
struct vlog_reader {
  std::shared_ptr<vlog::blocking::BlockingLog> log;
  vlog::Lsn next;
  vlog::Lsn end;
  vlog::Duration patience;
  vlog::blocking::LogRead read = {};
  size_t at = 0;  // in read.records
  vlog_record record = {};
  // A read that outlasted its call; the next call takes it up.
  std::future<vlog::StatusOr<vlog::blocking::LogRead>> pending = {};
};

namespace {

using vlog::Duration;
using vlog::Lsn;
using vlog::Status;
using vlog::StatusOr;
using vlog::blocking::BlockingLog;
using vlog::blocking::LogRead;
using vlog::c::Missing;
using vlog::c::Run;
using vlog::c::Tell;

static_assert(VLOG_CANCELLED == static_cast<int>(absl::StatusCode::kCancelled));
static_assert(VLOG_UNKNOWN == static_cast<int>(absl::StatusCode::kUnknown));
static_assert(VLOG_INVALID_ARGUMENT == static_cast<int>(absl::StatusCode::kInvalidArgument));
static_assert(VLOG_DEADLINE_EXCEEDED == static_cast<int>(absl::StatusCode::kDeadlineExceeded));
static_assert(VLOG_NOT_FOUND == static_cast<int>(absl::StatusCode::kNotFound));
static_assert(VLOG_ALREADY_EXISTS == static_cast<int>(absl::StatusCode::kAlreadyExists));
static_assert(VLOG_PERMISSION_DENIED == static_cast<int>(absl::StatusCode::kPermissionDenied));
static_assert(VLOG_RESOURCE_EXHAUSTED == static_cast<int>(absl::StatusCode::kResourceExhausted));
static_assert(VLOG_FAILED_PRECONDITION == static_cast<int>(absl::StatusCode::kFailedPrecondition));
static_assert(VLOG_ABORTED == static_cast<int>(absl::StatusCode::kAborted));
static_assert(VLOG_OUT_OF_RANGE == static_cast<int>(absl::StatusCode::kOutOfRange));
static_assert(VLOG_UNIMPLEMENTED == static_cast<int>(absl::StatusCode::kUnimplemented));
static_assert(VLOG_INTERNAL == static_cast<int>(absl::StatusCode::kInternal));
static_assert(VLOG_UNAVAILABLE == static_cast<int>(absl::StatusCode::kUnavailable));
static_assert(VLOG_DATA_LOSS == static_cast<int>(absl::StatusCode::kDataLoss));

// The struct of the first version, which every later one takes.
constexpr size_t kFirstOptions = offsetof(vlog_options, flags) + sizeof(vlog_options::flags);
constexpr size_t kReadBytes = 1 << 20;

// `given` as this version of the library has it: what is not there yet is zero.
StatusOr<vlog_options> TakeOptions(const vlog_options* given) {
  StatusOr<vlog_options> taken = vlog::c::TakeStruct(given, kFirstOptions, "vlog_options");
  if (taken.ok() && (taken->flags & ~uint32_t{VLOG_MUST_EXIST}) != 0)
    return vlog::c::UnknownOption();
  return taken;
}

// What the logs of directories and of clusters have in common.
template <typename Options>
Options OptionsFrom(const vlog_options& taken) {
  Options options;
  if (taken.log != nullptr) options.log = taken.log;
  options.create = (taken.flags & VLOG_MUST_EXIST) == 0;
  if (taken.timeout_ms != 0) options.patience = std::chrono::milliseconds(taken.timeout_ms);
  return options;
}

template <typename Log>
Status Give(StatusOr<std::unique_ptr<Log>> opened, vlog_log** log) {
  VLOG_RETURN_IF_ERROR(opened);
  *log = new vlog_log{*std::move(opened)};
  return absl::OkStatus();
}

Status Open(const char* directory, const vlog_options* given, vlog_log** log) {
  if (directory == nullptr) return Missing("directory");
  if (*directory == '\0')
    return absl::InvalidArgumentError("the argument 'directory' is an empty string");
  StatusOr<vlog_options> taken = TakeOptions(given);
  VLOG_RETURN_IF_ERROR(taken);
  auto options = OptionsFrom<vlog::embedded::BlockingOptions>(*taken);
  if (taken->segment_bytes != 0) options.segment_bytes = taken->segment_bytes;
  options.archive_driver = vlog::c::ArchiveDriver();
  return Give(vlog::embedded::BlockingLog::Open(directory, options), log);
}

Status Connect(const char* nodes, const vlog_options* given, vlog_log** log) {
  if (nodes == nullptr) return Missing("nodes");
  StatusOr<vlog_options> taken = TakeOptions(given);
  VLOG_RETURN_IF_ERROR(taken);
  if (taken->segment_bytes != 0) {
    return absl::InvalidArgumentError(
        "segment_bytes applies only to a local directory; on a cluster, set storage.segment_size "
        "on the nodes");
  }
  auto options = OptionsFrom<vlog::client::BlockingOptions>(*taken);
  options.engine.driver = vlog::engine::Connect;
  return Give(vlog::client::BlockingLog::Open(nodes, options), log);
}

// Gives `result` to whoever wants it.
Status Give(const StatusOr<Lsn>& result, uint64_t* lsn) {
  VLOG_RETURN_IF_ERROR(result);
  if (lsn != nullptr) *lsn = result->value();
  return absl::OkStatus();
}

// For the nodes to confirm that there is nothing new, once wait_ms is over.
constexpr Duration kConfirmation = std::chrono::milliseconds(100);

// Holds the reader's time limit even if no node answers.
StatusOr<LogRead> ReadInTime(vlog_reader& reader) {
  std::optional<Duration> limit = reader.log->patience();
  if (reader.patience == Duration::max()) {
    limit.reset();
  } else if (reader.patience > Duration(0)) {
    limit = reader.patience + kConfirmation;
  }
  auto began = std::chrono::steady_clock::now();  // lint: allow(determinism-clock): caller's thread
  auto deadline = began + limit.value_or(Duration(0));
  for (;;) {
    bool earlier = reader.pending.valid();
    if (!earlier) reader.pending = reader.log->ReadAsync(reader.next, kReadBytes, reader.patience);
    if (limit && reader.pending.wait_until(deadline) != std::future_status::ready) {
      return absl::DeadlineExceededError("the read timed out and is still in flight; call again");
    }
    StatusOr<LogRead> read = reader.pending.get();
    // What an earlier call failed to find says nothing about now.
    if (read.ok() || !earlier) return read;
  }
}

// Reads on until there is something behind what was shown; false: there never will be.
StatusOr<bool> Fetch(vlog_reader& reader) {
  while (reader.at == reader.read.records.size()) {
    StatusOr<LogRead> read = ReadInTime(reader);
    if (absl::IsFailedPrecondition(read.status())) return false;
    VLOG_RETURN_IF_ERROR(read);
    reader.read = *std::move(read);
    reader.at = 0;
    if (reader.read.gap) break;
  }
  return true;
}

StatusOr<const vlog_record*> Next(vlog_reader& reader) {
  if (reader.next >= reader.end) return nullptr;
  StatusOr<bool> more = Fetch(reader);
  VLOG_RETURN_IF_ERROR(more);
  if (!*more) return nullptr;
  vlog_record& record = reader.record;
  record = {};
  record.lsn = reader.next.value();
  if (reader.read.gap) {
    reader.next = reader.read.gap->end;
    record.gap = reader.read.gap->data_loss ? VLOG_LOST : VLOG_TRIMMED;
    reader.read.gap.reset();
  } else {
    const std::string& payload = reader.read.records[reader.at++].payload;
    reader.next += 1;
    record.data = payload.data();
    record.size = payload.size();
  }
  record.next = reader.next.value();
  return &record;
}

}  // namespace

const char* vlog_version(void) { return VLOG_VERSION; }

int vlog_open(const char* directory, const vlog_options* options, vlog_log** log,
              vlog_error* error) {
  return Run(error, [=] {
    if (log == nullptr) return Missing("log");
    *log = nullptr;
    return Open(directory, options, log);
  });
}

int vlog_connect(const char* nodes, const vlog_options* options, vlog_log** log,
                 vlog_error* error) {
  return Run(error, [=] {
    if (log == nullptr) return Missing("log");
    *log = nullptr;
    return Connect(nodes, options, log);
  });
}

int vlog_close(vlog_log* log, vlog_error* error) {
  std::unique_ptr<vlog_log> owned(log);
  return Run(error, [log] { return log == nullptr ? absl::OkStatus() : log->log->Close(); });
}

int vlog_append(vlog_log* log, const void* data, size_t size, uint64_t* lsn, vlog_error* error) {
  return Run(error, [=] {
    if (lsn != nullptr) *lsn = 0;
    if (log == nullptr) return Missing("log");
    if (data == nullptr && size != 0) return Missing("data");
    return Give(log->log->Append(std::string_view(static_cast<const char*>(data), size)), lsn);
  });
}

int vlog_trim(vlog_log* log, uint64_t to, uint64_t* trim_point, vlog_error* error) {
  return Run(error, [=] {
    if (trim_point != nullptr) *trim_point = 0;
    if (log == nullptr) return Missing("log");
    return Give(log->log->Trim(Lsn(to)), trim_point);
  });
}

int vlog_reconfigure(vlog_log* log, const char* kind, const char* reason, vlog_error* error) {
  return Run(error, [=] {
    if (log == nullptr) return Missing("log");
    return log->log->Reconfigure(kind == nullptr ? "" : kind, reason == nullptr ? "" : reason);
  });
}

int vlog_force_trim(vlog_log* log, uint64_t to, uint64_t* trim_point, vlog_error* error) {
  return Run(error, [=] {
    if (trim_point != nullptr) *trim_point = 0;
    if (log == nullptr) return Missing("log");
    return Give(log->log->ForceTrim(Lsn(to)), trim_point);
  });
}

int vlog_force_reconfigure(vlog_log* log, const char* kind, const char* reason, vlog_error* error) {
  return Run(error, [=] {
    if (log == nullptr) return Missing("log");
    return log->log->ForceReconfigure(kind == nullptr ? "" : kind, reason == nullptr ? "" : reason);
  });
}

int vlog_tail(vlog_log* log, uint64_t* lsn, vlog_error* error) {
  return Run(error, [=] {
    if (lsn == nullptr) return Missing("lsn");
    *lsn = 0;
    if (log == nullptr) return Missing("log");
    return Give(log->log->Tail(), lsn);
  });
}

int vlog_read(vlog_log* log, uint64_t from, vlog_reader** reader, vlog_error* error) {
  return Run(error, [=] {
    if (reader == nullptr) return Missing("reader");
    *reader = nullptr;
    if (log == nullptr) return Missing("log");
    StatusOr<Lsn> tail = log->log->Tail();
    VLOG_RETURN_IF_ERROR(tail);
    *reader = new vlog_reader{log->log, Lsn(from), *tail, Duration(0)};
    return absl::OkStatus();
  });
}

int vlog_follow(vlog_log* log, uint64_t from, uint32_t wait_ms, vlog_reader** reader,
                vlog_error* error) {
  return Run(error, [=] {
    if (reader == nullptr) return Missing("reader");
    *reader = nullptr;
    if (log == nullptr) return Missing("log");
    Duration patience = std::chrono::milliseconds(wait_ms);
    if (wait_ms == VLOG_FOR_EVER) patience = Duration::max();
    *reader = new vlog_reader{log->log, Lsn(from), vlog::kMaxLsn, patience};
    return absl::OkStatus();
  });
}

int vlog_next(vlog_reader* reader, const vlog_record** record, vlog_error* error) {
  bool end = false;
  int code = Run(error, [=, &end]() -> Status {
    if (record == nullptr) return Missing("record");
    *record = nullptr;
    if (reader == nullptr) return Missing("reader");
    StatusOr<const vlog_record*> found = Next(*reader);
    VLOG_RETURN_IF_ERROR(found);
    *record = *found;
    end = *found == nullptr;
    return absl::OkStatus();
  });
  return end ? Tell(VLOG_END, "no more records to read", error) : code;
}

void vlog_reader_close(vlog_reader* reader) { delete reader; }
