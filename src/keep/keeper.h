// Keeps one log: marks it, applies its retention, has it uploaded, and evicts what is in the store.
//
// Every node has one for each such log, and the chain names the node in charge. That node hands
// over when it fails, and the next one takes over when it is down. Two at once only repeat work.
#ifndef VLOG_KEEP_KEEPER_H_
#define VLOG_KEEP_KEEPER_H_

#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "async/task_group.h"
#include "keep/marker.h"

namespace vlog::keep {

// Thread rule: the Env's executor. The context outlives it, and Run() ends before it is destroyed.
class Keeper {
 public:
  Keeper(Context& context, std::shared_ptr<virtuallog::SharedLog> log);

  // Until Stop(), or until the log needs no keeper.
  Task<void> Run();
  void Stop();
  // Does all that is due and returns; with `upload`, also in the store. REQUIRES: Run() does not.
  Task<Status> Finish(bool upload);

  const virtuallog::SharedLog& log() const { return *log_; }
  Lsn tail() const { return marker_.tail(); }

 private:
  virtuallog::Keeping Known() const;
  Instant Now() const { return context_.env.scheduler().Now(); }
  Task<void> Lead();
  Task<void> StandBy();
  Task<Status> Tend(bool finish);
  Task<Status> Expire(bool finish);
  // Frees what is evicted, or both trimmed and archived. It needs no store.
  Task<Status> Release();
  // Evicts the records that are due and that the store has just returned intact.
  Task<Status> Evict(bool all);
  Task<Status> CheckTable();
  bool CheckIsDue() const;
  // Below it, records are to leave the nodes as soon as they are archived.
  Lsn EvictionTarget() const;
  bool UploadIsDue() const;
  Task<void> RunUpload();
  Task<Status> Upload(bool all);
  Task<Status> UploadRecords(bool all, Status* evicted);
  void ForgetUpload();
  Task<void> TellFault(Status why);

  Context& context_;
  const std::shared_ptr<virtuallog::SharedLog> log_;
  const std::shared_ptr<async::Event> news_;
  Marker marker_;
  bool stopping_ = false;
  std::optional<Instant> leads_since_;  // or since it last reported a fault
  std::optional<Instant> leaderless_since_;
  std::optional<Instant> failing_since_;
  Instant sample_at_;
  Status marked_;
  Instant expire_at_;
  Lsn expired_;
  Status expiry_;
  Lsn released_;

  std::optional<Status> uploaded_;  // none: not tried since this node is in charge
  Instant upload_at_;
  Duration backoff_{0};
  uint32_t faults_at_upload_ = 0;
  WallTime maintain_at_;
  Instant check_at_;
  Instant relieve_at_;
  // What the last check has saved in the table.
  std::tuple<std::string, virtuallog::ArchiveOptions, virtuallog::Retention, loglets::Policy,
             uint64_t>
      checked_;
  async::TaskGroup uploading_;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_KEEPER_H_
