#include "env/real/callback_threads.h"

#include <algorithm>
#include <map>
#include <mutex>

namespace vlog::env {
namespace {

thread_local CallbackThreads this_callback_thread;

bool Includes(CallbackThreads target, CallbackThreads thread) {
  return thread.store != nullptr && target.store == thread.store &&
         (thread.machine == nullptr || target.machine == thread.machine ||
          target.machine == target.store);
}

// It has no cycle, because the wait that would close one is refused.
struct WaitGraph {
  struct Edge {
    CallbackThreads waiter;
    CallbackThreads target;
  };

  // Never destroyed, because callbacks may run while the process exits.
  static WaitGraph& OfProcess() {
    static auto* graph = new WaitGraph();
    return *graph;
  }

  [[nodiscard]] bool Reaches(CallbackThreads from, CallbackThreads thread) const {
    return Includes(from, thread) || std::ranges::any_of(edges, [&](const auto& each) {
             return Includes(from, each.second.waiter) && Reaches(each.second.target, thread);
           });
  }

  std::mutex mutex;
  std::map<const CallbackWait*, Edge> edges;
};

}  // namespace

void MarkCallbackThread(CallbackThreads as) { this_callback_thread = as; }

bool IsCallbackThread(CallbackThreads of) { return Includes(of, this_callback_thread); }

CallbackWait::CallbackWait(CallbackThreads target) {
  if (this_callback_thread.store == nullptr) return;
  WaitGraph& graph = WaitGraph::OfProcess();
  std::lock_guard lock(graph.mutex);
  if (graph.Reaches(target, this_callback_thread)) {
    allowed_ = absl::FailedPreconditionError(
        "this blocking call is not allowed in a callback such as Apply() or Read(), where it "
        "would deadlock; make it on another thread");
  } else {
    graph.edges[this] = {this_callback_thread, target};
  }
}

CallbackWait::~CallbackWait() {
  if (this_callback_thread.store == nullptr) return;
  WaitGraph& graph = WaitGraph::OfProcess();
  std::lock_guard lock(graph.mutex);
  graph.edges.erase(this);
}

Instant MonotonicNow() { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace vlog::env
