// The logs that the gateway has open. One that no request uses is closed after a while.
#ifndef VLOG_TOOLS_VLOG_SERVE_HANDLES_H_
#define VLOG_TOOLS_VLOG_SERVE_HANDLES_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include "virtuallog/log_store.h"
#include "vlog/serve/request.h"
#include "vlog/serve/shared_reads.h"

namespace vlog::cli::serve {

// A directory or a cluster. It outlives the gateway.
struct Backend {
  virtuallog::LogStore* store = nullptr;
  std::function<Task<StatusOr<std::unique_ptr<virtuallog::SharedLog>>>(std::string name,
                                                                       bool create)>
      open;
  // What positions may name the store by, once a log is open. New positions get the first, which
  // changes when the store is restored or created again.
  std::function<std::vector<uint64_t>()> identities;
  std::function<Task<Status>()> probe = nullptr;  // see Health
};

// Whether it has the format of a state machine, workflow, cursor or lease.
bool IsStateRecord(std::string_view record);

class Handle {
 public:
  Handle(std::unique_ptr<virtuallog::SharedLog> opened, const Backend& backend, ReadBudget& budget);

  // Both refuse the log of a state machine, workflow, cursor or lease. For an append, the verdict
  // on a log with records may be some seconds old.
  Task<Status> CheckDelete();
  Task<Status> CheckAppend();
  // Appends wait until the log answers again, because the client library may still hold this one.
  void NoteUnknownAppend() { doubtful_ = true; }
  // kNotFound if the log is deleted.
  Task<StatusOr<Lsn>> Tail();
  [[nodiscard]] std::string PositionOf(Lsn lsn) const { return absl::StrCat(prefix_, lsn.value()); }
  // Status 410 for a position of another log.
  [[nodiscard]] Status Check(const std::optional<Position>& position) const;
  void RenewPrefix() { prefix_ = PrefixOf(backend_.identities().front()); }

  const std::unique_ptr<virtuallog::SharedLog> log;
  const std::unique_ptr<virtuallog::Appender> appender;
  SharedReads reads;
  Instant used_at;

 private:
  Task<void> Judge();
  Task<StatusOr<bool>> EndsWithState();
  [[nodiscard]] Status VerdictOn(const StatusOr<bool>& has_state) const;
  [[nodiscard]] Instant Now() const { return log->env().scheduler().Now(); }
  [[nodiscard]] std::string PrefixOf(uint64_t store) const;

  const Backend& backend_;
  const SegmentIndex born_;
  std::string prefix_;  // as Position's
  Status verdict_;
  std::optional<Instant> judged_at_;    // none until a verdict rests on records
  std::optional<Instant> await_until_;  // set while Judge() runs
  async::Event judged_;
  bool doubtful_ = false;
};

// Thread rule: the store's executor. Await Close() before destroying it.
class Handles {
 public:
  explicit Handles(Backend backend);

  // A handle stays open while the caller holds it.
  Task<StatusOr<std::shared_ptr<Handle>>> Open(std::string name, bool create);
  // Call it about once a second.
  void Tick();
  [[nodiscard]] size_t size() const { return open_.size(); }
  [[nodiscard]] size_t record_bytes() const { return budget_.bytes(); }
  void StopReads();
  // REQUIRES: no caller holds a handle.
  Task<void> Close();

 private:
  struct Opening {
    explicit Opening(async::Scheduler& scheduler) : done(scheduler) {}
    async::Event done;
    Status result;
  };
  Task<void> CloseHandle(std::shared_ptr<Handle> handle);
  void CloseUnusedSince(Instant then);

  const Backend backend_;
  async::Scheduler& scheduler_;
  ReadBudget budget_;
  std::multimap<std::string, std::shared_ptr<Handle>>
      open_;  // all but the last of a name are deleted
  std::map<std::string, std::shared_ptr<Opening>> opening_;
  async::TaskGroup closing_;
};

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_HANDLES_H_
