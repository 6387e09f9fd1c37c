#include "backup/salvaged_log.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "loglets/striped/layout_core.h"
#include "loglets/striped/pointer_core.h"
#include "server/kinds.h"
#include "server/stream_owners.h"

namespace vlog::backup {
namespace {

constexpr size_t kSalvageReadBytes = 1 << 20;
constexpr size_t kSalvagedBodyBytes = 16 << 20;

// An I/O error counts as corruption, so that another disk is tried.
Task<StatusOr<storage::JournalRead>> ReadPlace(const SalvagedPart* part,
                                               loglets::Remains::Place place, size_t max_bytes) {
  auto read = co_await part->journal->Read(part->remains.stream, place.from, place.to, max_bytes);
  if (!absl::IsDataLoss(read.status())) co_return std::move(read);
  storage::JournalRead lost;
  const storage::Stream* stream = part->journal->streams().Find(part->remains.stream);
  lost.lost_end = std::min(stream->corrupt.NextOutside(place.from), place.to);
  co_return std::move(lost);
}

// The batch that `pointer` stands for; none if no disk has its body.
Task<StatusOr<std::optional<Batch>>> FindBody(const std::vector<SalvagedPart>* stripes,
                                              Batch pointer) {
  loglets::striped::Pointer named = loglets::striped::ReadPointer(pointer);
  std::optional<Batch> found;
  for (const SalvagedPart& part : *stripes) {
    const loglets::Remains& remains = part.remains;
    bool within = named.offset >= remains.trim && named.offset < remains.tail;
    if (found || part.stripe != named.stripe || !within) continue;
    loglets::Remains::Place place = remains.find(named.offset, named.offset + 1);
    if (place.from >= place.to) continue;
    auto read = co_await ReadPlace(&part, place, 1);
    VLOG_CO_RETURN_IF_ERROR(read);
    std::vector<loglets::StoredBatch> bodies = ToBatches(remains, read->entries, place);
    if (!bodies.empty()) found = loglets::striped::Resolve(pointer, bodies.front().batch);
  }
  co_return std::move(found);
}

// Replaces the pointers among `batches`, and cuts them off where a body is missing or enough is
// read.
Task<Status> ResolvePointers(const std::vector<SalvagedPart>* stripes,
                             std::vector<loglets::StoredBatch>* batches) {
  size_t taken = 0;
  for (size_t bytes = 0; taken < batches->size() && bytes < kSalvagedBodyBytes; ++taken) {
    Batch& batch = (*batches)[taken].batch;
    if (!loglets::striped::IsPointer(batch)) continue;
    StatusOr<std::optional<Batch>> body = co_await FindBody(stripes, batch);
    VLOG_CO_RETURN_IF_ERROR(body);
    if (!body->has_value()) break;
    batch = body->value_or(Batch());
    bytes += batch.body.size();
  }
  batches->resize(taken);
  co_return absl::OkStatus();
}

class SalvagedLog final : public LogSource {
 public:
  SalvagedLog(const virtuallog::Chain& chain, std::vector<std::vector<SalvagedPart>> parts,
              size_t replicas, size_t write_quorum)
      : born_(chain.born()), first_(chain.first_lsn()) {
    extent_.policy = chain.policy();
    extent_.write_quorum = write_quorum;
    if (extent_.policy.copies == 0 && replicas > loglets::kUsualCopies)
      extent_.policy.copies = static_cast<uint32_t>(replicas);
    if (chain.ended()) extent_.ended = chain.last().made.reason;
    for (size_t i = 0; i < parts.size(); ++i) {
      const virtuallog::Segment& segment = chain.segments()[i];
      auto of_stripes =
          std::stable_partition(parts[i].begin(), parts[i].end(),
                                [](const SalvagedPart& part) { return part.stripe == 0; });
      std::vector<SalvagedPart> bodies(of_stripes, parts[i].end());
      parts[i].erase(of_stripes, parts[i].end());
      Add(segment.base, chain.EndOf(segment.index), std::move(parts[i]));
      if (loglets::striped::DecodeParts(segment.made.params).ok())
        segments_.back().stripes = std::move(bodies);
    }
    if (const virtuallog::Keeping* keeping = chain.keeping()) {
      first_ = std::min(std::max({first_, keeping->floor, keeping->evicted}), extent_.tail);
      extent_.retention = keeping->retention;
    }
    floor_ = first_;
    if (chain.archive() != nullptr) {
      // The loglets of an archived log trim what is evicted.
      floor_ = chain.keeping()->floor;
      Lsn committed = std::max(floor_, chain.archive()->end);
      if (committed > extent_.tail) segments_.push_back({extent_.tail, committed, {}});
      extent_.tail = segments_.back().end;
    }
  }

