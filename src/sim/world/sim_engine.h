// An engine in memory that misbehaves as etcd and ZooKeeper do: it stores writes that it answers
// with an error, applies them long after a timeout, interleaves the reads of one call with writes,
// and loses watches.
#ifndef VLOG_SIM_WORLD_SIM_ENGINE_H_
#define VLOG_SIM_WORLD_SIM_ENGINE_H_

#include <list>
#include <map>
#include <memory>
#include <string>

#include "engine/engine.h"

namespace vlog::testing {

// The servers. They outlive their clients, and a copy of `keys` is a snapshot.
struct SimEngineServer {
  // kAborted if a check fails.
  Status Apply(const engine::Transaction& transaction);
  void Hint(const std::string& key);

  engine::Location location;  // for new clients
  std::map<std::string, engine::Entry> keys;
  std::list<engine::Transaction> late;  // sent, and neither applied nor lost yet
  std::multimap<std::string, std::weak_ptr<std::function<void()>>> watches;
  std::function<bool(const engine::Transaction&)> holds;  // true keeps it from arriving
  bool has_quorum = true;
  bool over_budget = false;     // records are refused
  bool quota_exceeded = false;  // all writes are
  uint64_t fault_percent = 0;   // of each kind of fault, per call
  uint64_t commits = 0;
};

// One client. Each message takes a random time of up to `delay`.
std::unique_ptr<engine::Engine> NewSimEngine(env::Env& env, SimEngineServer& server,
                                             Duration delay = std::chrono::microseconds(500));

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_SIM_ENGINE_H_
