#include "virtuallog/machine_log.h"

#include <algorithm>

#include "base/state_record.h"

namespace vlog::virtuallog {
namespace {

constexpr uint64_t kRecentRecords = 1024;
constexpr uint64_t kRecentBytes = 4 << 20;
constexpr Duration kGuardTimeout = std::chrono::seconds(10);

// Unless it is `patient`, the deadline bounds the transfer too.
Task<StatusOr<ReadItem>> ReadItemOf(Reader& reader, Instant deadline, bool patient) {
  return patient ? reader.Fetch(deadline) : reader.Next(deadline);
}

// Reads backwards in growing steps, so that large records do not make every trim expensive.
Task<StatusOr<bool>> EndsWithMachine(SharedLog* log, Lsn first, Lsn tail, bool patient) {
  Instant deadline = log->env().scheduler().Now() + kGuardTimeout;
  bool found = false;
  uint64_t bytes = 0;
  Lsn to = tail;
  for (uint64_t count = 1; to > first && count <= kRecentRecords && bytes < kRecentBytes / 4;
       count *= 4) {
    Lsn from(tail.value() - std::min(tail - first, count));
    std::unique_ptr<Reader> reader = log->NewUncheckedReader(from);
    if (count == 1) reader->set_read_bytes(1);
    while (reader->position() < to && bytes < kRecentBytes) {
      StatusOr<ReadItem> item = co_await ReadItemOf(*reader, deadline, patient || to == tail);
      // The newest records decide if older ones are out of reach.
      if (!item.ok() && to < tail) co_return false;
      VLOG_CO_RETURN_IF_ERROR(item);
      for (const RecordRun& run : item->runs) {
        run.ForEach([&](Lsn at, std::string_view record) {
          found = found || IsMachineRecord(record);
          bytes += at < to ? record.size() : 0;
        });
      }
      if (found) co_return true;
    }
    to = from;
  }
  co_return false;
}

Task<StatusOr<FirstRecord>> ReadFirst(SharedLog* log, Lsn end, Instant deadline, bool patient) {
  std::unique_ptr<Reader> reader = log->NewUncheckedReader(Lsn());
  reader->set_read_bytes(1);
  FirstRecord first;
  while (first.trim_point < end) {
    StatusOr<ReadItem> item = co_await ReadItemOf(*reader, deadline, patient);
    VLOG_CO_RETURN_IF_ERROR(item);
    if (item->gap && item->gap->why == Gap::Why::kTrimmed) {
      first.trim_point = item->gap->end;
      continue;
    }
    if (item->gap) break;
    item->runs.front().ForEach([&first](Lsn at, std::string_view record) {
      if (at == first.trim_point) first.foreign = !IsMachineRecord(record);
    });
    break;
  }
  co_return first;
}

}  // namespace

Task<StatusOr<FirstRecord>> ReadFirstRecord(SharedLog& log, Lsn end, Instant deadline) {
  return ReadFirst(&log, end, deadline, /*patient=*/true);
}

Task<StatusOr<std::optional<Lsn>>> FindMachineStart(SharedLog& log, Lsn tail) {
  // A program that fills no services has loglet types of its own, whose reads may never end once
  // their nodes are gone. Then only the newest record gets all the time it needs.
  const bool patient = static_cast<bool>(log.factory().services().machine_hold);
  const Instant deadline = log.env().scheduler().Now() + kGuardTimeout;
  const StatusOr<FirstRecord> read = co_await ReadFirst(&log, tail, deadline, patient);
  // A trim must be able to give up a first segment whose nodes are gone, but a store may return.
  if (!read.ok() && log.known_chain()->archive() != nullptr) co_return read.status();
  const FirstRecord first = read.value_or(FirstRecord());
  StatusOr<bool> has_machine = first.foreign == false;
  if (!*has_machine) has_machine = co_await EndsWithMachine(&log, first.trim_point, tail, patient);
  VLOG_CO_RETURN_IF_ERROR(has_machine);
  co_return *has_machine ? std::optional(first.trim_point) : std::nullopt;
}

}  // namespace vlog::virtuallog
