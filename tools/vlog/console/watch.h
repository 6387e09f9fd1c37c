// Looks at a log and at the nodes of its cluster as long as somebody wants to know.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_WATCH_H_
#define VLOG_TOOLS_VLOG_CONSOLE_WATCH_H_

#include <string>

#include "async/task_group.h"
#include "client/cluster.h"
#include "vlog/console/picture.h"
#include "vlog/console/samples.h"

namespace vlog::cli::console {

// It asks each node for its status a few times a second, and the metastore for changes of the
// chain; nobody is asked when nobody has looked for some seconds. It changes nothing.
//
// Thread rule: the cluster's executor. The cluster outlives it. Await Stop() before destroying it.
class Watch {
 public:
  Watch(client::Cluster& cluster, std::string log);

  void Start();
  Task<void> Stop();

  // Somebody looks now.
  void Want();
  // Each node was asked since somebody began to look, and the metastore has had time to answer.
  [[nodiscard]] bool fresh() const;
  const Picture& picture() const { return picture_; }
  const Samples& samples() const { return samples_; }
  Version chain_version() const { return version_; }
  Duration Elapsed() const { return scheduler_.Now() - started_; }

 private:
  Task<void> FollowNode(NodeId number);
  Task<void> FollowChain();
  Task<void> TakeSamples();
  // Returns when somebody looks; false: it is over.
  Task<bool> Wanted();
  Task<void> AskMetastore();

  client::Cluster& cluster_;
  async::Scheduler& scheduler_;
  const std::string log_;
  const Instant started_;
  Picture picture_;
  Version version_;  // of the chain in the picture; 0: none is known
  Samples samples_;
  Instant wanted_since_ = started_;
  Instant wanted_until_;
  // When the last requests began that have ended.
  std::map<NodeId, Instant> nodes_asked_;
  Instant chain_asked_;
  bool over_ = false;
  async::Event wanted_;
  async::Event ended_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::console

#endif  // VLOG_TOOLS_VLOG_CONSOLE_WATCH_H_
