// One run of a node with all built-in loglet types, on a real disk and network. vlogd adds flags,
// signals and exit codes to it, and vlog::Member a thread.
#ifndef VLOG_MEMBER_NODE_RUN_H_
#define VLOG_MEMBER_NODE_RUN_H_

#include <boost/asio/any_io_executor.hpp>
#include <functional>
#include <memory>

#include "server/node.h"

namespace vlog::member {

// Thread rule: the executor's. Destroy it once its loop has run on after Run().
class NodeRun {
 public:
  struct Hooks {
    std::function<void(const Status&)> started;  // it listens, or cannot start
    std::function<void()> stopping;
  };

  // Logs to standard error.
  NodeRun(boost::asio::any_io_executor executor, const server::LoadedConfig& loaded,
          engine::Driver engine_driver, keep::Driver archive_driver);

  // Starts the node, serves until RequestStop() or a failure, and stops it. Returns the first
  // error.
  Task<Status> Run(Hooks hooks);
  // Requests that have arrived get a few seconds, but only until `deadline`.
  void RequestStop(Instant deadline = Instant::Max());

  // Null unless it runs.
  server::Node* node() { return node_.get(); }
  const server::Logger& log() const { return log_; }
  env::Network& network() { return env_->network(); }
  async::Scheduler& scheduler() { return env_->scheduler(); }

 private:
  Task<Status> Start();
  Task<void> TellReady();
  Task<void> WatchFailure();

  const server::NodeConfig config_;
  const engine::Driver engine_driver_;
  const keep::Driver archive_driver_;
  std::unique_ptr<env::Env> env_;
  server::Logger log_;
  async::Event changed_;
  async::TaskGroup tasks_;
  std::unique_ptr<server::Node> node_;
  bool stop_ = false;
  Instant stop_by_ = Instant::Max();
  Status failure_;
};

}  // namespace vlog::member

#endif  // VLOG_MEMBER_NODE_RUN_H_
