// Loglets whose records an engine stores and orders. They need no node: the engine elects its own
// leader, and any client seals them. layout.h has the keys and the invariants.
#ifndef VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_
#define VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_

#include <memory>
#include <string>

#include "engine/engine.h"
#include "loglets/kind.h"

namespace vlog::loglets {

// Whether the engine has the chain of a log. Other logs of that name are not this process' to
// touch.
using HasChain = std::function<bool(const std::string& log)>;

// It is named after the engine. The Env and the engine outlive it and the loglets that it opened.
std::unique_ptr<LogletKind> NewEngineKind(env::Env& env, engine::Engine& engine,
                                          HasChain has_chain);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_ENGINE_ENGINE_KIND_H_
