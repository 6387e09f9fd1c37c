// What the connections of one server share.
#ifndef VLOG_KV_SERVER_SHARED_H_
#define VLOG_KV_SERVER_SHARED_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <span>
#include "async/task_group.h"
#include "env/env.h"
#include "kv/server/key_events.h"
#include "kv/server/log_access.h"
#include "kv/server/machine.h"
#include "kv/server/settings.h"
#include "kv/server/subscriptions.h"
#include "kv/server/waiters.h"

namespace vlog::kv {

class Session;

// What the operating system says of this process.
struct ProcessUse {
  int id = 0;
  uint64_t resident_bytes = 0;
  Duration user_cpu{0};
  Duration system_cpu{0};
};

struct ServerOptions {
  env::Address listen;
  std::string password = {};  // "": everybody may come
  size_t max_clients = 10000;
  // Nobody else writes to this log, so what was told is applied here.
  bool alone = false;
  std::string program_version = {};
  std::function<ProcessUse()> process_use = [] { return ProcessUse(); };
  Duration stale = std::chrono::seconds(1);  // so old may be what is read after READONLY
  // Where Sentinel clients are sent; none: where each has reached this server.
  std::optional<env::Address> announce = {};
  bool upgrade = false;              // all servers of the log know the newest rules, see rules.h
  bool rebase_clock = false;         // see smr::Replica::RebaseClock()
  smr::ReplicaOptions replica = {};  // `alone` is taken from above
};

struct CommandCounts {
  uint64_t calls = 0;
  uint64_t rejected = 0;  // before they ran
};

struct Counts {
  uint64_t connections = 0;
  uint64_t refused = 0;
  uint64_t commands = 0;
  uint64_t bytes_in = 0;
  uint64_t bytes_out = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
  std::map<std::string_view, CommandCounts> by_command = {};
  // Commands of one second of the clock, and of the one before.
  int64_t second = 0;
  uint64_t in_second = 0;
  uint64_t in_second_before = 0;

  void CountCommand(Instant now);
};

// Thread rule: the Env's executor.
class Shared final : public Observer, public std::enable_shared_from_this<Shared> {
 public:
  Shared(env::Env& env, ServerOptions options);

  void Changed(int database, std::string_view name) override;
  void Expired(int database, std::string_view name) override;
  void Ran(const Args& args) override;
  int64_t Published(std::string_view channel, std::string_view message) override;
  void Replaced() override;

  Database& data() { return machine.data(); }
  // The log's clock, or this host's while the data are being read.
  int64_t now() const;
  // OK: a snapshot holds all that was applied here at the call.
  static Task<Status> Save(std::shared_ptr<Shared> self);
  // The record, with the subscriber counts that its scripts may need.
  std::string ForScripts(std::span<const Work> works, std::string record);

  env::Env& env;
  const ServerOptions options;
  const Instant started;
  const uint64_t run_id;
  Machine machine;
  std::shared_ptr<LogAccess> log;
  std::shared_ptr<Waiters> waiters;
  Subscriptions subscriptions;
  Settings settings;
  Counts counts;
  size_t saves = 0;  // under way
  bool save_failed = false;
  uint64_t peak_memory = 0;
  Random draws;  // for reads
  env::Address address;
  std::map<uint64_t, std::shared_ptr<Session>> sessions;  // by the numbers of the clients
  async::TaskGroup tasks;

 private:
  void ServeSoon();
  void Tell(const KeyEvent& event);

  bool serve_posted_ = false;
  std::vector<ChangedKey> changed_;  // by the command that runs
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_SHARED_H_
