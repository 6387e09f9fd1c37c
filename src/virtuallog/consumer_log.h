// The log in which a consumer or a lease keeps its state. Only conditional appends write it, and
// each record is the whole state; docs/reference/formats.md has the encoding.
#ifndef VLOG_VIRTUALLOG_CONSUMER_LOG_H_
#define VLOG_VIRTUALLOG_CONSUMER_LOG_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

// Ends the name of the log of a lease by itself.
inline constexpr char kLeaseSuffix[] = ".lease";

struct ConsumerName {
  std::string source;
  std::string name;  // has no '.'
};

// "orders.consumer.mail", and "orders.dead.mail" for its dead letters.
std::string StateLogOf(const ConsumerName& consumer);
std::string DeadLetterLogOf(const ConsumerName& consumer);
std::optional<ConsumerName> ParseConsumerLog(std::string_view log);

// Records that belong at `at` of the output or dead-letter log, and may be there already.
struct PendingOutput {
  bool dead = false;
  Lsn at;
  std::vector<std::string> records;
};

struct ConsumerState {
  // The lease.
  uint64_t holder_id = 0;  // random; 0: released
  std::string holder;      // for people
  uint64_t lock_id = 0;    // LogStore::lock_id() of the holder
  Duration lease{0};
  WallTime written;  // for people

  SegmentIndex source_born;  // Chain::born() of the source
  Lsn cursor;                // the first record that is not handled
  uint64_t batch = 0;        // the most records that the holder has in flight
  Lsn singly_until;          // below it, records run one by one and tries are written first
  uint32_t tries = 0;        // of the record at the cursor
  std::string last_error;

  std::string output;              // the log that gets the outputs; "": none
  std::optional<Lsn> output_tail;  // after `pending`; none: wherever the output ends
  PendingOutput pending;
};

// The holder has not written for a whole lease, by the wall clocks, or it has given up the lock of
// the directory. `lock_id` is that of the caller's store.
inline bool IsSilent(const ConsumerState& state, WallTime now, uint64_t lock_id = 0) {
  const WallTime due{now.unix_millis - state.lease / std::chrono::milliseconds(1)};
  return state.written < due || (lock_id != 0 && state.lock_id != lock_id);
}

// Added to the `source_born` of a restored cursor that may be ahead of its handler's effects. No
// log gets so high, so the consumer stops until it is sought. Until then the cursor holds trims
// back.
inline constexpr uint64_t kOrphanedBirth = uint64_t{1} << 62;
inline bool AwaitsSeek(const ConsumerState& state) {
  return state.source_born.value() >= kOrphanedBirth;
}
// The record at `tail` with which a restore marks `state` so. It depends on nothing else.
RecordRun StopRecordOf(ConsumerState state, Lsn tail);
// "vlog --log orders consumers seek mail 17"
std::string SeekCommand(const ConsumerName& consumer, Lsn to);

// What a state needs beside the pending records and 4 bytes for each.
inline constexpr size_t kStateOverheadBytes = 1024;
inline constexpr size_t kMostStateTextBytes = 300;  // of the holder and of the last error

std::string EncodeState(const ConsumerState& state);
// kNotFound: some other record. kDataLoss: a state of an unknown format.
StatusOr<ConsumerState> DecodeState(std::string_view record);

struct LastState {
  Lsn tail;
  std::optional<ConsumerState> state;  // none: the log is empty, or it is no consumer's
  Lsn at = {};                         // of the state
  RecordId id = {};
};

// Whether the log is a cursor's or a lease's, by its newest and its oldest record below `tail`. It
// fails if it can read neither.
Task<StatusOr<bool>> HoldsState(SharedLog& log, Lsn tail);

// The newest state, linearizably. Stray records after it are skipped. The log outlives the task.
Task<StatusOr<LastState>> ReadLastState(SharedLog& log);
// The same for a trim, which waits for no repair. If states are hidden, the cursor is the lowest of
// theirs and the last visible one's, and `at` is the position of the oldest of these.
Task<StatusOr<LastState>> ReadHeldState(SharedLog& log);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CONSUMER_LOG_H_
