// A place that holds logs by name: a directory or a cluster.
#ifndef VLOG_VIRTUALLOG_LOG_STORE_H_
#define VLOG_VIRTUALLOG_LOG_STORE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

class LogTable;

// A store keeps a deleted log only while such a pointer to it exists. It must not outlive the
// store.
using HeldLog = std::shared_ptr<SharedLog>;
using NameFilter = std::function<bool(const std::string& log)>;

// Thread rule: the Env's executor.
class LogStore {
 public:
  virtual ~LogStore() = default;

  // The log of this name, opened once and owned by the store. Without `create`, a missing log is
  // kNotFound.
  virtual Task<StatusOr<SharedLog*>> OpenLog(std::string name, bool create) = 0;
  virtual Task<StatusOr<std::vector<std::string>>> Logs() = 0;
  // See SharedLog::Delete().
  virtual Task<Status> DeleteLog(std::string name) = 0;
  virtual env::Env& env() = 0;
  // For requests about object stores and restores; may be null.
  virtual KeepService* keep_service() { return nullptr; }
  // Not 0 if a lock keeps other processes from writing. It differs each time the lock is taken.
  virtual uint64_t lock_id() const { return 0; }
  // DeleteLog() with options. A store of another program may ignore them.
  virtual Task<Status> DeleteLog(std::string name, DeleteOrder /*order*/) {
    return DeleteLog(std::move(name));
  }
  // OpenLog() with `create`, and with OpenOptions::attempts, which outlives the task.
  virtual Task<StatusOr<SharedLog*>> AttemptToCreate(std::string name, Condition* /*attempts*/) {
    return OpenLog(std::move(name), /*create=*/true);
  }
  // As OpenLog(), or with `create` as AttemptToCreate(), for callers that say how long they need
  // it.
  virtual Task<StatusOr<HeldLog>> HoldLog(std::string name, Condition* create) {
    Task<StatusOr<SharedLog*>> opening = create == nullptr
                                             ? OpenLog(std::move(name), /*create=*/false)
                                             : AttemptToCreate(std::move(name), create);
    const StatusOr<SharedLog*> log = co_await std::move(opening);
    VLOG_CO_RETURN_IF_ERROR(log);
    co_return HeldLog(HeldLog(), *log);
  }
  // Internal; null if the store frees no logs.
  virtual LogTable* open_logs() { return nullptr; }
  // Those of Logs() whose names are wanted. It makes no request for the others.
  virtual Task<StatusOr<std::vector<std::string>>> LogsNamed(NameFilter wanted) {
    StatusOr<std::vector<std::string>> logs = co_await Logs();
    if (logs.ok()) std::erase_if(*logs, std::not_fn(wanted));
    co_return logs;
  }
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_LOG_STORE_H_
