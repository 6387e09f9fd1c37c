// The records of one log, read once for all who ask for them.
//
// Requests for one position share a reader, and a cache of the process holds the newest blocks. No
// client has a queue: one that falls behind the cache has its records read again.
#ifndef VLOG_TOOLS_VLOG_SERVE_SHARED_READS_H_
#define VLOG_TOOLS_VLOG_SERVE_SHARED_READS_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include "virtuallog/shared_log.h"

namespace vlog::cli::serve {

// Consecutive records, or one gap.
struct Block {
  Lsn begin;
  Lsn end;
  std::optional<virtuallog::Gap> gap = {};
  std::string bytes = {};
  std::vector<size_t> starts = {0};  // in `bytes`, of each record and of the end

  [[nodiscard]] std::string_view Record(Lsn lsn) const {
    return std::string_view(bytes).substr(starts[lsn - begin],
                                          starts[lsn - begin + 1] - starts[lsn - begin]);
  }
};
using Blocks = std::map<Lsn, std::shared_ptr<const Block>>;  // by their ends

// What the logs of a process share.
class ReadBudget {
 public:
  explicit ReadBudget(async::Scheduler& scheduler) : freed(scheduler), unpinned(scheduler) {}
  // Adds the block, and evicts the oldest ones of any log.
  void Cache(const std::shared_ptr<Blocks>& blocks, const std::shared_ptr<const Block>& block);
  [[nodiscard]] size_t bytes() const { return bytes_ + pinned; }

  size_t fetches = 0;
  async::Event freed;
  size_t pinned = 0;  // bytes of the blocks that streams hold outside the cache
  async::Event unpinned;

 private:
  struct Cached {
    std::weak_ptr<Blocks> blocks;
    std::weak_ptr<const Block> block;
    size_t bytes;
  };
  std::deque<Cached> cached_;
  size_t bytes_ = 0;
};

// Thread rule: the log's executor. The log and the budget outlive it. Await Close() first.
class SharedReads {
 public:
  SharedReads(virtuallog::SharedLog& log, ReadBudget& budget)
      : log_(log), budget_(budget), tasks_(log.env().scheduler()) {}

  // The block with `lsn`; null if none is cached. A caller that keeps it counts it as pinned.
  [[nodiscard]] std::shared_ptr<const Block> Find(Lsn lsn) const;
  // The same, but it reads or waits for it. The caller will stop at `end`, so little is read
  // beyond. Errors as virtuallog::Reader::Next().
  Task<StatusOr<std::shared_ptr<const Block>>> Get(Lsn lsn, Lsn end, Instant deadline);
  [[nodiscard]] ReadBudget& budget() const { return budget_; }
  // Get() fails from now on.
  void Stop();
  Task<void> Close();

 private:
  // The read of one position.
  struct Load {
    explicit Load(async::Scheduler& scheduler) : changed(scheduler) {}
    async::Event changed;
    size_t waiters = 0;
    Lsn end;  // the highest one that a caller has named
    std::optional<StatusOr<std::shared_ptr<const Block>>> result;
  };
  // Serves the load at `lsn`, and the following ones while they are asked for.
  Task<void> Run(Lsn lsn);
  Task<StatusOr<std::shared_ptr<const Block>>> Fetch(virtuallog::Reader* reader, const Load* load);
  [[nodiscard]] async::Scheduler& scheduler() const { return log_.env().scheduler(); }

  virtuallog::SharedLog& log_;
  ReadBudget& budget_;
  const std::shared_ptr<Blocks> blocks_ = std::make_shared<Blocks>();
  std::map<Lsn, std::shared_ptr<Load>> loads_;
  size_t fetches_ = 0;
  bool stopped_ = false;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_SHARED_READS_H_
