// The Consumer that Consumer::Open() returns.
#ifndef VLOG_CONSUME_LOG_CONSUMER_H_
#define VLOG_CONSUME_LOG_CONSUMER_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "consume/consumer.h"
#include "consume/lease.h"
#include "consume/output.h"
#include "consume/source_watch.h"

namespace vlog::consume {

// Delivers the records of `source` below `end`.
class LogConsumer final : public Consumer {
 public:
  LogConsumer(virtuallog::LogStore& store, const virtuallog::HeldLog& source,
              const virtuallog::HeldLog& state_log, ConsumerOptions options, Lsn end);

  Task<StatusOr<Delivery>> Next(Instant deadline) override;
  Task<Status> Ack(std::vector<std::string> outputs) override;
  Task<Status> Fail(std::string error) override;
  void Return() override;
  std::shared_ptr<HandlerGate> gate() override { return gate_; }
  [[nodiscard]] bool holds_lease() const override { return lease_.held(); }
  [[nodiscard]] std::string rival() const override {
    return lease_.held_by_another() ? state_.holder : "";
  }
  Task<void> Close() override;

 private:
  // It outlives a caller that gives up, and the next call takes it up.
  Task<void> RunFetch();
  static Status Closed() { return absl::CancelledError("the consumer is closed"); }
  [[nodiscard]] bool singly() const { return state_.cursor < state_.singly_until; }
  Status Begin(bool answers);
  void EndAnswer();
  Task<Status> DetachAnswer(Task<Status> answer);
  [[nodiscard]] Status NothingYet() const;
  Status Stop(const Status& why);
  Status Answer(const Status& result);
  // Returns the number of its records.
  size_t EndDelivery();
  Task<Status> Advance(size_t count, std::vector<std::string> outputs, bool dead);
  Task<Status> CountFailure(size_t count, std::string error);

  // ---- in consumer_fetch.cc ----
  Task<StatusOr<Delivery>> Fetch();
  [[nodiscard]] bool HasRecords() const;
  // No further record of the open delivery starts if the log no longer has it for this consumer.
  void JudgeSource();
  // None: it has made progress. kDeadlineExceeded: it has waited in vain.
  Task<StatusOr<std::optional<Delivery>>> Step(Instant until);
  void WatchHandler(Duration wait);
  Task<void> Expire(size_t count);
  // Acquires the lease, and goes on where its last holder stopped.
  Task<Status> Resume(Instant until);
  // Makes records_ hold the record at the cursor. kFailedPrecondition: the log has ended.
  Task<Status> Fill(Instant until);
  Task<Status> StopAt(virtuallog::Gap gap);
  [[nodiscard]] Delivery Cut() const;
  Task<Status> Bury(Delivery delivery);

  const virtuallog::HeldLog source_;
  async::Scheduler& scheduler_;
  const ConsumerOptions options_;
  const Lsn end_;
  const std::string key_prefix_;
  const size_t room_;    // for outputs in one state
  size_t most_records_;  // in a delivery; below the batch size while outputs are large
  const std::shared_ptr<HandlerGate> gate_ = std::make_shared<HandlerGate>(source_->env());
  Lease lease_;
  virtuallog::ConsumerState& state_;
  Output output_;
  SourceWatch watch_;
  std::optional<Lsn> token_;  // of the lease under which the reader was opened
  std::unique_ptr<virtuallog::Reader> reader_;
  std::vector<virtuallog::RecordRun> runs_;
  std::vector<std::string_view> records_;  // of runs_; they end at the reader's position
  std::vector<WriterId> writers_;          // of records_
  size_t delivered_ = 0;                   // records in the open delivery
  Instant retry_at_;
  Status stopped_;
  bool waiting_ = false;  // a caller is in Next()
  Instant deadline_;      // of the last Next()
  bool fetching_ = false;
  Instant fetching_since_;
  std::optional<StatusOr<Delivery>> fetched_;  // for the caller that waits
  std::string why_nothing_;
  bool answering_ = false;  // Ack() or Fail() runs
  bool answer_cancelled_ = false;
  bool closing_ = false;
  bool timed_out_ = false;  // the last delivery, whose answer has not come yet
  async::TimerId watchdog_ = 0;
  async::Event changed_;
  async::Event ended_;  // a call or a fetch
  async::TaskGroup expiring_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_LOG_CONSUMER_H_
