// Loglets whose records an engine stores and orders. They need no node: the engine elects its own
// leader, and any client seals them. layout.h has the keys and the invariants.
#ifndef VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_
#define VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_

#include <memory>
#include <string>

#include "engine/root.h"
#include "loglets/kind.h"

namespace vlog::loglets {

struct EngineKindOptions {
  std::string name;  // in chains, such as "etcd"
  engine::EngineId engine;
  // Of untrimmed records in one segment. An engine keeps its data in memory or within a quota.
  uint64_t max_bytes = uint64_t{256} << 20;
};

// The Env and the engine outlive the kind and the loglets that it opened.
std::unique_ptr<LogletKind> NewEngineKind(env::Env& env, engine::Engine& engine,
                                          EngineKindOptions options);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_