  SegmentIndex born() const override { return born_; }
  Task<StatusOr<Extent>> Measure() override { co_return extent_; }

  void Seek(Lsn to) override {
    if (std::exchange(next_, to) > to) at_ = 0;
  }

  Task<StatusOr<virtuallog::ReadItem>> Next() override {
    virtuallog::ReadItem item;
    if (next_ < std::max(floor_, first_)) {
      bool trimmed = next_ < floor_;
      item.gap = {next_, trimmed ? floor_ : first_,
                  trimmed ? virtuallog::Gap::Why::kTrimmed : virtuallog::Gap::Why::kDataLoss};
      next_ = item.gap->end;
      co_return item;
    }
    while (segments_[at_].end <= next_) ++at_;
    const Span& segment = segments_[at_];
    Offset from(next_ - segment.base);
    Offset resume(segment.end - segment.base);  // if no part has the record
    for (const SalvagedPart& part : segment.parts) {
      const loglets::Remains& remains = part.remains;
      if (from >= remains.tail) continue;
      loglets::Remains::Place place = remains.find(from, remains.tail);
      if (place.from >= place.to) {
        resume = std::min(resume, std::max(place.next, from + 1));
        continue;
      }
      StatusOr<storage::JournalRead> read = co_await ReadPlace(&part, place, kSalvageReadBytes);
      VLOG_CO_RETURN_IF_ERROR(read);
      std::vector<loglets::StoredBatch> batches = ToBatches(remains, read->entries, place);
      if (segment.stripes && !batches.empty()) {
        resume = std::min(resume, std::max(batches.front().end(), from + 1));
        Status resolved = co_await ResolvePointers(&*segment.stripes, &batches);
        VLOG_CO_RETURN_IF_ERROR(resolved);
        if (batches.empty()) continue;
      }
      item.runs = TakeRuns(segment.base, remains, std::move(batches));
      if (!item.runs.empty()) co_return item;
      resume = std::min(resume, from + (std::max(read->lost_end, place.from + 1) - place.from));
    }
    Lsn end = segment.base + resume.value();
    item.gap = virtuallog::Gap{std::exchange(next_, end), end, virtuallog::Gap::Why::kDataLoss};
    co_return item;
  }

 private:
  struct Span {
    Lsn base;
    Lsn end;
    std::vector<SalvagedPart> parts;  // each `tail` is cut to what may be used
    std::optional<std::vector<SalvagedPart>> stripes = {};  // of a striped segment
  };

