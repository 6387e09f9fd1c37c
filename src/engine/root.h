// The key that marks a prefix as VirtualLog's. Only Initialize() writes it, so that a mistyped
// prefix is an error and never a new, empty log.
#ifndef VLOG_ENGINE_ROOT_H_
#define VLOG_ENGINE_ROOT_H_

#include "engine/engine.h"

namespace vlog::engine {

inline constexpr char kRootKey[] = "root";

// Random; it differs each time a prefix is initialized.
using EngineId = Id<struct EngineIdTag>;

// kAlreadyExists: the prefix was initialized before.
Task<StatusOr<EngineId>> Initialize(Engine* engine, env::Env* env);

// kNotFound: the prefix is not initialized. kInvalidArgument: the key is another program's, or of a
// newer version.
Task<StatusOr<EngineId>> ReadRoot(Engine* engine);

// kDataLoss unless `root` is that of the engine `id`.
Status CheckRoot(const Entry& root, EngineId id);

// The error for a fresh read that is older than an earlier one.
Status WentBack(const std::string& key);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ROOT_H_
