#include "kv/server/log_access.h"

#include <algorithm>
#include <utility>

namespace vlog::kv {
namespace {

constexpr Duration kPatience = std::chrono::seconds(2);

}  // namespace

void LogAccess::Told(uint64_t number) {
  waiting_[number - first_].told = true;
  while (!waiting_.empty() && waiting_.front().told) {
    waiting_.pop_front();
    ++first_;
  }
}

void LogAccess::Propose(std::string_view record, smr::Done done) {
  Instant now = env_.scheduler().Now();
  // A long queue that moves is no reason: a pipeline of scripts makes one.
  bool late = !waiting_.empty() && now - std::max(waiting_.front().began, answered_) > kPatience;
  if (late || replica_ == nullptr) {
    Status refused = absl::UnavailableError(late ? "the log has not answered for two seconds"
                                                 : "the server is still loading the dataset");
    return env_.scheduler().Post([done = std::move(done), refused]() mutable { done(refused); });
  }
  uint64_t number = first_ + waiting_.size();
  waiting_.push_back({now});
  auto told = [self = shared_from_this(), number,
               done = std::move(done)](StatusOr<std::string> result) mutable {
    if (result.ok()) self->answered_ = self->env_.scheduler().Now();
    self->Told(number);
    done(std::move(result));
  };
  replica_->Propose(record, std::move(told));
}

Task<Status> LogAccess::Fresh(Duration stale) {
  if (replica_ == nullptr)
    co_return absl::UnavailableError("the server is still loading the dataset");
  Instant deadline = env_.scheduler().Now() + kPatience;
  if (stale > Duration(0)) co_return co_await replica_->SyncWithin(stale, deadline);
  co_return co_await replica_->Sync(deadline);
}

std::string RefusalText(const Status& status) {
  std::string why = Message(status);
  if (absl::IsInvalidArgument(status)) return "ERR " + why;
  if (absl::IsResourceExhausted(status)) return "OOM the log is not accepting writes: " + why;
  if (absl::IsPermissionDenied(status))
    return "NOPERM this server is denied access to the log: " + why;
  if (absl::IsNotFound(status) || absl::IsDataLoss(status))
    return "ERR command not executed: " + why;
  return "TRYAGAIN command not executed: " + why;
}

}  // namespace vlog::kv
