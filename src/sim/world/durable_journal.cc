#include "sim/world/durable_journal.h"

#include <algorithm>
#include <utility>

#include "backup/salvaged_log.h"
#include "server/foreign_streams.h"
#include "server/node.h"
#include "sim/world/run_task.h"

namespace vlog::testing {

DurableJournal::DurableJournal(const env::SimDiskImage& disk, const server::Hostables& kinds)
    : image_(disk.CopyTo(world_)), env_(world_, *image_, "oracle") {
  const auto states = [&kinds](const std::string& kind) {
    return server::NewStreamState(kinds, kind);
  };
  auto opened =
      RunTask(world_, env_, storage::JournalView::Open(env_, server::kJournalDirectory, states));
  if (opened && opened->ok()) view_ = std::move(**opened);
}

std::vector<loglets::StoredBatch> DurableJournal::Read(const loglets::Remains& remains,
                                                       Offset end) {
  constexpr size_t kReadBytes = size_t{1} << 20;
  std::vector<loglets::StoredBatch> all;
  end = std::min(end, remains.tail);
  for (Offset at = remains.trim; at < end;) {
    const loglets::Remains::Place place = remains.find(at, end);
    if (place.from >= place.to) {
      at = std::max(place.next, at + 1);
      continue;
    }
    const auto read =
        RunTask(world_, env_, view_->Read(remains.stream, place.from, place.to, kReadBytes));
    if (!read || !read->ok()) break;
    const Offset from = at;
    for (loglets::StoredBatch& each : backup::ToBatches(remains, (*read)->entries, place)) {
      at = std::max(at, each.end());
      if (each.first < end) all.push_back(std::move(each));
    }
    if (at == from) break;
  }
  return all;
}

bool HoldsRecord(const std::vector<loglets::Remains>& streams, Offset at) {
  return std::ranges::any_of(streams, [at](const loglets::Remains& stream) {
    if (at >= stream.tail) return false;
    const loglets::Remains::Place place = stream.find(at, at + 1);
    return place.from < place.to;
  });
}

}  // namespace vlog::testing
