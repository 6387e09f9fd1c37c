// What is known of one client, and what it has chosen.
#ifndef VLOG_KV_SERVER_CLIENT_H_
#define VLOG_KV_SERVER_CLIENT_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "kv/command_table.h"
#include "kv/reply.h"
#include "kv/run.h"

namespace vlog::kv {

enum class Replies { kOn, kOff, kSkipNext };

// Between MULTI and EXEC.
struct Transaction {
  struct Queued {
    const Command* command;
    Words words;
  };
  bool open = false;
  bool failed = false;  // a command was refused: EXEC will do nothing
  std::vector<Queued> queued;
  size_t bytes = 0;  // of their words
};

struct Client {
  uint64_t id = 0;
  std::string remote;
  std::string local;
  Instant since;
  Instant active;
  Lsn joined;  // none of its writes is below
  std::string name;
  std::string library;
  std::string library_version;
  std::string last_command;

  bool known = false;  // it may do more than say who it is
  int database = 0;
  Protocol protocol = Protocol::kResp2;
  Replies replies = Replies::kOn;
  bool stale = false;  // READONLY
  std::set<std::string> channels;
  std::set<std::string> patterns;
  Transaction transaction;
  std::vector<Watched> watched;

  size_t subscriptions() const { return channels.size() + patterns.size(); }
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_CLIENT_H_
