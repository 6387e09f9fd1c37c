// Runs commands on the data: a read at any moment, a write or a whole transaction as it lies in the
// log. What an entry does and answers follows from the data and the entry alone.
#ifndef VLOG_KV_RUN_H_
#define VLOG_KV_RUN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/database.h"
#include "kv/keyed_hash.h"
#include "kv/listeners.h"
#include "kv/request.h"

namespace vlog::kv {

struct Work {
  int database = 0;
  Words words;
};

// A key that must not have changed. `position`: whoever saw it had all entries before this one.
struct Watched {
  int database = 0;
  std::string key;
  uint64_t position = 0;
};

// What Redis says of words that are no command, or too few or too many; "": they can run.
std::string Complaint(const Words& words);

// The neutral answer (reply.h). `clock`: what TTL counts from. REQUIRES: Complaint() is "" and the
// command only reads.
std::string RunRead(Database& data, const Work& work, Random& random, int64_t clock);

// Records. The first one gives the data its seed.
std::string SeedRecord(uint64_t seed);
std::string WriteRecord(const Work& work);
std::string TransactionRecord(const std::vector<Watched>& watched, const std::vector<Work>& works);

// These two need rules 2. 0 bytes: no limit.
std::string MaxMemoryRecord(uint64_t bytes);
std::string WithListeners(const Listeners& listeners, std::string_view record);
bool IsSeedRecord(std::string_view record);

// In place of an answer of more than 512 MiB. The entry has run.
inline constexpr std::string_view kAnswerDropped = "?";

// The neutral answer to a write. To a transaction: 0 if a watched key was changed, an error if it
// does not fit into `maxmemory`, else 1 and then the answers. What no function above has made does
// nothing. REQUIRES: data.Advance() was told of the entry.
std::string ApplyRecord(std::string_view record, Database& data);

}  // namespace vlog::kv

#endif  // VLOG_KV_RUN_H_
