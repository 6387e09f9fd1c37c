// The logs that a node has open because clients ask it to act on them.
#ifndef VLOG_SERVER_OPEN_LOGS_H_
#define VLOG_SERVER_OPEN_LOGS_H_

#include <map>
#include <memory>
#include <string>

#include "async/task_group.h"
#include "virtuallog/shared_log.h"

namespace vlog::server {

// Each is opened when it is first asked for, shared by all calls, and closed a while after the last
// one: so calls that come together read the chain once.
//
// Thread rule: the Env's executor. Env, metastore and factory outlive it; Close() is awaited before
// it is destroyed (a crash drops all).
class OpenLogs {
 public:
  OpenLogs(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory);

  // Held for as long as it is used. Errors as SharedLog::Open(); kNotFound also if the log of this
  // name is not the one with this Chain::born().
  Task<StatusOr<std::shared_ptr<virtuallog::SharedLog>>> Open(std::string name,
                                                              std::optional<SegmentIndex> born);
  // REQUIRES: nobody holds any.
  Task<void> Close();

 private:
  struct Entry {
    std::shared_ptr<virtuallog::SharedLog> log;
    Instant used;
  };
  Task<void> CloseIdle();
  Task<void> CloseOne(std::shared_ptr<virtuallog::SharedLog> log);

  env::Env& env_;
  metastore::Metastore& metastore_;
  loglets::LogletFactory& factory_;
  std::map<std::string, Entry> logs_;
  bool closing_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_OPEN_LOGS_H_
