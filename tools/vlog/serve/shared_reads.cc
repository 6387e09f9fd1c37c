#include "vlog/serve/shared_reads.h"

namespace vlog::cli::serve {
namespace {

constexpr size_t kCacheBytes = size_t{32} << 20;
constexpr size_t kBytesBesideBlock = 400;
constexpr size_t kFetchBytes = 128 << 10;
// A log that is out of reach takes only some of the process's fetches.
constexpr size_t kMostFetches = 32;
constexpr size_t kMostFetchesOfLog = 4;
// A reader that no request waits for ends after so long.
constexpr Duration kReaderIdle = std::chrono::seconds(1);
// Only a tail check tells a quiet log from one that this gateway cannot reach.
constexpr Duration kQuietCheck = std::chrono::seconds(10);

std::shared_ptr<const Block> BlockOf(const virtuallog::ReadItem& item) {
  if (item.gap) return std::make_shared<Block>(Block{item.gap->begin, item.gap->end, item.gap});
  auto block = std::make_shared<Block>(Block{item.runs.front().begin, item.runs.back().end});
  for (const virtuallog::RecordRun& run : item.runs) {
    run.ForEach([&block](Lsn, std::string_view payload) {
      block->bytes += payload;
      block->starts.push_back(block->bytes.size());
    });
  }
  block->bytes.shrink_to_fit();
  return block;
}

}  // namespace

void ReadBudget::Cache(const std::shared_ptr<Blocks>& blocks,
                       const std::shared_ptr<const Block>& block) {
  (*blocks)[block->end] = block;
  cached_.push_back(
      {blocks, block,
       block->bytes.capacity() + block->starts.capacity() * sizeof(size_t) + kBytesBesideBlock});
  for (bytes_ += cached_.back().bytes; bytes_ > kCacheBytes && cached_.size() > 1;
       cached_.pop_front()) {
    bytes_ -= cached_.front().bytes;
    const auto owner = cached_.front().blocks.lock();
    if (const auto old = cached_.front().block.lock(); owner != nullptr && old != nullptr)
      owner->erase(old->end);
  }
}

std::shared_ptr<const Block> SharedReads::Find(Lsn lsn) const {
  const auto found = blocks_->upper_bound(lsn);
  return found != blocks_->end() && found->second->begin <= lsn ? found->second : nullptr;
}

Task<StatusOr<std::shared_ptr<const Block>>> SharedReads::Get(Lsn lsn, Lsn end, Instant deadline) {
  if (stopped_) co_return absl::CancelledError("the gateway is stopping");
  if (std::shared_ptr<const Block> cached = Find(lsn)) co_return cached;
  const bool first = !loads_.contains(lsn);
  if (first) loads_[lsn] = std::make_shared<Load>(scheduler());
  const std::shared_ptr<Load> load = loads_[lsn];
  load->end = std::max(load->end, end);
  if (++load->waiters == 1) load->changed.NotifyAll();
  if (first) tasks_.Spawn(Run(lsn));
  Status waited;
  while (waited.ok() && !load->result && !stopped_) waited = co_await load->changed.Wait(deadline);
  --load->waiters;
  if (load->result) co_return *load->result;
  if (stopped_) co_return absl::CancelledError("the gateway is stopping");
  const std::string repair = log_.DescribeRepairAt(lsn);
  co_return repair.empty() ? waited : Status(waited.code(), repair);
}

Task<void> SharedReads::Run(Lsn lsn) {
  const std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(lsn);
  reader->set_read_bytes(kFetchBytes);
  reader->set_continues();  // Each request has asked for the trim point.
  for (Instant heard = scheduler().Now();;) {
    const std::shared_ptr<Load> load = loads_.at(lsn);
    if (load->waiters == 0 && !stopped_)
      (void)co_await load->changed.Wait(scheduler().Now() + kReaderIdle);
    if (load->waiters == 0 || stopped_) break;
    StatusOr<std::shared_ptr<const Block>> block = co_await Fetch(reader.get(), load.get());
    if (absl::IsDeadlineExceeded(block.status())) {
      if (scheduler().Now() < heard + kQuietCheck) continue;
      const StatusOr<Lsn> tail = co_await log_.CheckTail();
      if (!tail.ok()) block = absl::AbortedError(Message(tail.status()));
    }
    heard = scheduler().Now();
    if (absl::IsDeadlineExceeded(block.status())) continue;
    // A repair may fill a gap.
    if (block.ok() && !(*block)->gap) budget_.Cache(blocks_, *block);
    load->result = block;
    load->changed.NotifyAll();
    const Lsn next = reader->position();
    if (!block.ok() || loads_.contains(next) || Find(next) != nullptr) break;
    loads_.erase(std::exchange(lsn, next));
    loads_[lsn] = std::make_shared<Load>(scheduler());
  }
  loads_.erase(lsn);
}

Task<StatusOr<std::shared_ptr<const Block>>> SharedReads::Fetch(virtuallog::Reader* reader,
                                                                const Load* load) {
  reader->set_expected_end(load->end);
  Status ready = co_await reader->AwaitMore(scheduler().Now() + kReaderIdle);
  while (ready.ok() && (budget_.fetches >= kMostFetches || fetches_ >= kMostFetchesOfLog)) {
    ready = co_await budget_.freed.Wait();
    if (load->waiters == 0) ready = absl::DeadlineExceededError("no request waits any longer");
  }
  VLOG_CO_RETURN_IF_ERROR(ready);
  ++budget_.fetches, ++fetches_;
  const StatusOr<virtuallog::ReadItem> item =
      co_await reader->Fetch(scheduler().Now() + kReaderIdle);
  --budget_.fetches, --fetches_;
  budget_.freed.NotifyAll();
  VLOG_CO_RETURN_IF_ERROR(item);
  co_return BlockOf(*item);
}

void SharedReads::Stop() {
  stopped_ = true;
  for (const auto& [lsn, load] : loads_) load->changed.NotifyAll();
}

Task<void> SharedReads::Close() {
  Stop();
  return tasks_.Join();
}

}  // namespace vlog::cli::serve
