// The key that marks a prefix as VirtualLog's. Only Initialize() creates it, so that a mistyped
// prefix is an error and never a new, empty log.
#ifndef VLOG_ENGINE_ROOT_H_
#define VLOG_ENGINE_ROOT_H_

#include <functional>
#include <map>

#include "engine/engine.h"

namespace vlog::engine {

inline constexpr char kRootKey[] = "root";

struct Root {
  EngineId id;
  ClusterId cluster;                    // of the attached nodes; it is set once
  std::map<NodeId, std::string> seeds;  // their addresses
  bool closed = false;                  // a detach has begun: no new log, and no new segment
  uint64_t version = 0;                 // of the key
  friend bool operator==(const Root&, const Root&) = default;
};

// kAlreadyExists: the prefix was initialized before.
Task<StatusOr<EngineId>> Initialize(Engine* engine, env::Env* env);

// kNotFound: the prefix is not initialized. kInvalidArgument: the key is another program's, or of a
// newer version.
Task<StatusOr<Root>> ReadRoot(Engine* engine);

// kDataLoss unless `entry` is the root of the engine `id`.
StatusOr<Root> CheckRoot(const Entry& entry, EngineId id);

// Applies `change` to the newest root until that leaves it as it is, or returns an error. With
// `always`, the root is written, and gets a new version, even if it stays as it is.
Task<Status> ChangeRoot(Engine* engine, EngineId id, std::function<Status(Root&)> change,
                        bool always = false);

// The error for a fresh read that is older than an earlier one.
Status WentBack(const std::string& key);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ROOT_H_
