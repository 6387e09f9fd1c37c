// One command while it runs: what it was given, what it works on, where its answer goes. Inside an
// entry of the log all of it is the same on every replica; a read runs on one replica only.
#ifndef VLOG_KV_CALL_H_
#define VLOG_KV_CALL_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "kv/budget.h"
#include "kv/database.h"
#include "kv/keyed_hash.h"
#include "kv/listeners.h"
#include "kv/reply.h"

namespace vlog::kv {

using Args = std::vector<std::string_view>;  // the name of the command first

inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kSyntax = "ERR syntax error";
inline constexpr std::string_view kNoInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNoFloat = "ERR value is not a valid float";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";

inline constexpr std::string_view kOutOfMemory =
    "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kTooMuchWork = "ERR the command exceeds the work limit";

// What the commands of one entry, or of one read, have in common.
struct EntryState {
  Budget budget;
  Listeners listeners = {};
};

struct Call {
  Database& data;
  int database;
  const Args& args;
  Random& random;
  Reply& reply;
  // What TTL counts from: in an entry its time, in a read the clock of the log as it is now.
  int64_t clock;
  EntryState& entry;
  bool in_script = false;

  size_t size() const { return args.size(); }
  std::string_view arg(size_t i) const { return args[i]; }
  // Whether argument `i` is this word, in any case.
  bool Is(size_t i, std::string_view word) const;
  // In lower case, for messages.
  std::string name() const;

  // False: it answered with an error.
  bool Integer(std::string_view text, int64_t* value, std::string_view error = kNoInteger);
  bool Float(std::string_view text, double* value, std::string_view error = kNoFloat);
  // ---- budgets, which limit nothing before rules 2 ----
  // Work that is linear in existing data. It is only counted, so the command always finishes.
  void Visited(uint64_t elements, uint64_t bytes = 0) {
    entry.budget.Spend(elements * kElementUnits + bytes / kBytesPerUnit);
  }
  // The most that other work may cost: what is left, and one pass over all data.
  uint64_t Allowance() const { return entry.budget.left() + 2 * data.used_memory(); }
  // Counts such work before any write. False: it answered with an error.
  bool Afford(uint64_t units);
  // Whether the data may grow by so many bytes.
  bool HasRoom(uint64_t growth) const;
  // The same; false: it answered with an error.
  bool Reserve(uint64_t growth);
  // For the string under `key`, which has `now` bytes and will have `wanted`.
  bool ReserveString(std::string_view key, size_t now, size_t wanted);

  // False: the key holds another type, and that was answered. `*found` is null if there is no key.
  template <typename T>
  bool Look(std::string_view key, T** found) {
    Database::Entry* stored = data.Find(database, key);
    *found = nullptr;
    if (stored == nullptr) return true;
    if constexpr (std::is_same_v<T, std::string>) {
      *found = std::get_if<std::string>(&stored->value);
    } else {
      auto* held = std::get_if<std::unique_ptr<T>>(&stored->value);
      if (held != nullptr) *found = held->get();
    }
    if (*found == nullptr) reply.Error(kWrongType);
    return *found != nullptr;
  }
  // A new empty collection under the key. REQUIRES: Settle() follows.
  template <typename T>
  T& Make(std::string_view key) {
    return *std::get<std::unique_ptr<T>>(data.Put(database, key, std::make_unique<T>()));
  }
  // The collection was changed: it goes if nothing is left.
  template <typename T>
  void Settle(std::string_view key, const T& collection) {
    collection.empty() ? (void)data.Erase(database, key) : data.Touch(database, key);
  }
};

}  // namespace vlog::kv

#endif  // VLOG_KV_CALL_H_
