// Which commands there are, and what is known of one before it runs.
#ifndef VLOG_KV_COMMAND_TABLE_H_
#define VLOG_KV_COMMAND_TABLE_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/call.h"

namespace vlog::kv {

enum CommandFlag : uint32_t {
  kWrites = 1,          // travels as a record
  kReads = 2,           // looks at the data of this replica
  kBlocks = 4,          // waits if there is nothing
  kSubscribed = 8,      // allowed to a RESP2 client that has subscriptions
  kStranger = 16,       // allowed before a client has said who it is
  kNoTransaction = 32,  // not between MULTI and EXEC
  kAtOnce = 64,         // runs inside MULTI too, instead of being queued
  kGrows = 128,         // stores its arguments; commands that store more call Reserve()
};

struct Command {
  std::string_view name;  // in lower case
  int arity;              // with the name; negative: at least so many
  uint32_t flags;
  int first_key, last_key, key_step;  // as COMMAND says them; 0: no keys, or they need counting
  void (*run)(Call& call);            // null: the server answers by itself
};

std::span<const Command> AllCommands();  // sorted by name
// Null: there is none. In any case.
const Command* FindCommand(std::string_view name);
// A few bytes can ask for one large value again and again.
inline constexpr size_t kMostReadBytes = 1 << 30;
inline constexpr std::string_view kReadTooLarge = "ERR the answer is larger than 1 GiB";

// By how many bytes a command with kGrows can raise the used memory at most; 0 for others.
uint64_t GrowthBound(const Command& command, const Args& args);
// Runs it within the budgets. REQUIRES: it has `run`.
void RunCommand(const Command& command, Call& call);
bool ArityFits(const Command& command, size_t words);
// Those among the arguments that are keys, also where they need counting. Nothing: the command is
// malformed.
std::optional<std::vector<size_t>> KeyPlaces(const Command& command, const Args& args);

}  // namespace vlog::kv

#endif  // VLOG_KV_COMMAND_TABLE_H_
