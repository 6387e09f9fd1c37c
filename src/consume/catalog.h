// Creates, lists, moves and deletes the consumers of a store, which outlives each task.
#ifndef VLOG_CONSUME_CATALOG_H_
#define VLOG_CONSUME_CATALOG_H_

#include <string>
#include <vector>

#include "consume/consumer.h"
#include "virtuallog/consumer_log.h"

namespace vlog::consume {

struct ConsumerInfo {
  virtuallog::ConsumerName name;
  Status problem;  // not OK: why the rest is unknown, or why the consumer cannot go on
  Lsn cursor;
  uint64_t lag = 0;    // records between the cursor and the tail
  std::string holder;  // "": released
  // By this process's wall clock the holder has not written for a whole lease.
  bool holder_silent = false;
  uint32_t tries = 0;  // of the record at the cursor
  std::string last_error;
  std::string output;
};

// An array of objects, as `vlog consumers --format json` prints it.
std::string ConsumersJson(const std::vector<ConsumerInfo>& consumers);

// Checks the options, and returns the consumer's log, which has a state.
Task<StatusOr<virtuallog::SharedLog*>> OpenOrCreate(virtuallog::LogStore& store,
                                                    virtuallog::SharedLog* source,
                                                    ConsumerOptions options);
// kFailedPrecondition if the state is of an earlier log with the source's name (K4), or was
// restored.
Status CheckSource(const std::string& consumer, const virtuallog::ConsumerState& state,
                   const virtuallog::SharedLog& source);

// kNotFound in `problem`: `state_log` is no consumer's. `source` may be an error.
Task<ConsumerInfo> Inspect(virtuallog::ConsumerName name, virtuallog::SharedLog* state_log,
                           StatusOr<virtuallog::SharedLog*> source);
// The same by the name alone.
Task<ConsumerInfo> Describe(virtuallog::LogStore& store, virtuallog::ConsumerName name);
// The consumers of one log, or with "" of all, sorted.
Task<StatusOr<std::vector<ConsumerInfo>>> ListConsumers(virtuallog::LogStore& store,
                                                        std::string log);
// Sets the cursor, between the trim point and the tail (kMaxLsn), and fences the holder. The
// outputs go on at the output log's tail. Returns the cursor.
Task<StatusOr<Lsn>> Seek(virtuallog::LogStore& store, virtuallog::ConsumerName name, Lsn to);
// Trims all that the log of a consumer or a lease holds now. A holder is not disturbed: its next
// renewal is awaited. Without one, the state is written again.
Task<Status> TrimOldStates(virtuallog::SharedLog& log);
// Its holders stop with kNotFound. The dead letters and the outputs stay.
Task<Status> DeleteConsumer(virtuallog::LogStore& store, virtuallog::ConsumerName name);

// The error that stops a consumer at a gap in `log`.
Status GapError(const virtuallog::Gap& gap, const std::string& log);

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_CATALOG_H_
