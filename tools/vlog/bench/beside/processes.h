// The three servers of a peer, as processes on loopback that store in one folder.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_PROCESSES_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_PROCESSES_H_

#include <string>
#include <vector>

#include "env/env.h"
#include "local_cluster/child_process.h"
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {

// With its folder. kNotFound: it is not installed; the message says what brings it.
StatusOr<std::string> FindProgram(const Peer& peer);

// Thread rule: the main thread, which runs the executor of `env`. The processes end with this.
class Processes {
 public:
  // `folder`: made where it is missing; nothing of this peer is in it yet.
  Processes(env::Env& env, const Peer& peer, std::string folder);

  // OK: all three are ready, and one of them leads. kNotFound as FindProgram(). kUnavailable: one
  // does not come up; the message ends with the last lines that it wrote. kCancelled after Stop().
  Task<Status> Start();
  void Stop() { stopped_ = true; }

  // What follows REQUIRES that Start() was OK.
  // Where records go: one server, or all.
  const std::vector<env::Address>& targets() const { return targets_; }
  // Of an engine: its leader, and a prefix.
  std::string url() const { return peer_.scheme() + "://" + targets_.front().ToString() + "/vlog"; }
  const std::string& version() const { return version_; }
  env::Address AddressOf(size_t number) const;
  // CPU time of the servers so far.
  double CpuSeconds() const;

 private:
  Status Launch(size_t number, const Server& server);
  Task<Health> Ask(size_t number);
  // Whether all are ready; else which one is not.
  Task<std::optional<size_t>> FindLacking();
  Status NotReady(size_t number) const;
  std::string LogOf(size_t number) const { return place_.FolderOf(number) + ".log"; }

  env::Env& env_;
  const Peer& peer_;
  Place place_;
  std::vector<local_cluster::ChildProcess> processes_;
  std::vector<env::Address> targets_;
  std::string version_;
  bool stopped_ = false;
};

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_PROCESSES_H_
