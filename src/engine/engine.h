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
#include "engine/access.h"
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
  std::string kind = kEtcd;

  bool tls = false;
  std::string ca = {};  // PEM, as are the next two; "": the system's CAs
  std::string certificate = {};
  std::string key = {};
  std::string user = {};  // "": no login
  std::string password = {};

  uint64_t max_segment_bytes = uint64_t{256} << 20;  // of untrimmed records
  // In use by all tenants of an etcd; UINT64_MAX: no limit.
  uint64_t max_db_bytes = uint64_t{1} << 30;
  // Reads `ca`, `certificate` and `key` again; false if they are unusable now. May be null.
  std::function<bool(Location*)> reload = {};

  // For how long reads and appends are repeated. It outlasts an election, which ZooKeeper by
  // default begins only 10 s after its leader has frozen.
  Duration patience() const { return (kind == kZooKeeper ? 5 : 3) * timeout; }
};

// "etcd://HOST:PORT,HOST:PORT/PREFIX", with etcds for TLS or zk for ZooKeeper. kInvalidArgument.
StatusOr<Location> ParseUrl(const std::string& url);

struct MemberHealth {
  std::string address;
  Status answer;  // OK: it serves
  // Only etcd reports the rest.
  bool leads = false;
  std::string version = {};
  uint64_t bytes = 0;  // of its database file
  uint64_t bytes_in_use = 0;
};

struct Health {
  std::vector<MemberHealth> members;
  std::string warning;
};

// Keys are paths below the engine's prefix. Every call ends within a few of the driver's timeouts,
// and a driver never repeats a write by itself. kPermissionDenied: the login was refused.
//
// Thread rule: the executor of its Env. Calls overlap.
class Engine {
 public:
  explicit Engine(Location location) : location_(std::move(location)) {}
  virtual ~Engine() = default;

  const Location& location() const { return location_; }

  // Atomic, and durable when OK.
  //   kAborted  a check failed
  //   kUnknown  it was sent, and may take effect now or later. That includes error replies,
  //             because etcd can store a write that it answers with an error
  // After any other error it was not sent, or the engine refused it and says why.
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

  // kResourceExhausted, with the remedy, if the engine is full. Records are refused earlier than
  // other writes, so that a full log can still be trimmed or swapped.
  enum class Write { kRecords, kControl };
  virtual Task<Status> CheckRoom(Write) { co_return absl::OkStatus(); }
  virtual Task<Health> Inspect() { co_return Health(); }
  // The engine's own write without a check, which benchmarks compare with.
  virtual Task<Status> Overwrite(std::string key, std::string value) = 0;

  // Ends the calls and watches, so that the executor runs out of work. Calls fail from now on.
  virtual void Close() = 0;

 private:
  const Location location_;
};

// For drivers, before they send: kInvalidArgument if an engine would refuse it for its size.
Status CheckSize(const Transaction& transaction);

// Deletes any number of keys.
Task<Status> DeleteAll(Engine* engine, std::vector<std::string> keys);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ENGINE_H_
