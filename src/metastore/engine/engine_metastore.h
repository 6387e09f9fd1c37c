// A metastore on an engine. No key is ever deleted.
//
//   chains/LOG   the register of a log
//   moved/LOG    written once, by a detach: the register is final, and goes on where this says
//   names        rewritten whenever a log is created
//
// Calls for a log that has moved are Elsewhere(). Once the root is closed, so are List() and calls
// for logs that do not exist.
#ifndef VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_
#define VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_

#include <map>
#include <optional>
#include <set>

#include "engine/key_watch.h"
#include "engine/root.h"
#include "metastore/metastore.h"

namespace vlog::metastore {

// The engine outlives it. Every call is kDataLoss once the engine was seen to go back in time.
class EngineMetastore final : public Metastore {
 public:
  struct Register {
    Versioned chain;  // version 0: there is no such log
    std::optional<std::string> moved_to;
  };

  // A node gives its cluster, and is served only while the root names that.
  EngineMetastore(async::Scheduler& scheduler, engine::Engine& engine, EngineId id,
                  ClusterId cluster = ClusterId())
      : scheduler_(scheduler), engine_(engine), id_(id), cluster_(cluster) {}

  Task<StatusOr<Versioned>> Read(std::string log) override;
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override;
  Task<Status> Reserve(std::string log, Version expected) override;
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override;
  Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) override;
  void EndWaits(const std::string& log) override;
  void EndAllWaits();
  Task<StatusOr<std::vector<std::string>>> List() override;
  std::string names_log() const override;
  size_t max_value_bytes() const override { return 900 << 10; }

  // These two also serve logs that have moved.
  Task<StatusOr<Register>> ReadRegister(std::string log);
  Task<StatusOr<std::vector<std::string>>> Names();
  // Makes `chain` final, one version later. Errors as Engine::Commit().
  Task<Status> Move(std::string log, Versioned chain, std::string to);
  Task<Status> RefreshRoot();
  // The newest that was read.
  const engine::Root& root() const { return root_; }

  // The logs that were here when this process last used them.
  const std::set<std::string>& held() const { return held_; }
  void Leave(const std::string& log);

  // For a node, which learns the id from its cluster and keeps the versions on its disk.
  using Versions = std::map<std::string, uint64_t>;  // by key
  void Expect(EngineId id, Versions seen = {});
  EngineId id() const { return id_; }
  const Versions& seen() const { return seen_; }
  engine::Engine& engine() { return engine_; }

 private:
  struct Waiters {
    engine::KeyWatch watch;
    bool ended = false;
  };

  // Also checks the root, and that each key is at least as new as this process has seen it.
  Task<StatusOr<std::vector<engine::Entry>>> Get(std::vector<std::string> keys);
  Status TakeRoot(const engine::Entry& entry);
  Task<Status> Create(std::string log, engine::Transaction create);
  void Learn(const std::string& key, uint64_t version);

  async::Scheduler& scheduler_;
  engine::Engine& engine_;
  EngineId id_;
  const ClusterId cluster_;
  engine::Root root_;
  Versions seen_;
  std::set<std::string> held_;
  std::map<std::string, std::shared_ptr<Waiters>> waiters_;
  Status lost_;
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_
