#include "vlog/bench/follower.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kLook = std::chrono::milliseconds(200);
constexpr Duration kRetry = std::chrono::milliseconds(5);
constexpr Duration kReadTimeout = std::chrono::seconds(30);

}  // namespace

Task<Status> Follower::Run() {
  async::Scheduler& scheduler = log_.env().scheduler();
  std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(Lsn(0));
  Instant last = scheduler.Now();
  while (reader->position() < end_) {
    Instant now = scheduler.Now();
    uint64_t call = 0;
    if (history_ != nullptr) call = history_->InvokeRead(log_.name(), "reader", reader->position());
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(now + kLook);
    if (item.ok()) {
      if (history_ != nullptr) history_->OkRead(log_.name(), call, *item);
      See(*item);
      last = scheduler.Now();
      continue;
    }
    if (history_ != nullptr) history_->Failed(log_.name(), checker::Op::kRead, call, item.status());
    bool again = absl::IsDeadlineExceeded(item.status()) || absl::IsUnavailable(item.status());
    if (!again) co_return item.status();
    // Before the end is known, the writers may just have nothing to write.
    if (end_ == kMaxLsn) last = now;
    if (now > last + kReadTimeout)
      co_return Annotate(item.status(), "the reader received no record for 30 s");
    Status slept = co_await scheduler.Sleep(kRetry);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  read_all_ = true;
  co_return absl::OkStatus();
}

// What lies in a gap is missed by the verifier.
void Follower::See(const virtuallog::ReadItem& item) {
  for (const virtuallog::RecordRun& run : item.runs) {
    run.ForEach(
        [this](Lsn, std::string_view payload) { sink_ ? sink_(payload) : verifier_.See(payload); });
  }
}

}  // namespace vlog::cli::bench
