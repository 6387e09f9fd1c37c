// Kinds of loglets, by name. The virtual log knows a kind only through this.
#ifndef VLOG_LOGLETS_FACTORY_H_
#define VLOG_LOGLETS_FACTORY_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/round_trip.h"
#include "loglets/copies.h"
#include "loglets/kind.h"
#include "loglets/loglet.h"
#include "loglets/placement.h"

namespace vlog::virtuallog {
class KeepService;
class SharedLog;
}  // namespace vlog::virtuallog

namespace vlog::loglets {

// A node whose disk has no room for more records.
struct FullDisk {
  NodeId node;
  std::string what;  // for people: what to do about it
};
struct FullDisks {
  std::vector<FullDisk> nodes;
  bool chains = false;      // so many are full that chains may not change any more
  std::string engine = {};  // why the engine that has the chains takes no writes; "" if it does
};
// Asks all nodes; who does not answer soon is none.
using AskFullDisks = std::function<Task<FullDisks>()>;

// What the voters of a cluster say the time is.
struct NodeClocks {
  struct Answer {
    NodeId node;
    Duration epoch;  // its wall clock minus the asker's Env::NowWithSleep()
    Duration round_trip;
  };
  size_t voters = 0;
  size_t older = 0;  // that answered, and are of a version that does not tell the time
  std::vector<Answer> answers;
};
using AskClocks = std::function<Task<NodeClocks>()>;

class LogletFactory {
 public:
  // REQUIRES: no kind of this name is registered.
  void Register(std::unique_ptr<LogletKind> kind);
  // The same, but a program's own kind of this name wins, whichever is registered first.
  void RegisterDefault(std::unique_ptr<LogletKind> kind);
  // kInvalidArgument, with the names of those that exist, if there is no such kind.
  StatusOr<LogletKind*> Find(const std::string& name) const;
  std::vector<std::string> names() const;

  // As Find(), but for a kind that is missing it first awaits `load`, which may register it, or
  // return a better error.
  Task<StatusOr<LogletKind*>> Load(std::string name) const;
  using Loader = std::function<Task<Status>(std::string name)>;
  void TellLoader(Loader load) { load_ = std::move(load); }

  // For whoever waits long for an append and must tell a person why. Not set: nobody is asked.
  void TellFullDisks(AskFullDisks ask) { full_disks_ = std::move(ask); }
  const AskFullDisks& full_disks() const { return full_disks_; }

  // For state machines, which check their clock against the nodes'. Not set: there are no nodes.
  void TellClocks(AskClocks ask) { clocks_ = std::move(ask); }
  const AskClocks& clocks() const { return clocks_; }

  // The network between this process and its loglets, for the timeouts of the virtual log. Not set:
  // a local one.
  void TellRoundTrip(std::function<RoundTrip()> ask) { round_trip_ = std::move(ask); }
  RoundTrip round_trip() const { return round_trip_ ? round_trip_() : RoundTrip(); }

  // The size of the largest record that the nodes accept. Not set, or 0: they do not say.
  void TellRecordLimit(std::function<size_t()> ask) { record_limit_ = std::move(ask); }
  size_t record_limit() const { return record_limit_ ? record_limit_() : 0; }

  // Serves the archived records of all logs that are opened with this factory, and outlives them.
  void TellKeepService(virtuallog::KeepService* service) { keep_service_ = service; }
  virtuallog::KeepService* keep_service() const { return keep_service_; }
  // Finds the first record below `tail` that a state machine on the log needs, at which
  // SharedLog::Trim() stops. None: the log has no state machine. Not set: no log has one.
  using FindMachineHold =
      std::function<Task<StatusOr<std::optional<Lsn>>>(virtuallog::SharedLog& log, Lsn tail)>;
  void TellMachineHold(FindMachineHold find) { machine_hold_ = std::move(find); }
  const FindMachineHold& machine_hold() const { return machine_hold_; }

 private:
  virtuallog::KeepService* keep_service_ = nullptr;
  Loader load_;
  FindMachineHold machine_hold_;
  std::function<size_t()> record_limit_;
  std::map<std::string, std::unique_ptr<LogletKind>> kinds_;
  std::set<std::string> defaults_;
  AskFullDisks full_disks_;
  AskClocks clocks_;
  std::function<RoundTrip()> round_trip_;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_FACTORY_H_
