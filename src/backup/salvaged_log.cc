#include "backup/salvaged_log.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace vlog::backup {
namespace {

constexpr size_t kSalvageReadBytes = 1 << 20;

class SalvagedLog final : public LogSource {
 public:
  SalvagedLog(const virtuallog::Chain& chain, std::vector<std::vector<SalvagedPart>> parts)
      : first_(chain.first_lsn()) {
    extent_.policy = chain.policy();
    if (chain.ended()) extent_.ended = chain.last().made.reason;
    for (size_t i = 0; i < parts.size(); ++i) {
      const virtuallog::Segment& segment = chain.segments()[i];
      Add(segment.base, chain.EndOf(segment.index), std::move(parts[i]));
    }
    if (const virtuallog::Keeping* keeping = chain.keeping()) {
      first_ = std::min(std::max({first_, keeping->floor, keeping->evicted}), extent_.tail);
    }
  }

  Task<StatusOr<Extent>> Measure() override { co_return extent_; }

  Task<StatusOr<virtuallog::ReadItem>> Next() override {
    virtuallog::ReadItem item;
    if (next_ < first_) {
      item.gap =
          virtuallog::Gap{std::exchange(next_, first_), first_, virtuallog::Gap::Why::kTrimmed};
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
      StatusOr<storage::JournalRead> read =
          co_await part.journal->Read(remains.stream, place.from, place.to, kSalvageReadBytes);
      VLOG_CO_RETURN_IF_ERROR(read);
      item.runs = TakeRuns(segment.base, remains, read->entries);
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
  };

  void Add(Lsn base, std::optional<Lsn> end, std::vector<SalvagedPart> parts) {
    Offset committed;
    for (const SalvagedPart& part : parts) committed = std::max(committed, part.remains.committed);
    auto by_rank = [](const SalvagedPart& a, const SalvagedPart& b) {
      return a.remains.rank > b.remains.rank;
    };
    std::stable_sort(parts.begin(), parts.end(), by_rank);
    Offset tail = committed;
    std::optional<SalvagedPart> suffix;
    for (SalvagedPart& part : parts) {
      loglets::Remains& remains = part.remains;
      if (remains.trim > Offset()) first_ = std::max(first_, base + remains.trim.value());
      if (remains.rank && !end && !suffix && remains.tail > committed) suffix = part;
      if (remains.rank) remains.tail = remains.committed;
      if (end) remains.tail = std::min(remains.tail, Offset(*end - base));
      tail = std::max(tail, remains.tail);
    }
    extent_.confirmed = end.value_or(base + committed.value());
    segments_.push_back({base, end.value_or(base + tail.value()), std::move(parts)});
    if (suffix) segments_.push_back({base, base + suffix->remains.tail.value(), {*suffix}});
    extent_.tail = segments_.back().end;
    first_ = std::min(first_, extent_.tail);
  }

  // The batches from the one with the next record on, as long as they follow each other.
  std::vector<virtuallog::RecordRun> TakeRuns(Lsn base, const loglets::Remains& remains,
                                              const std::vector<storage::Entry>& entries) {
    std::vector<virtuallog::RecordRun> runs;
    for (const storage::Entry& entry : entries) {
      std::optional<loglets::StoredBatch> stored = remains.to_batch(entry);
      if (!stored || !ValidateBatch(stored->batch).ok()) break;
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
  Lsn first_;  // the highest trim point of any disk
  Lsn next_;
  size_t at_ = 0;  // the segment with next_
};

}  // namespace

std::unique_ptr<LogSource> ReadSalvagedLog(const virtuallog::Chain& chain,
                                           std::vector<std::vector<SalvagedPart>> parts) {
  return std::make_unique<SalvagedLog>(chain, std::move(parts));
}

}  // namespace vlog::backup