  void Add(Lsn base, std::optional<Lsn> end, std::vector<SalvagedPart> parts) {
    Offset committed;
    for (const SalvagedPart& part : parts) committed = std::max(committed, part.remains.committed);
    auto by_rank = [](const SalvagedPart& a, const SalvagedPart& b) {
      return a.remains.rank > b.remains.rank;
    };
    std::stable_sort(parts.begin(), parts.end(), by_rank);
    Offset tail = committed;
    // Undecided records of the newest term. The other replicas stand in where the first is corrupt.
    std::vector<SalvagedPart> suffixes;
    for (SalvagedPart& part : parts) {
      loglets::Remains& remains = part.remains;
      if (remains.trim > Offset()) first_ = std::max(first_, base + remains.trim.value());
      bool newest = remains.rank && remains.rank->first == parts[0].remains.rank->first;
      if (newest && !end && remains.tail > committed) suffixes.push_back(part);
      if (remains.rank) remains.tail = remains.committed;
      if (end) remains.tail = std::min(remains.tail, Offset(*end - base));
      tail = std::max(tail, remains.tail);
    }
    extent_.confirmed = end.value_or(base + committed.value());
    segments_.push_back({base, end.value_or(base + tail.value()), std::move(parts)});
    if (!suffixes.empty()) {
      Offset last = suffixes[0].remains.tail;
      for (SalvagedPart& part : suffixes) part.remains.tail = std::min(part.remains.tail, last);
      segments_.push_back({base, base + last.value(), std::move(suffixes)});
    }
    extent_.tail = segments_.back().end;
    first_ = std::min(first_, extent_.tail);
  }

  // The batches from the one with the next record on, as long as they follow each other.
  std::vector<virtuallog::RecordRun> TakeRuns(Lsn base, const loglets::Remains& remains,
                                              std::vector<loglets::StoredBatch> batches) {
    std::vector<virtuallog::RecordRun> runs;
    for (auto stored = batches.begin(); stored != batches.end(); ++stored) {
      Lsn begin = base + stored->first.value();
      Lsn end = base + std::min(stored->end(), remains.tail).value();
      if (begin > next_ || end <= next_) break;
      virtuallog::RecordRun& run = runs.emplace_back();
      run.skipped = next_ - begin;
      run.begin = std::exchange(next_, end);
      run.end = end;
      run.first_id = {stored->batch.header.writer, stored->batch.header.first + run.skipped};
      run.body = std::move(stored->batch.body);
    }
    return runs;
  }

  std::vector<Span> segments_;
  Extent extent_;
  SegmentIndex born_;
  Lsn first_;  // the highest trim point of any disk
  Lsn floor_;  // the log's own
  Lsn next_;
  size_t at_ = 0;  // the segment with next_
};

}  // namespace

std::vector<loglets::StoredBatch> ToBatches(const loglets::Remains& remains,
                                            const std::vector<storage::Entry>& entries,
                                            const loglets::Remains::Place& place) {
  std::vector<loglets::StoredBatch> batches;
  for (const storage::Entry& entry : entries) {
    std::vector<loglets::StoredBatch> held;
    if (remains.to_batches) {
      held = remains.to_batches(entry, place);
    } else if (auto stored = remains.to_batch(entry)) {
      held.push_back(*std::move(stored));
    }
    auto sound = [](const loglets::StoredBatch& each) { return ValidateBatch(each.batch).ok(); };
    if (held.empty() || !std::ranges::all_of(held, sound)) break;
    batches.insert(batches.end(), held.begin(), held.end());
  }
  return batches;
}

std::vector<SalvagedPart> Salvage(storage::JournalView* journal, const LogletId& id,
                                  const loglets::Needs& needs) {
  const server::Hostables kinds = server::HostableKinds();
  std::vector<SalvagedPart> parts;
  for (uint32_t part = 0; part < needs.groups().size(); ++part) {
    for (loglets::Remains& remains :
         server::FindRemains(kinds, journal->streams(), loglets::PartOf(id, part)))
      parts.push_back({journal, std::move(remains), part});
  }
  return parts;
}

std::unique_ptr<LogSource> ReadSalvagedLog(const virtuallog::Chain& chain,
                                           std::vector<std::vector<SalvagedPart>> parts,
                                           size_t replicas, size_t write_quorum) {
  return std::make_unique<SalvagedLog>(chain, std::move(parts), replicas, write_quorum);
}

}  // namespace vlog::backup
