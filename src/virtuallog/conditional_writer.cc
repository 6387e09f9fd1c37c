#include "virtuallog/conditional_writer.h"

namespace vlog::virtuallog {

constexpr size_t kMostIdleAppenders = 256;

Task<void> CloseAppender(std::shared_ptr<Appender> appender) { co_await appender->Close(); }

Task<StatusOr<Lsn>> ConditionalWriter::AppendAt(Lsn tail, std::vector<std::string> records,
                                                Instant deadline) {
  if (closed_) co_return absl::CancelledError("the log is closed");
  if (idle_.empty()) idle_.push_back(log_.NewAppender());
  std::shared_ptr<Appender> appender = busy_.emplace_back(std::move(idle_.back()));
  idle_.pop_back();
  appender->core_.Expect(tail);
  StatusOr<Lsn> result = co_await appender->AppendAll(std::move(records), deadline);
  if (closed_) co_return result;
  std::erase(busy_, appender);
  bool clean = (result.ok() || TailOfConflict(result.status())) && appender->core_.idle();
  if (clean && idle_.size() < kMostIdleAppenders) {
    idle_.push_back(std::move(appender));
  } else {
    log_.Spawn(CloseAppender(std::move(appender)));
  }
  co_return result;
}

void ConditionalWriter::Close() {
  closed_ = true;
  idle_.insert(idle_.end(), busy_.begin(), busy_.end());
  busy_.clear();
  for (std::shared_ptr<Appender>& appender : std::exchange(idle_, {})) {
    appender->GiveUp(absl::CancelledError("the log is closed"));
    log_.Spawn(CloseAppender(std::move(appender)));
  }
}

}  // namespace vlog::virtuallog
