// The calls of a Reader. One that can be cancelled reads in a task of its own, which the next call
// takes up. A caller that is cancelled more often than a read takes therefore still gets records.
#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "async/cancellation.h"
#include "virtuallog/reader_impl.h"

namespace vlog::virtuallog {

struct Reader::Pending {
  Pending(async::Scheduler& scheduler, Lsn from, Instant deadline)
      : from(from), deadline(deadline), ended(scheduler) {}

  static Task<void> Run(std::shared_ptr<Pending> self, std::shared_ptr<Impl> /*reader*/,
                        Task<StatusOr<ReadItem>> read) {
    StatusOr<ReadItem> item = co_await std::move(read);
    self->result = std::move(item);
    self->ended.NotifyAll();
  }

  const Lsn from;
  const Instant deadline;
  std::optional<StatusOr<ReadItem>> result;
  async::Event ended;
};

Reader::Reader(LogContext& context, Reconfigurer& reconfigurer, Lsn from, bool loglets_only)
    : impl_(std::make_shared<Impl>(context, reconfigurer, from, loglets_only)) {}

Reader::~Reader() {
  if (pending_ != nullptr && !pending_->result) impl_->StopWaiting();
}

Task<StatusOr<ReadItem>> Reader::Next(Instant deadline) { return Call(deadline, deadline); }

Task<StatusOr<ReadItem>> Reader::Fetch(Instant deadline) { return Call(deadline, Instant::Max()); }

Task<Status> Reader::AwaitMore(Instant deadline) {
  const StatusOr<ReadItem> found = co_await Call(deadline, std::nullopt);
  co_return found.status();
}

Task<StatusOr<ReadItem>> Reader::Call(Instant deadline, std::optional<Instant> transfer_deadline) {
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  in_call_ = true;
  stopped_ = false;
  const absl::Cleanup leave = [this] { in_call_ = false; };
  async::Scheduler& scheduler = impl_->context_.env().scheduler();
  if (pending_ != nullptr) {
    if (!pending_->result && deadline < pending_->deadline) impl_->StopWaiting();
    const Instant limit =
        std::max(transfer_deadline.value_or(deadline), scheduler.Now() + kLeastTransferTime);
    Status waited;
    while (waited.ok() && !pending_->result)
      waited = co_await async::WaitOrCancel(&pending_->ended, limit);
    if (!waited.ok()) co_return absl::IsDeadlineExceeded(waited) ? StillInTransfer() : waited;
    if (auto found = TakeUp(/*looks=*/!transfer_deadline)) co_return *std::move(found);
  }
  impl_->stops_waiting_ = stopped_;
  Task<StatusOr<ReadItem>> read =
      transfer_deadline ? impl_->Read(deadline, *transfer_deadline) : impl_->Look(deadline);
  if (!caller.slot().is_connected()) co_return co_await std::move(read);
  pending_ = std::make_shared<Pending>(scheduler, impl_->next_, deadline);
  async::SpawnDetached(&impl_->context_.tasks(), Pending::Run(pending_, impl_, std::move(read)));
  Status waited;
  while (waited.ok() && !pending_->result) waited = co_await async::WaitOrCancel(&pending_->ended);
  VLOG_CO_RETURN_IF_ERROR(waited);
  co_return *std::move(std::exchange(pending_, nullptr)->result);
}

std::optional<StatusOr<ReadItem>> Reader::TakeUp(bool looks) {
  const std::shared_ptr<Pending> read = std::exchange(pending_, nullptr);
  if (!looks && read->result.value().ok() && impl_->next_ > read->from &&
      !impl_->KnowsRemoval(read->from))
    return std::move(read->result);
  impl_->next_ = read->from;
  return std::nullopt;
}

bool Reader::Impl::KnowsRemoval(Lsn lsn) const {
  const Chain& chain = *context_.chain();
  if (chain.deleted() || lsn < context_.told_trim_point()) return true;
  if (chain.archive() != nullptr) return lsn < chain.keeping()->floor;
  if (lsn < LogletsFrom(chain)) return true;
  const Segment& segment = *chain.Find(lsn);
  const std::shared_ptr<loglets::Loglet> loglet = read_from_.lock();
  return loglet != nullptr && Offset(lsn - segment.base) < loglet->TrimHint();
}

void Reader::StopWaiting() {
  stopped_ = true;
  impl_->StopWaiting();
}

Lsn Reader::position() const { return pending_ != nullptr ? pending_->from : impl_->next_; }

void Reader::SkipTo(Lsn to) {
  VLOG_CHECK(to >= position(), "a reader never goes back");
  VLOG_CHECK(!in_call_, "whoever reads would take what it finds for what follows there");
  if (to == position()) return;
  if (const auto read = std::exchange(pending_, nullptr); read != nullptr && !read->result) {
    impl_->StopWaiting();
    const std::shared_ptr<Impl> old = std::move(impl_);
    impl_ = std::make_shared<Impl>(old->context_, old->reconfigurer_, to, old->loglets_only_);
    impl_->shows_hidden_ = old->shows_hidden_;
    impl_->read_bytes_ = old->read_bytes_;
    impl_->expected_end_ = old->expected_end_;
  }
  impl_->quiet_since_ = impl_->behind_since_ = std::nullopt;
  impl_->next_ = to;
}

void Reader::set_read_bytes(size_t bytes) { impl_->read_bytes_ = bytes; }

void Reader::set_expected_end(Lsn end) { impl_->expected_end_ = end; }

void Reader::set_continues() { impl_->checks_trims_ = false; }

void Reader::set_unchecked() {
  impl_->checks_trims_ = false;
  impl_->shows_hidden_ = true;
}

}  // namespace vlog::virtuallog
