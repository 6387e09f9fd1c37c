// Deletes on this node what no chain holds any more: segments that were truncated, or replaced
// while they were empty (protocols 2).
//
// Each node sweeps its own disk, by itself and without hurry. An index that one chain passes over
// is in no later chain, so an old chain only lets something stay for longer; what was deleted stays
// deleted (the kinds keep tombstones).
//
// It also tells the hosts what the chain has sealed: who was away then may lack the end of it.
//
// And it deletes what nobody created: registers of logs that are not in the directory, and, where
// there are many, empty loglets that belong to no log. A few of those always stay: they may be
// parts of a loglet that a kind made of several, or of a log that is being created.
#ifndef VLOG_SERVER_SEGMENT_SWEEP_H_
#define VLOG_SERVER_SEGMENT_SWEEP_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/task_group.h"
#include "loglets/host.h"
#include "metastore/metastore.h"
#include "server/log.h"
#include "server/surplus_replicas.h"
#include "virtuallog/chain.h"

namespace vlog::server {

// Of loglets that belong to no log.
struct SweepBounds {
  size_t strangers = 1000;         // so many stay, whatever they are
  size_t most_strangers = 20'000;  // that came since the start: beyond that there are no new ones
  Duration forget_after = std::chrono::hours(1);  // no other goes sooner
};

// Thread rule: the Env's executor. Env, metastore, hosts and surplus outlive it; Stop() is awaited
// before it is destroyed (a crash drops all).
class SegmentSweep {
 public:
  struct Options {
    // The newest version of a log's chain that this node knows, perhaps old; 0: it is not told of
    // it.
    std::function<Version(const std::string& log)> known_version;
    // Deletes the registers of logs that are not among those that the function reads.
    using ListLogs = std::function<Task<StatusOr<std::vector<std::string>>>()>;
    std::function<Task<Status>(ListLogs list)> forget_registers;
    // How many streams the journal has.
    std::function<size_t()> streams;
    SweepBounds bounds;
  };
  SegmentSweep(env::Env& env, metastore::Metastore& metastore,
               std::vector<loglets::KindHost*> hosts, SurplusReplicas& surplus, Options options,
               Logger log);
  void Start();
  // Ends when what it has asked of the metastore and of the hosts has ended.
  Task<void> Stop();
  // Whether there is room for a loglet of which this node has nothing. Where too many belong to no
  // log, only logs that exist get new ones.
  bool Takes(const LogletId& id) const;

 private:
  using Hosted = HostedReplica;

  Task<void> Run();
  HostedLogs FindHosted() const;
  // What is not hosted any more is no matter of this sweep.
  void Prune(const HostedLogs& logs);
  // Whether its chain may be another one than at the last sweep.
  bool IsDue(const std::string& log) const;
  Task<Status> Sweep(std::string log, std::vector<Hosted> hosted);
  Task<Status> CarryOut(std::string log, virtuallog::Chain chain);
  // `chain`: none if there is no such log.
  Task<Status> ForgetStrangers(std::vector<Hosted> hosted, std::optional<virtuallog::Chain> chain);
  Task<void> ForgetRegisters();

  env::Env& env_;
  metastore::Metastore& metastore_;
  const std::vector<loglets::KindHost*> hosts_;
  SurplusReplicas& surplus_;
  const Options options_;
  Logger log_;
  Duration read_every_;    // each register
  size_t judged_streams_;  // that the journal had when the last sweep began
  // Loglets that were here at the start and have not been found in a chain. Some of them may stay
  // for ever: nobody may forget a vote while another one could be asked for.
  std::set<LogletId> inherited_;
  size_t newcomers_ = 0;  // strangers that were not here at the start, as of the last sweep
  struct Swept {
    Version version;                       // the newest chain that was carried out
    Instant at;                            // when the register was read last
    Instant judged_at;                     // when its loglets were compared with the chain
    std::optional<Instant> missing_since;  // there has been no chain
  };
  std::map<std::string, Swept> swept_;
  std::map<LogletId, Instant> strangers_;  // loglets that belong to no log, since when
  std::set<LogletId> leaving_;             // those of them that are being forgotten
  Instant registers_at_;                   // when they were looked through
  bool stopping_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_SEGMENT_SWEEP_H_
