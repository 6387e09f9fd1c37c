// The open logs of a directory or a cluster client. Each is opened once, and a deleted one is freed
// once nothing uses it.
#ifndef VLOG_VIRTUALLOG_LOG_TABLE_H_
#define VLOG_VIRTUALLOG_LOG_TABLE_H_

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "virtuallog/log_store.h"

namespace vlog::virtuallog {

// Thread rule: the Env's executor, which outlives it. A HeldLog may be copied and dropped on any
// thread. Await Close() before destroying it.
class LogTable {
 public:
  explicit LogTable(env::Env& env);

  // Null if no log of this name is open, or if that one was deleted.
  HeldLog Find(const std::string& name);
  // If another caller has added the log meanwhile, that one's object counts.
  Task<HeldLog> Add(std::unique_ptr<SharedLog> log);
  // For callers that get a plain pointer, which stays valid until Close().
  Task<StatusOr<SharedLog*>> Pin(Task<StatusOr<HeldLog>> opening);
  // After an attempt to delete the log of this name, so that its users here learn of it.
  Task<void> NoteDeletion(std::string name);
  void ForEach(const std::function<void(SharedLog&)>& visit);

  void StopFreeing();
  Task<void> Close();

  // Closes what was built on a log without holding it. May be null.
  std::function<Task<void>(SharedLog*)> before_free;
  // No log of this name is open any more. May be null.
  std::function<void(const std::string&)> after_free;

 private:
  struct Entry {
    std::unique_ptr<SharedLog> log;
    HeldLog use;  // does not own the log, and only counts its users
    Instant checked_at;
  };
  using Entries = std::map<std::string, Entry>;

  Entries::iterator Retire(Entries::iterator entry);
  void SweepSoon();
  Task<void> Sweep();
  Task<void> CheckUnused();
  Task<void> FreeUnused();

  env::Env& env_;
  Entries open_;
  std::list<Entry> deleted_;  // to be freed
  std::set<const SharedLog*> pinned_;
  std::vector<std::unique_ptr<SharedLog>> kept_;  // deleted, but pinned
  size_t checks_due_ = 0;
  std::string checked_last_;
  Duration pause_{0};  // before the next sweep
  bool stopped_ = false;
  async::Event wake_;
  async::TaskGroup sweeping_;
};

// LogStore::HoldLog() of a log that is created if it is missing, unless `gate` has closed.
Task<StatusOr<HeldLog>> HoldOrCreate(LogStore* store, std::string name, SharedGate gate);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_LOG_TABLE_H_
