// Carries out what a console is asked to do, and tells how it goes.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_ORDER_BOOK_H_
#define VLOG_TOOLS_VLOG_CONSOLE_ORDER_BOOK_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "async/task_group.h"
#include "vlog/console/order.h"
#include "vlog/own_nodes.h"

namespace vlog::cli::console {

// Thread rule: the cluster's executor. All that it is given outlives it. Await Join() before
// destroying it.
class OrderBook {
 public:
  // `own`: nodes that may be killed; null: none. `strike` may be null. `tell` gets a line for each
  // order that has ended.
  OrderBook(client::Cluster& cluster, std::string log, OwnNodes* own, Striker strike,
            std::function<void(const std::string&)> tell);

  // Begins it; returns its number. kUnavailable: too many are under way.
  StatusOr<uint64_t> Begin(Order order);
  // What became of the newest ones, for the page.
  std::string Json() const;
  // {"1": "running", "2": "paused", "3": "down"}, of the nodes that may be killed.
  [[nodiscard]] std::string ProcessesJson() const;
  // Ends at once if the cluster is closed.
  Task<void> Join() { return tasks_.Join(); }

 private:
  struct Entry {
    uint64_t number;
    Order order;
    std::vector<std::string> lines = {};
    bool over = false;
    Status end = {};
  };
  using EntryPtr = std::shared_ptr<Entry>;

  Task<void> Carry(EntryPtr entry);
  Task<Status> Do(EntryPtr entry);
  Task<Status> Swap(EntryPtr entry);
  Task<Status> Drain(EntryPtr entry);
  Task<Status> Strike(Order order);
  [[nodiscard]] std::string StateOf(NodeId node) const;

  client::Cluster& cluster_;
  const std::string log_;
  OwnNodes* const own_;
  const Striker strike_;
  const std::function<void(const std::string&)> tell_;
  std::deque<EntryPtr> actions_;
  std::deque<EntryPtr> dry_runs_;
  size_t acting_ = 0;
  uint64_t last_ = 0;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::console

#endif  // VLOG_TOOLS_VLOG_CONSOLE_ORDER_BOOK_H_
