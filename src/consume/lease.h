// A lease: at most one holder at a time, kept in a log that only conditional appends write.
//
// The holder writes a state every fifth of the lease. A standby appends itself once the last state
// has been there for a whole lease, by its own monotonic clock or a node's. The holder counts from
// before its write and the others from after it, so no clocks need to agree. The holder counts only
// four fifths of the lease, so each clock may run 10% fast or slow.
#ifndef VLOG_CONSUME_LEASE_H_
#define VLOG_CONSUME_LEASE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "virtuallog/conditional_writer.h"
#include "virtuallog/consumer_log.h"
#include "virtuallog/log_store.h"

namespace vlog::consume {

// A wait for a lease or for a consumer's records gives its work this long, whatever its deadline.
inline constexpr Duration kLeastWait = std::chrono::seconds(1);

// kInvalidArgument unless it is between 100 ms and one hour.
Status CheckLease(Duration length);

// Thread rule: the store's executor. The store outlives it. Await Close() before destroying it.
class Lease {
 public:
  // A lease by itself, in the log "NAME.lease", which is created if it is missing.
  static Task<StatusOr<std::unique_ptr<Lease>>> Open(virtuallog::LogStore& store, std::string name,
                                                     Duration length, SharedGate gate = nullptr);

  // OK: held(), and the lease is renewed in the background. kDeadlineExceeded: another process
  // still holds it, or the log does not answer. After an error or a cancellation the lease is not
  // held, and a write that still succeeds is undone. One call at a time.
  Task<Status> Acquire(Instant deadline = Instant::Max());
  // No other process can have acquired it yet, unless an operator has released it.
  bool held() const;
  // The LSN at which it was last acquired: a fencing token.
  Lsn token() const { return token_; }
  // Ends held() at once, and frees the lease for others. If the log takes more than two seconds to
  // answer, the release goes on in the background. The lease can be acquired again.
  Task<void> Release();
  // Releases the lease, unless the log takes more than two seconds to answer.
  Task<void> Close();

  // ---- For consumers and stores. These calls must not be cancelled. ----
  // `adopt` checks and edits the last state before this holder writes it as its own. May be null.
  Lease(virtuallog::LogStore& store, const virtuallog::HeldLog& log, Duration length,
        std::function<Status(virtuallog::ConsumerState&)> adopt);
  // Ends an Acquire() that waits, as its deadline does.
  void GiveUp();
  // Nobody is known to have written since this holder, although its time may have run out.
  bool owned() const { return owned_; }
  // state() is the last one that was read, and names another holder.
  bool held_by_another() const { return state_.holder_id != 0 && state_.holder_id != id_; }
  // While owned(), any renewal may write what the holder has put here. Otherwise the last one seen.
  virtuallog::ConsumerState& state() { return state_; }
  // Writes the state. kAborted: the lease is lost, and the state may or may not be stored.
  Task<Status> Commit();
  // For other threads, keeps in `until` when held() ends, and in `token`, which may be null, the
  // token until then. They outlive the lease's calls.
  void PublishTo(std::atomic<Instant>* until, std::atomic<Lsn>* token = nullptr) {
    published_ = until;
    published_token_ = token;
  }

 private:
  // Tries until `deadline_`, while the lease is wanted. It outlives a caller that gives up.
  Task<void> Pursue();
  Task<Status> TryAcquire(Instant deadline);
  Task<Status> Write();
  void BeginRelease();
  Task<void> WriteRelease();
  Task<void> AwaitRelease();
  Instant HeldUntil() const;
  void Publish();
  void SetOwned(bool owned);
  Task<void> Renew();
  Task<void> WatchForRival(Instant until, env::Retry* retry);
  async::Scheduler& scheduler() const { return log_.env().scheduler(); }

  virtuallog::LogStore& store_;
  const virtuallog::HeldLog held_log_;
  virtuallog::SharedLog& log_;
  const Duration length_;
  const std::function<Status(virtuallog::ConsumerState&)> adopt_;
  const uint64_t id_;
  virtuallog::ConditionalWriter writer_;
  std::unique_ptr<virtuallog::Reader> watch_;  // of a holder, at tail_
  virtuallog::ConsumerState state_;
  Lsn tail_;  // of the log, as far as it is known here
  Lsn token_;
  Instant wrote_at_;    // when the last write began
  Instant held_until_;  // by Env::NowWithSleep()
  std::atomic<Instant>* published_ = nullptr;
  std::atomic<Lsn>* published_token_ = nullptr;
  Instant yield_until_;
  Instant deadline_;       // of the last Acquire()
  Instant pursued_since_;  // when Pursue() began
  Status outcome_;         // of its last attempt
  bool owned_ = false;
  bool wanted_ = false;  // an Acquire() waits, or the last one has succeeded
  bool writing_ = false;
  bool acquiring_ = false;  // a caller waits in Acquire()
  bool pursuing_ = false;
  bool releasing_ = false;
  bool closing_ = false;
  async::Event changed_;  // a write, an acquisition or a release has ended
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_LEASE_H_
