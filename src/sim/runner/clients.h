// The clients of an experiment, numbered from 1: writers, readers, those of each workload, and the
// processes of a service.
#ifndef VLOG_SIM_RUNNER_CLIENTS_H_
#define VLOG_SIM_RUNNER_CLIENTS_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/runner/client_work.h"
#include "sim/scenario/scenario.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {

class Clients {
 public:
  using NewClient =
      std::function<std::unique_ptr<LabClient>(const std::string& host, LabClient::Target target)>;
  Clients(const scenario::Scenario& scenario, NodeWorld& nodes, HistoryRecorder& history,
          Observations& seen, NewClient new_client,
          const std::vector<std::unique_ptr<Workload>>& workloads);
  ~Clients() { Stop(); }

  // REQUIRES: the client is down. Nothing happens after Stop(). One on a node waits for that node.
  void Start(uint32_t number);
  void StartAll();
  // False: it is down already.
  bool Kill(uint32_t number);
  // The first one that works does it. False: there is none.
  bool Trim();
  void Stop();
  void StopWritersAndReaders();
  // The writers send nothing before the first call.
  void SetLoad(const scenario::Load& load);
  // Until its next start. REQUIRES: it is up.
  void MoveClock(uint32_t number, Duration by);
  // See env::SimEnv::SetClockRate(); also for its next lives. False: it is a writer or reader.
  bool SetClockRate(uint32_t number, int percent);
  // One that is down only gets the version. REQUIRES: it belongs to a workload.
  void Restart(uint32_t number, std::optional<uint32_t> version);
  // After each step of the world: who has the log open begins to work.
  void Turn();

  bool IsUp(uint32_t number) const { return all_.at(number - 1).client != nullptr; }
  // Of a writer or reader that has its log open; otherwise null.
  ClientWork* WorkOf(uint32_t number) const { return all_.at(number - 1).work.get(); }
  // 0: no client has this host.
  uint32_t NumberOf(const std::string& host) const;
  env::LifeId LifeOf(uint32_t number) const { return all_.at(number - 1).client->env().life(); }
  // Of those that run on this node.
  [[nodiscard]] std::vector<env::LifeId> LivesOn(uint64_t node) const;
  bool AllWork() const;
  // Whether every client that works has the node's address.
  bool AllKnow(uint64_t node, const env::Address& address) const;
  // The host of a client whose appends or reads have not succeeded since then; "" if there is none.
  // On the `blocked` logs, only the clients that need no read count.
  std::string FindStuck(Instant since, const std::set<std::string>& blocked = {}) const;
  std::vector<virtuallog::SharedLog*> logs() const;
  static std::string HostOf(const scenario::Scenario& scenario, uint32_t number);
  std::string HostOf(uint32_t number) const { return HostOf(scenario_, number); }

 private:
  struct Client {
    int lives = 0;
    std::unique_ptr<LabClient> client;  // null: it is down
    std::unique_ptr<ClientWork> work;
    std::vector<std::unique_ptr<ClientWork>> old_work;  // on logs that were deleted
    std::string log;                                    // that `read_to` is about
    Lsn read_to;
    std::optional<Instant> restarted;  // within the run
    Duration clock_error{0};
    Workload* workload = nullptr;  // of which it is the client `index`
    uint32_t index = 0;
    Outcome<Status> run;
    int clock_percent = 0;
    uint64_t node = 0;  // whose life it shares; 0: none
    env::LifeId node_life = 0;
    bool wanted = false;  // it starts as soon as its node runs

    bool works() const { return work != nullptr || run != nullptr; }
  };
  // Only the process of a service takes the `delay`.
  void Connect(uint32_t number, Duration delay = Duration(0));
  measure::LoadOptions LoadOf(uint32_t writer) const;
  void NoteIfOpening(uint32_t number, bool at_end);
  bool IsOpening(uint32_t number) const;
  void Work(uint32_t number);
  void Supervise(uint32_t number);
  // 0: the client's node is down.
  [[nodiscard]] env::LifeId NodeLifeOf(const Client& client) const;

  const scenario::Scenario& scenario_;
  NodeWorld& nodes_;
  env::SimWorld& world_;
  HistoryRecorder& history_;
  Observations& seen_;
  const NewClient new_client_;
  std::vector<Client> all_;
  measure::Schedule schedule_;
  bool stopped_ = false;
  size_t opening_ = 0;  // those that have no work yet
  const measure::Meter::AtEnd at_end_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_CLIENTS_H_
