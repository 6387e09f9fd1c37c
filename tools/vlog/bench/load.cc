#include "vlog/bench/load.h"

#include <algorithm>

namespace vlog::cli::bench {
namespace {

constexpr size_t kMostWaitingBytes = 32 << 20;  // of all writers: a rate beyond reach piles up
constexpr uint64_t kTurn = 500;                 // records sent in one go
constexpr Duration kBreath = std::chrono::microseconds(200);
constexpr Duration kRoomEvery = std::chrono::milliseconds(1);
constexpr Duration kPatience = std::chrono::seconds(30);

}  // namespace

Load::Load(async::Scheduler& scheduler, Outlets outlets, uint64_t run, Result* result)
    : scheduler_(scheduler),
      setup_(result->setup),
      run_(run),
      result_(result),
      measure_(&result->measure),
      most_waiting_bytes_(
          std::max<size_t>(kMostWaitingBytes / outlets.size(), 2 * setup_.record_bytes)),
      changed_(scheduler_) {
  for (std::unique_ptr<Outlet>& outlet : outlets) {
    Writer writer;
    writer.outlet = std::move(outlet);
    writer.record.assign(setup_.record_bytes, '.');
    writers_.push_back(std::move(writer));
  }
}

Task<void> Load::Run(Instant start, Instant end) {
  if (setup_.rate > 0) {
    co_await RunOpen(start, end);
  } else {
    co_await RunClosed(end);
  }
  result_->ran = scheduler_.Now() - start;
}

void Load::Stop() {
  stopped_ = true;
  changed_.NotifyAll();
}

Task<void> Load::RunOpen(Instant start, Instant end) {
  OpenLoop loop(start, end, setup_.rate);
  while (!stopped_ && !loop.over()) {
    result_->fell_behind = scheduler_.Now() > end + Grace(setup_.time);
    if (result_->fell_behind) break;
    Instant next = SendDue(&loop);
    Status waited = co_await changed_.Wait(next);
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited)) break;
  }
  result_->late = loop.lateness();
}

Instant Load::SendDue(OpenLoop* loop) {
  for (uint64_t i = 0; i < kTurn; ++i) {
    Instant now = scheduler_.Now();
    Writer& writer = writers_[loop->taken() % writers_.size()];
    if (!HasRoom(writer)) {
      loop->HeldBack(now);
      return now + kRoomEvery;
    }
    std::optional<Instant> due = loop->Take(now);
    if (!due) return std::max(loop->next_due(), now + kBreath);
    Send(&writer, *due, now);
  }
  return scheduler_.Now();
}

Task<void> Load::RunClosed(Instant end) {
  refills_ = true;
  Refill(nullptr, scheduler_.Now());
  while (!stopped_ && ended_ < setup_.records && scheduler_.Now() < end) {
    Status waited = co_await changed_.Wait(end);
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited)) break;
  }
  refills_ = false;
}

void Load::Pace(uint64_t outstanding, uint64_t until, uint64_t afterwards) {
  window_ = outstanding;
  window_until_ = until;
  window_afterwards_ = afterwards;
  Refill(nullptr, scheduler_.Now());
}

Task<void> Load::AwaitEnded(uint64_t records) {
  awaited_ = std::min(records, setup_.records);
  while (!stopped_ && ended_ < awaited_) {
    Status waited = co_await changed_.Wait();
    if (!waited.ok()) break;
  }
}

void Load::Refill(Writer* freed, Instant now) {
  while (refills_ && !stopped_ && sent_ < setup_.records &&
         sent_ - ended_ < (sent_ < window_until_ ? window_ : window_afterwards_)) {
    Writer* writer = freed != nullptr && !source_ ? freed : &writers_[sent_ % writers_.size()];
    if (source_ && !HasRoom(*writer)) break;
    Send(writer, now, now);
  }
}

bool Load::HasRoom(const Writer& writer) const {
  return writer.outlet->waiting_bytes() < most_waiting_bytes_;
}

void Load::Send(Writer* writer, Instant due, Instant now) {
  auto index = static_cast<uint32_t>(writer - writers_.data());
  Sent sent{writer, writer->next++, due, now, result_->appends.size()};
  if (setup_.keeps_appends) result_->appends.push_back({now});
  if (source_) source_(&writer->record);
  if (!source_) PutHead(RecordHead{run_, index, sent.number}, &writer->record);
  ++sent_;
  if (!setup_.timed) {  // This callback is small enough to need no allocation.
    auto done = [this, writer](const StatusOr<Lsn>& result) { OnEnd({writer}, result); };
    return writer->outlet->Append(writer->record, done);
  }
  writer->outlet->Append(writer->record,
                         [this, sent](const StatusOr<Lsn>& result) { OnEnd(sent, result); });
}

void Load::OnEnd(const Sent& sent, const StatusOr<Lsn>& result) {
  ++ended_;
  if (setup_.keeps_appends) {
    SentAppend& append = result_->appends[sent.place];
    append.ended = scheduler_.Now();
    if (result.ok()) append.at = *result;
  }
  if (result.ok()) {
    Instant now = setup_.timed ? scheduler_.Now() : Instant();
    acked_end_ = std::max(acked_end_, *result + 1);
    if (setup_.timed) measure_->NoteAck(Ack{sent.due, sent.sent, *result}, now);
    Refill(sent.writer, now);
  } else {
    if (result_->failed++ == 0) result_->failure = result.status();
    if (absl::IsUnknown(result.status())) ++result_->unknown;
    sent.writer->refused.Add(sent.number, sent.number + 1);
    Stop();
  }
  if (AllEnded() || ended_ == awaited_) changed_.NotifyAll();
}

Task<void> Load::Finish() {
  Stop();
  uint64_t ended = ended_;
  Instant patience = scheduler_.Now() + kPatience;
  while (!AllEnded()) {
    Status waited = co_await changed_.Wait(patience);
    bool silent = absl::IsDeadlineExceeded(waited) && ended == ended_;
    if (silent || absl::IsCancelled(waited)) break;
    if (ended != ended_) patience = scheduler_.Now() + kPatience;
    ended = ended_;
  }
  if (!AllEnded()) {
    Status why =
        absl::UnknownError("appends were still unacknowledged 30 s after the end of the run");
    for (Writer& writer : writers_) writer.outlet->GiveUp(why);
  }
  for (Writer& writer : writers_) co_await writer.outlet->Close();
  // Else nobody waited any more: there was nothing left to write.
  if (result_->failed > 0) measure_->Finish(scheduler_.Now());
  result_->took = measure_->pauses().last_ack() - measure_->started();
  // An outage that lasts to the end of the run counts against the rate.
  if (result_->failed > 0) result_->took = std::max(result_->took, result_->ran);
}

std::vector<Written> Load::TakeWritten() {
  std::vector<Written> written;
  for (Writer& writer : writers_) written.push_back({writer.next, std::move(writer.refused)});
  return written;
}

}  // namespace vlog::cli::bench
