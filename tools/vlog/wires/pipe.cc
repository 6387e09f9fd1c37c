#include "vlog/wires/pipe.h"

#include <algorithm>
#include <utility>

namespace vlog::cli {
namespace {

constexpr size_t kMostHeld = 4 << 20;  // bytes; then the sender has to wait, as with a full socket
// The next piece is booked this early, so that a late timer leaves no link idle.
constexpr Duration kBookAhead = std::chrono::milliseconds(4);

}  // namespace

Pipe::Pipe(env::Env& env, WireRules& rules, uint64_t stream, Ends ends)
    : env_(env),
      rules_(rules),
      stream_(stream),
      ends_(std::move(ends)),
      changed_(env.scheduler()) {}

Task<void> Pipe::Fill(std::shared_ptr<Pipe> self) {
  for (;;) {
    StatusOr<Bytes> read = co_await self->ends_.in->Read(1);
    if (!read.ok()) break;
    size_t size = read->size();
    const Instant carried = self->rules_.Carry(self->stream_, &size);
    self->ends_.in->Consume(size);
    // The window that was read belongs to the connection.
    Bytes bytes = Bytes::CopyOf(read->view().substr(0, size));
    self->rules_.OnSent(self->stream_, self->ends_.from, self->ends_.to, bytes.view());
    // Nothing overtakes.
    Instant due = carried + self->rules_.Delay(self->stream_);
    self->last_due_ = std::max(self->last_due_, due);
    self->bytes_ += bytes.size();
    self->pieces_.push_back({self->last_due_, std::move(bytes)});
    self->changed_.NotifyAll();
    if (carried - kBookAhead > self->env_.scheduler().Now())
      (void)co_await self->env_.scheduler().SleepUntil(carried - kBookAhead);
    while (self->bytes_ > kMostHeld && !self->ended_) {
      Status waited = co_await self->changed_.Wait();
      if (!waited.ok()) break;
    }
  }
  self->ended_ = true;
  self->changed_.NotifyAll();
}

Task<bool> Pipe::AwaitPiece() {
  while (pieces_.empty() && !ended_) {
    Status waited = co_await changed_.Wait();
    if (!waited.ok()) co_return false;
  }
  if (!pieces_.empty()) {
    Status slept = co_await env_.scheduler().SleepUntil(pieces_.front().due);
    if (!slept.ok()) co_return false;
  }
  // The end of a connection does not pass a cut either.
  while (rules_.Held(ends_.from, ends_.to)) {
    Status waited = co_await rules_.changed().Wait();
    if (!waited.ok()) co_return false;
  }
  co_return !pieces_.empty();
}

Task<void> Pipe::Drain(std::shared_ptr<Pipe> self) {
  for (;;) {
    bool more = co_await self->AwaitPiece();
    if (!more) break;
    Bytes bytes = std::move(self->pieces_.front().bytes);
    self->pieces_.pop_front();
    self->bytes_ -= bytes.size();
    self->rules_.OnArrived(self->stream_, bytes.size());
    BytesList out;
    out.push_back(std::move(bytes));
    self->ends_.out->Write(std::move(out));
    self->changed_.NotifyAll();
    Status sent = co_await self->ends_.out->AwaitUnsent(kMostHeld);
    if (!sent.ok()) break;
  }
  self->ended_ = true;
  self->changed_.NotifyAll();
  self->ends_.out->Close();
  self->ends_.in->Close();
}

}  // namespace vlog::cli
