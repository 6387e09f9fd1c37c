// The keepers of a node or a directory, and its answers to requests about retention and archives.
#ifndef VLOG_KEEP_KEEPERS_H_
#define VLOG_KEEP_KEEPERS_H_

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "keep/keeper.h"
#include "keep/refill.h"

namespace vlog::keep {

// One log, for metrics.
struct KeptLog {
  std::shared_ptr<const virtuallog::Chain> chain;
  Lsn tail;  // as far as this node knows
};

// Thread rule: the Env's executor. Env, metastore and factory outlive it. Stop() and Join() come
// before it is destroyed (a crash drops all).
class Keepers final : public virtuallog::KeepService {
 public:
  Keepers(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
          KeepOptions options);

  // Starts the log's keeper, unless it runs.
  void Keep(const std::string& log);
  // The caller has checked the rights.
  Task<StatusOr<virtuallog::KeepReply>> Serve(virtuallog::KeepRequest request) override;
  std::map<std::string, KeptLog> logs() const;

  // Stops all keepers, and has each do what is due; see Keeper::Finish(). Returns the first error.
  Task<Status> Finish(bool upload);
  void Stop();
  Task<void> Join() { return tasks_.Join(); }

 private:
  using Log = std::shared_ptr<virtuallog::SharedLog>;
  Task<void> Run(std::string name);
  Task<Status> Change(Log log, virtuallog::KeepRequest request);
  Task<Status> SetRetention(Log log, virtuallog::KeepRequest request);
  Task<Status> SetArchive(Log log, virtuallog::KeepRequest request);
  Task<Status> StartArchive(Log log, virtuallog::KeepRequest request);
  // Whether every node can serve the log, and reads `request.table` if there is one.
  Task<Status> CheckNodes(virtuallog::KeepRequest request);
  Task<Status> CheckUnused(virtuallog::KeepRequest request);

  // A restore, repair or recall; in transfers.cc. A step that does not find it here starts it
  // again, and skips what is copied.
  struct Transfer {
    virtuallog::KeepRequest request;
    Log log;
    std::unique_ptr<TableRestore> table;
    bool planned = false;
    // Of a recall, up to the `end` of the segment `first`. Of a restore, see StopCursor().
    std::unique_ptr<LogSource> source;
    virtuallog::Segment first;
    Lsn end;
    std::unique_ptr<Refill> refill;
    virtuallog::KeepReply refilled;
  };
  using Step = Task<StatusOr<virtuallog::KeepReply>>;
  Step Continue(virtuallog::KeepRequest request);
  Step Restore(Transfer* transfer);
  Task<StatusOr<bool>> IsRestored(virtuallog::KeepRequest request);
  Task<Status> PlanRestore(Transfer* transfer);
  Task<Status> CreateRestored(Transfer* transfer);
  Step Repair(Transfer* transfer);
  Step Recall(Transfer* transfer);
  Task<Status> PlanRecall(Transfer* transfer);

  Context context_;
  metastore::Metastore& metastore_;
  std::map<std::string, std::shared_ptr<Keeper>> keepers_;  // null while the log is opened
  std::set<std::string> asked_;    // for which Keep() was called since their chains were read
  std::list<Transfer> transfers_;  // between two steps, the oldest first
  bool stopping_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_KEEPERS_H_
