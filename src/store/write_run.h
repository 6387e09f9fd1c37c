// Proposals or appends that cross to a store's loop together. They share a buffer and a timer, but
// each has its own result, and counts as one write when the store closes.
#ifndef VLOG_STORE_WRITE_RUN_H_
#define VLOG_STORE_WRITE_RUN_H_

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>
#include <span>

#include "env/real/logging.h"
#include "smr/catch_all.h"
#include "store/store_loop.h"

namespace vlog::blocking {

// Calls a user's callback, which may be null or throw.
template <typename R>
void Complete(Done<R>& done, R result) {
  const Status threw = smr::CatchAll("a completion callback", [&] {
    if (done) done(std::move(result));
  });
  if (!threw.ok()) env::LogLine(Severity::kError, Message(threw));
}

// On the loop, `Target::Open(loop)` may refuse the whole run. Otherwise each call goes to
// `Target::Write(records, done)`, which copies the records and calls `done` later.
template <typename Target>
class WriteRun
    : public boost::intrusive_ref_counter<WriteRun<Target>, boost::thread_unsafe_counter> {
 public:
  using Result = typename Target::Result;
  using Records = std::span<const std::string_view>;

  // From any thread. `op()` returns the Op of a new run. `done` runs once, on the loop.
  template <typename MakeOp>
  static void Submit(StoreLoop* loop, const env::Inbox::Key& key, const Target& target,
                     const MakeOp& op, Records records, Done<Result> done) {
    size_t bytes = 0;
    for (const std::string_view record : records) bytes += record.size();
    // It would share its run with no other, so it is copied outside the inbox's lock.
    if (bytes > kMostBytes) {
      auto run = std::make_unique<WriteRun>(loop, target, op());
      run->Add(records, bytes, std::move(done));
      return loop->inbox().Post([run = std::move(run)]() mutable { Start(std::move(run)); });
    }
    loop->inbox().Join<WriteRun>(
        key, bytes, [&] { return std::make_unique<WriteRun>(loop, target, op()); },
        [&](WriteRun& run) { run.Add(records, bytes, std::move(done)); });
  }

  // --- For the Inbox ---
  WriteRun(StoreLoop* loop, Target target, Op op)
      : loop_(*loop), target_(std::move(target)), op_(std::move(op)) {}
  [[nodiscard]] bool HasRoom(size_t bytes) const {
    return bytes_.size() + bytes <= kMostBytes && calls_.size() < kMostCalls;
  }
  static void Start(std::unique_ptr<WriteRun> run) { Self(run.release())->WriteAll(); }

 private:
  // With it, a callback fits into two words and needs no allocation.
  using Self = boost::intrusive_ptr<WriteRun>;
  struct Call {
    Done<Result> done;
    size_t first = 0;  // of `records_`
    size_t count = 0;
    bool ended = false;
  };
  static constexpr size_t kMostBytes = size_t{60} << 10;
  static constexpr size_t kMostCalls = 512;

  // If an allocation fails, the earlier calls stay as they were.
  void Add(Records records, size_t bytes, Done<Result> done) {
    bytes_.reserve(
        calls_.empty() ? bytes : std::max(bytes_.size() + bytes, std::min(16 * bytes, kMostBytes)));
    const size_t first = records_.size();
    for (const std::string_view record : records) {
      records_.emplace_back(bytes_.size(), record.size());
      bytes_.append(record);
    }
    calls_.push_back({std::move(done), first, records.size()});
  }

  void WriteAll() {
    if (const Status open = target_.Open(loop_); !open.ok()) {
      for (Call& call : calls_) Complete(call.done, Result(open));
      return;
    }
    left_ = calls_.size();
    epoch_ = loop_.write_epoch();
    if (const std::optional<Duration> timeout = loop_.TimeoutOf(op_)) {
      timer_ =
          loop_.scheduler().StartTimer(loop_.scheduler().Now() + *timeout, [self = Self(this)] {
            for (Call& call : self->calls_) self->End(call, self->op_.TimedOut());
          });
    }
    const std::string bytes = std::move(bytes_);
    std::vector<std::string_view> views;
    views.reserve(records_.size());
    for (const auto& [at, size] : std::exchange(records_, {}))
      views.push_back(std::string_view(bytes).substr(at, size));
    for (Call& call : calls_) {
      loop_.BeginWrite();
      target_.Write(
          Records(views).subspan(call.first, call.count),
          [self = Self(this), &call](Result result) { self->End(call, std::move(result)); });
    }
  }

  void End(Call& call, Result result) {
    if (std::exchange(call.ended, true)) return;
    if (--left_ == 0) {
      epoch_.reset();
      if (timer_ != 0) loop_.scheduler().CancelTimer(timer_);
    }
    if (const Status error = loop_.EndWrite(result.status()); !error.ok())
      result = op_.Explain(error);
    Complete(call.done, std::move(result));
    call.done = nullptr;
  }

  StoreLoop& loop_;
  Target target_;
  const Op op_;
  std::string bytes_;
  std::vector<std::pair<size_t, size_t>> records_;  // their offsets and sizes
  std::vector<Call> calls_;
  size_t left_ = 0;
  async::TimerId timer_ = 0;
  std::shared_ptr<void> epoch_;
};

// The appends of a log's session.
struct SessionAppends {
  using Result = StatusOr<Lsn>;
  // From any thread. Without a `timeout` they wait however long it takes.
  static void Submit(StoreLoop* loop, LogSession* session, std::optional<Duration> timeout,
                     std::span<const std::string_view> records, Done<Result> done) {
    const auto op = [&] {
      Op made = Op(timeout ? Late::kUnknown : Late::kWrite, "appending to log").On(*session);
      made.timeout = timeout;
      return made;
    };
    WriteRun<SessionAppends>::Submit(loop, {session, 0, timeout}, {session}, op, records,
                                     std::move(done));
  }

  static Status Open(const StoreLoop& loop) {
    return loop.closed() ? StoreLoop::ClosedError() : Status();
  }
  void Write(std::span<const std::string_view> records, Done<Result> done) const {
    session->appender->AppendAll(records, std::move(done));
  }

  LogSession* session;
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_WRITE_RUN_H_
