// Reads the state of the cluster's consumers every few seconds, for the node's metrics.
#ifndef VLOG_SERVER_CONSUMER_WATCH_H_
#define VLOG_SERVER_CONSUMER_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "async/event.h"
#include "async/task_group.h"
#include "loglets/factory.h"
#include "metastore/metastore.h"
#include "virtuallog/consumer_log.h"

namespace vlog::server {

class OpenLogs;

// Thread rule: as OpenLogs, with Stop() for Close().
class ConsumerWatch {
 public:
  // What the node's own copy of the log catalog names, so that a cluster without consumers pays
  // nothing.
  using Known = std::function<std::vector<virtuallog::ConsumerName>()>;

  ConsumerWatch(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
                Known known);
  ~ConsumerWatch();

  void Start();
  Task<void> Stop();
  const std::vector<ConsumerStatus>& consumers() const { return consumers_; }

 private:
  Task<void> Run();
  Task<std::optional<ConsumerStatus>> Look(virtuallog::ConsumerName name);

  env::Env& env_;
  metastore::Metastore& metastore_;
  loglets::LogletFactory& factory_;
  const Known known_;
  std::unique_ptr<OpenLogs> logs_;  // from the first consumer on
  std::vector<ConsumerStatus> consumers_;
  bool stopping_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_CONSUMER_WATCH_H_
