#include "virtuallog/find_batches.h"

#include <algorithm>

namespace vlog::virtuallog {

constexpr size_t kResolveReadBytes = 256 * 1024;

Task<StatusOr<Findings>> FindBatches(std::shared_ptr<loglets::Loglet> loglet, WriterId writer,
                                     std::vector<Unresolved> unresolved, Offset end) {
  std::map<SeqNo, Offset> missing;  // and where to look for them
  for (const Unresolved& each : unresolved) missing[each.first] = each.from;
  Findings findings;
  Offset at = missing.begin()->second;
  for (const auto& [first, from] : missing) at = std::min(at, from);
  while (at < end && !missing.empty()) {
    StatusOr<loglets::ReadResult> read = co_await loglet->ReadHeaders(at, end, kResolveReadBytes);
    if (absl::IsOutOfRange(read.status())) {
      // Trimmed: go on where the next one was first sent.
      findings.lost_end = at + 1;
      at = end;
      for (const auto& [first, from] : missing) {
        if (from >= findings.lost_end) at = std::min(at, from);
      }
      continue;
    }
    VLOG_CO_RETURN_IF_ERROR(read);
    if (read->batches.empty()) findings.lost_end = at = read->lost_end;
    for (const loglets::StoredBatch& stored : read->batches) {
      if (stored.first >= end) break;
      const BatchHeader& header = stored.batch.header;
      at = std::max(at, stored.first + header.count);
      if (header.writer != writer || missing.erase(header.first) == 0) continue;
      findings.found[header.first] = stored.first;
    }
  }
  co_return findings;
}

}  // namespace vlog::virtuallog
