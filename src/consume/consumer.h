// A consumer: a durable cursor on a log, moved by one holder at a time.
//
// K1  Except by a seek, the cursor passes only records that were acknowledged or dead-lettered.
// K2  Only the newest holder moves it.
// K3  The outputs of each record appear in the output log once, in order.
// K4  A gap, or a source that was deleted and created again, stops the consumer with an error.
//
// Effects outside the logs happen at least once; Delivery::Key() lets their receiver deduplicate.
#ifndef VLOG_CONSUME_CONSUMER_H_
#define VLOG_CONSUME_CONSUMER_H_

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "consume/handler_gate.h"
#include "virtuallog/log_store.h"

namespace vlog::consume {

struct ConsumerOptions {
  std::string name;     // letters, digits, '_' and '-'
  std::string to = {};  // the log that gets the outputs, created if it is missing; "": none
  size_t batch = 1;     // the most records in one delivery
  uint32_t tries = 0;   // after so many, a record goes to the dead letters; 0: never
  Duration lease = std::chrono::seconds(10);
  // Where a new consumer starts; none: at the trim point. kMaxLsn: at the tail.
  std::optional<Lsn> from = {};
  bool until_tail = false;  // it ends at the tail that the log has when the consumer is opened
  Duration min_backoff = std::chrono::milliseconds(100);  // doubles with each try
  Duration max_backoff = std::chrono::seconds(30);
  // For one call of the handler; 0: no limit. After it the lease is released for a standby, and the
  // answer is kAborted. It is a failed try if HandlerGate::StartRecord() was called.
  Duration timeout{0};
};

// Consecutive records. They stay valid until the next call on the consumer.
struct Delivery {
  Lsn first;
  std::span<const std::string_view> records;  // none: the consumer has reached its end
  uint32_t attempt = 1;
  std::string_view key_prefix;
  std::span<const WriterId> writers;  // one for each record

  // "orders/mail/17/5f0c2a9e41d7b386": the log, the consumer, the LSN and the record's writer. A
  // restored record keeps its key, and a new record at a reused LSN has another.
  std::string Key(size_t index) const;
};

// Each delivery is answered by Ack(), Fail() or Return(). Calls do not overlap, except Close().
//
// Thread rule: the store's executor. The store outlives it. Await Close() before destroying it.
class Consumer {
 public:
  // Creates the consumer if it is new; from then on it holds trims back. kNotFound: no such log.
  static Task<StatusOr<std::unique_ptr<Consumer>>> Open(virtuallog::LogStore& store,
                                                        std::string log, ConsumerOptions options);
  virtual ~Consumer() = default;

  // Waits for the lease, a backoff and records. kDeadlineExceeded: nothing yet; call again. A
  // cancelled call has consumed nothing. Other errors are final, and say what to do.
  virtual Task<StatusOr<Delivery>> Next(Instant deadline) = 0;
  // Moves the cursor past the delivery, together with its outputs. kAborted: perhaps it did not, as
  // when the lease was lost or the outputs were too large; go on with Next(), as after the
  // kUnknown of a cancelled call.
  virtual Task<Status> Ack(std::vector<std::string> outputs) = 0;
  // Counts a failed try. The records are delivered again, one by one. kAborted as above.
  virtual Task<Status> Fail(std::string error) = 0;
  // Gives the delivery back without counting a try.
  virtual void Return() = 0;

  // False: a standby may be handling the same records.
  virtual bool holds_lease() const = 0;
  // The other process that held the lease when this one last looked; "" if none did.
  virtual std::string rival() const = 0;
  // Ends a Next() that waits, returns an open delivery and releases the lease.
  virtual Task<void> Close() = 0;
  // Never null for a consumer from Open().
  virtual std::shared_ptr<HandlerGate> gate() { return nullptr; }
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_CONSUMER_H_
