// Runs a whole service in the simulator, with the command line of vlog-sim. Link VirtualLog::sim.
#ifndef VLOG_SIM_RUNNER_SERVICE_H_
#define VLOG_SIM_RUNNER_SERVICE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/process.h"

namespace vlog::testing {

class ServiceRun;

// What a process has noted.
struct NotedEvent {
  uint64_t order = 0;  // in the world, from 0
  Duration time{0};    // in the world, since the scenario's start
  std::string process;
  std::string text;
  [[nodiscard]] std::string ToString() const;  // "1.250 s client2: TEXT"
};

// One life of a simulated process. Its cluster is connected, and the simulator closes both. A crash
// runs none of its destructors, and globals survive it.
class SimProcess final : public Process {
 public:
  SimProcess(std::shared_ptr<env::Env> env, ServiceRun& run, uint32_t index);  // for the simulator

  [[nodiscard]] const std::string& name() const { return name_; }  // "server2", also its host
  [[nodiscard]] uint32_t number() const { return number_; }        // within its kind, from 1
  [[nodiscard]] uint32_t version() const { return version_; }      // of its program, at first 0
  // "HOST:PORT" for each process of that kind.
  [[nodiscard]] std::vector<std::string> Addresses(const std::string& kind, uint16_t port) const;

  void Fail(const std::string& why);
  // The service has done something for its users. That must happen again after the healing.
  void Progress();
  void Note(std::string text);
  // OK once all processes have at least this version. kCancelled: this one is asked to stop first.
  Task<Status> AwaitUpgrade(uint32_t version);

 private:
  ServiceRun& run_;
  const std::string name_;
  const uint32_t number_;
  const uint32_t version_;
};

inline constexpr uint32_t kOnEachNode = 0;

struct SimKind {
  std::string name;
  // With kOnEachNode, process N shares the kills, pauses and cuts of node N, as a member does.
  uint32_t count = 1;
  // It returns after a stop request at the latest. After an error for which env::IsRetryable() is
  // true the process restarts, and any other error fails the run.
  std::function<Task<Status>(SimProcess& process)> run;
};

struct SimService {
  // The simulator creates, swaps and checks these. The word `leader` refers to the first.
  std::vector<std::string> logs;
  // After the healing they are asked to stop one after the other, the last kind first.
  std::vector<SimKind> kinds;
  // The random schedule upgrades all processes to it.
  uint32_t newest_version = 0;
  // Optional. It gets all notes in their order, when all processes have stopped. If its error ends
  // with the ToString() of a note, the notes before that one are printed.
  std::function<Status(const std::vector<NotedEvent>& notes)> check = {};
};

// The whole main() of such a program. Returns the exit status.
int SimulateService(int argc, char** argv, SimService service);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SERVICE_H_
