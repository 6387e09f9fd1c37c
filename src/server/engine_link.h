// A node's client of the engine that engine.url names. It keeps the versions of the chains that the
// node has seen on its disk, so that a restored engine is noticed after a restart too, and keeps
// the node's address in the engine's root.
#ifndef VLOG_SERVER_ENGINE_LINK_H_
#define VLOG_SERVER_ENGINE_LINK_H_

#include <functional>
#include <memory>

#include "admin/node_status.h"
#include "async/task_group.h"
#include "loglets/factory.h"
#include "metastore/cluster/node_metastore.h"
#include "metastore/engine/engine_metastore.h"
#include "server/cluster_watch.h"
#include "server/log.h"
#include "storage/state_file.h"

namespace vlog::server {

// Thread rule: the Env's executor. Stop() is awaited before it is destroyed (a crash drops all).
class EngineLink {
 public:
  EngineLink(env::Env& env, std::shared_ptr<engine::Engine> engine, NodeId self, ClusterId cluster,
             std::function<Members()> members, Logger log);

  // Reads what the node has seen before.
  Task<Status> Start();
  // Also ends the calls that others have made to the engine.
  Task<void> Stop();

  const metastore::NodeEngine* for_metastore() const { return &for_metastore_; }
  // Adds the engine's loglet type, its chains and the consumers among them.
  void AddTo(loglets::LogletFactory* factory, WatchOptions* watch);

 private:
  Task<void> Keep();
  Task<Status> SaveVersions();
  Task<Status> Announce();

  env::Env& env_;
  const std::shared_ptr<engine::Engine> engine_;
  const NodeId self_;
  const ClusterId cluster_;
  const std::function<Members()> members_;
  Logger log_;
  metastore::EngineMetastore chains_;
  metastore::NodeEngine for_metastore_;
  std::unique_ptr<storage::StateFile> file_;
  bool stopping_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_ENGINE_LINK_H_
