// A replicated key-value store that somebody else runs, such as etcd or ZooKeeper. The engine
// metastore and the engine loglet need nothing else of it.
#ifndef VLOG_ENGINE_ENGINE_H_
#define VLOG_ENGINE_ENGINE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "async/task.h"
#include "base/status.h"
#include "env/env.h"

namespace vlog::engine {

// A version counts the writes of a key since its creation; 0 means that the key is absent.
struct Entry {
  uint64_t version = 0;
  std::string value;
};

struct Check {
  std::string key;
  uint64_t version = 0;
};

// Every put also checks the version that it replaces.
struct Put {
  std::string key;
  uint64_t version = 0;
  std::string value;
};

// No key appears twice.
struct Transaction {
  std::vector<Check> checks;
  std::vector<Put> puts;
};

// ZooKeeper closes the connection on a request of 1 MiB, and etcd takes 128 operations.
inline constexpr size_t kMostTransactionBytes = 960 << 10;
inline constexpr size_t kMostOperations = 128;

// What a driver connects to.
struct Location {
  std::vector<std::string> members;  // "HOST:PORT"; at least one
  std::string prefix;                // such as "/vlog", without a '/' at the end
  Duration timeout = std::chrono::seconds(3);
};

// Keys are paths below the engine's prefix. Every call ends within the driver's timeout, and a
// driver never repeats a write by itself.
//
// Thread rule: the executor of its Env. Calls overlap.
class Engine {
 public:
  virtual ~Engine() = default;

  // Atomic, and durable when OK.
  //   kAborted  a check failed
  //   kUnknown  it was sent, and may take effect now or later. That includes every error reply,
  //             because etcd can store a write that it answers with an error
  // After any other error it was not sent.
  virtual Task<Status> Commit(Transaction transaction) = 0;

  // Each read is linearizable and follows the one before it. They need not be one snapshot.
  // REQUIRES: at most kMostOperations keys.
  virtual Task<StatusOr<std::vector<Entry>>> Get(std::vector<std::string> keys) = 0;

  // The names of the keys in a folder, which ends with '/' and has no subfolders. Sorted.
  virtual Task<StatusOr<std::vector<std::string>>> List(std::string folder) = 0;

  // Not atomic; absent keys are no error. REQUIRES: at most kMostOperations keys.
  virtual Task<Status> Delete(std::vector<std::string> keys) = 0;

  // Runs `hint` when the watch is in force and when the key may have changed, until the result is
  // destroyed. Hints can be lost, so a waiter also reads now and then.
  virtual std::shared_ptr<void> Watch(std::string key, std::function<void()> hint) = 0;
};

// For drivers, before they send: kInvalidArgument if an engine would refuse it for its size.
Status CheckSize(const Transaction& transaction);

// Deletes any number of keys.
Task<Status> DeleteAll(Engine* engine, std::vector<std::string> keys);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ENGINE_H_
