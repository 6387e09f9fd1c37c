// A metastore on an engine. The register of a log is the key chains/LOG, which is never deleted,
// and the key `names` is rewritten whenever a log is created.
#ifndef VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_
#define VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_

#include <map>

#include "engine/key_watch.h"
#include "engine/root.h"
#include "metastore/metastore.h"

namespace vlog::metastore {

// The engine outlives it. Every call is kDataLoss once the engine was seen to go back in time.
class EngineMetastore final : public Metastore {
 public:
  EngineMetastore(async::Scheduler& scheduler, engine::Engine& engine, engine::EngineId id)
      : scheduler_(scheduler), engine_(engine), id_(id) {}

  Task<StatusOr<Versioned>> Read(std::string log) override;
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override;
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override;
  Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) override;
  void EndWaits(const std::string& log) override;
  Task<StatusOr<std::vector<std::string>>> List() override;
  std::string names_log() const override;
  size_t max_value_bytes() const override { return 900 << 10; }

 private:
  struct Waiters {
    engine::KeyWatch watch;
    bool ended = false;
  };

  // Also checks the root, and that the key is at least as new as this process has seen it.
  Task<StatusOr<engine::Entry>> Get(std::string key);
  Task<Status> Create(engine::Put put);
  void Learn(const std::string& key, uint64_t version);

  async::Scheduler& scheduler_;
  engine::Engine& engine_;
  const engine::EngineId id_;
  std::map<std::string, uint64_t> seen_;
  std::map<std::string, std::shared_ptr<Waiters>> waiters_;
  Status lost_;
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_ENGINE_ENGINE_METASTORE_H_
