#include "sim/measure/load.h"

#include <algorithm>
#include <utility>

namespace vlog::measure {
namespace {

// Of all clients. Beyond it, operations wait in the schedule, where they need no memory.
constexpr size_t kMostWaitingBytes = 32 << 20;
constexpr size_t kBytesOfARead = 1 << 10;
constexpr size_t kTurn = 500;  // operations that are sent in one go
constexpr uint64_t kWholeRead = 100'000;
constexpr Duration kRetryAfter = std::chrono::milliseconds(1);
constexpr Duration kPatience = std::chrono::seconds(30);

// How many of a client's next `count` operations are reads.
uint64_t TakeReads(const LoadOptions& options, uint64_t count, uint64_t* credit) {
  *credit += count * options.read_percent.thousandths;
  return std::exchange(*credit, *credit % kWholeRead) / kWholeRead;
}

// Counts operations that nobody waits for any more.
struct Abandoner {
  const Schedule& schedule;
  const LoadOptions& options;
  Instant now;
  bool at_end;

  void Note(Operation operation, Instant due, uint64_t count) const {
    options.meter->Note(operation, {due, now, Sample::Outcome::kAbandoned, count});
    if (at_end && count > 0 && schedule.open_loop())
      options.meter->NoteBacklog(operation, options.meter->times().end - due);
  }

  void NoteUnsent(Instant due, uint64_t count, uint64_t* credit) const {
    const uint64_t reads = TakeReads(options, count, credit);
    Note(Operation::kRead, due, reads);
    Note(options.meter->writes(), due, count - reads);
    Note(Operation::kDelivery, due, (count - reads) * options.readers);
  }

  // Every `stride`th operation in [next, end).
  void NoteBacklog(uint64_t next, uint64_t end, uint64_t stride, uint64_t credit) const {
    constexpr uint64_t kMostGroups = 1000;
    const uint64_t unsent = end > next ? (end - next - 1) / stride + 1 : 0;
    const uint64_t group = unsent / kMostGroups + 1;
    for (uint64_t i = 0; i < unsent; i += group)
      NoteUnsent(std::min(schedule.DueAt(next + i * stride), now), std::min(group, unsent - i),
                 &credit);
  }
};

}  // namespace

Instant FirstDue(const Schedule& schedule, uint32_t index, uint32_t clients, Instant since) {
  return schedule.HasRoom(index, clients, 0)
             ? since
             : schedule.DueAt(schedule.NextOf(index, clients, since));
}

void NoteNeverOpened(const Schedule& schedule, const LoadOptions& options, Instant now,
                     bool at_end) {
  if (!options.since) return;
  const Abandoner abandon{schedule, options, now, at_end};
  uint64_t credit = 0;
  for (uint64_t open = 0; schedule.HasRoom(options.first, options.clients, open); ++open)
    abandon.NoteUnsent(*options.since, 1, &credit);
  abandon.NoteBacklog(schedule.NextOf(options.first, options.clients, *options.since),
                      schedule.CountDue(std::min(now, options.meter->times().end)), options.clients,
                      credit);
}

Load::Load(async::Scheduler& scheduler, Outlets outlets, const Schedule* schedule,
           LoadOptions options)
    : scheduler_(scheduler),
      schedule_(schedule),
      options_(std::move(options)),
      meter_(options_.meter),
      stride_(options_.clients > 0 ? options_.clients : static_cast<uint32_t>(outlets.size())),
      clients_(outlets.size()),
      sizes_(options_.seed),
      changed_(scheduler),
      reading_(scheduler),
      at_end_(
          meter_,
          [this](Instant now) {
            Abandon(now, /*at_end=*/true);
            Wake();
          },
          [this] { return Waits(); }) {
  for (uint32_t i = 0; i < clients_.size(); ++i) {
    clients_[i].outlet = std::move(outlets[i]);
    clients_[i].index = options_.first + i;
    // Steps of the golden ratio keep the clients from writing in the same round.
    clients_[i].read_credit = uint64_t{clients_[i].index} * 61'803 % kWholeRead;
    clients_[i].next =
        schedule->NextOf(clients_[i].index, stride_, options_.since.value_or(scheduler.Now()));
  }
}

Load::~Load() { LeaveMeter(); }

void Load::LeaveMeter() {
  if (meter_ == nullptr) return;
  for (const Client& client : clients_) meter_->NoteEnded(client.open - client.open_reads);
  Abandon(scheduler_.Now(), /*at_end=*/false);
  meter_ = nullptr;
}

void Load::Retire(const Schedule* schedule) {
  LeaveMeter();
  options_.readers = 0;
  options_.on_stale_read = nullptr;
  schedule_ = schedule;
  for (Client& client : clients_)
    client.next = schedule->NextOf(client.index, stride_, scheduler_.Now());
  Wake();
}

Task<void> Load::Run(Instant end) {
  running_ = true;
  end_ = end;
  while (!stopped_ && ended_ < options_.records) {
    const Instant now = scheduler_.Now();
    Instant next = end;
    for (Client& client : clients_) next = std::min(next, SendDue(&client, now));
    options_.since.reset();
    if (now >= end) break;
    Status waited = co_await changed_.Wait(next);
    if (absl::IsCancelled(waited)) break;
  }
  running_ = false;
}

Task<void> Load::Drain() {
  const Instant until = scheduler_.Now() + Meter::kGrace;
  while (!stopped_ && meter_ != nullptr && meter_->Waits() && scheduler_.Now() < until) {
    const Instant now = scheduler_.Now();
    Instant next = now + kRetryAfter;
    for (Client& client : clients_) next = std::min(next, SendDue(&client, now));
    const Status waited = co_await changed_.Wait(next);
    if (absl::IsCancelled(waited)) break;
  }
}

bool Load::Waits() const {
  const auto behind = [this](const Client& each) { return schedule_->DueAt(each.next) < Limit(); };
  return meter_ != nullptr && (ended_ < sent_ || std::ranges::any_of(clients_, behind));
}

Instant Load::SendDue(Client* client, Instant now) {
  for (size_t i = 0; i <= kTurn / clients_.size(); ++i, client->next += stride_) {
    const Instant due = schedule_->DueAt(client->next);
    if (due > now || due >= Limit()) {
      if (in_grace()) return Instant::Max();
      if (client->retry_at > now) return std::min(client->retry_at, due);
      Refill(client, now);
      return std::max(due, now + options_.tick);
    }
    if (!HasRoom(*client)) {
      held_back_ = true;
      client->held_until = Instant::Max();
      return Instant::Max();
    }
    client->held_until = std::min(client->held_until, now);
    if (due > client->held_until) lateness_.Record(now - due);
    Send(client, due, now);
  }
  return now;
}

void Load::Refill(Client* client, Instant now) {
  while (running_ && !stopped_ && !in_grace() && sent_ < options_.records) {
    if (source_) client = &clients_[sent_ % clients_.size()];
    const bool room =
        !source_ ? schedule_->HasRoom(client->index, stride_, client->open)
                 : sent_ - ended_ < (sent_ < window_until_ ? window_ : window_afterwards_) &&
                       HasRoom(*client);
    if (!room) break;
    Send(client, options_.since.value_or(now), now);
  }
}

void Load::Pace(uint64_t outstanding, uint64_t until, uint64_t afterwards) {
  window_ = outstanding;
  window_until_ = until;
  window_afterwards_ = afterwards;
  Refill(&clients_.front(), scheduler_.Now());
}

Task<void> Load::AwaitEnded(uint64_t count) {
  awaited_ = std::min(count, options_.records);
  while (!stopped_ && ended_ < awaited_) {
    Status waited = co_await changed_.Wait();
    if (!waited.ok()) break;
  }
}

bool Load::HasRoom(const Client& client) const {
  return client.open < 2 ||
         (client.outlet->waiting_bytes() + client.open_reads * kBytesOfARead) * stride_ <
             kMostWaitingBytes;
}

void Load::Send(Client* client, Instant due, Instant now) {
  if (free_.empty()) {
    free_.push_back(calls_.size());
    calls_.emplace_back();
  }
  const size_t slot = free_.back();
  free_.pop_back();
  Call& call = calls_[slot] = {client, TakeReads(options_, 1, &client->read_credit) > 0, due, now,
                               client->records};
  ++sent_;
  ++client->open;
  ++(call.read ? client->open_reads : client->records);
  if (call.read) {
    spawning_ = true;
    reading_.Spawn(Read(slot));
    spawning_ = false;
    return;
  }
  if (meter_ != nullptr) meter_->NoteSent(due, client->index);
  MakeRecord(call);
  call.bytes = client->record.size();
  if (options_.readers > 0) options_.deliveries->Expect(HeadOf(call), due, options_.readers);
  client->outlet->Append(client->record,
                         [this, slot](const StatusOr<Lsn>& result) { OnEnd(slot, result); });
}

void Load::MakeRecord(const Call& call) {
  std::string& record = call.client->record;
  if (source_) return source_(&record);
  const auto [least, most] = options_.bytes;
  if (least == most && call.number % 10 != 0) {
    ++record[call.client->head_bytes - 1];  // only the last digit changes
    return;
  }
  record.resize(least + sizes_() % (most - least + 1), RecordHead::kPadding);
  call.client->head_bytes = PutHead(HeadOf(call), &record);
}

Task<void> Load::Read(size_t slot) {
  const Lsn acked = options_.on_stale_read ? meter_->acked_end() : Lsn();
  StatusOr<Lsn> seen = co_await calls_[slot].client->outlet->Read();
  if (seen.ok() && *seen < acked) options_.on_stale_read();
  // A closed loop of reads that end at once must let other work run.
  if (spawning_) (void)co_await scheduler_.Sleep(Duration(1));
  OnEnd(slot, seen);
}

void Load::OnEnd(size_t slot, const StatusOr<Lsn>& result) {
  const Call call = std::exchange(calls_[slot], {});
  free_.push_back(slot);
  ++ended_;
  --call.client->open;
  call.client->open_reads -= call.read ? 1 : 0;
  const Instant now = meter_ != nullptr || !result.ok() ? scheduler_.Now() : Instant();
  if (meter_ != nullptr)
    Note(call, result.ok() ? Sample::Outcome::kAnswered : Sample::Outcome::kFailed, now,
         result.value_or(Lsn()));
  if (result.ok()) {
    served_at_ = now;
    Refill(call.client, now);
  } else {
    call.client->retry_at = now + kRetryAfter;
    const RecordHead head = HeadOf(call);
    if (options_.on_failure) options_.on_failure(call.read ? nullptr : &head, result.status());
  }
  const bool awaited = ended_ == awaited_ || ended_ == (stopped_ ? sent_ : options_.records);
  if (std::exchange(held_back_, false) || awaited || !result.ok()) Wake();
}

void Load::Note(const Call& call, Sample::Outcome outcome, Instant now, Lsn at) {
  const virtuallog::SharedLog* log = call.client->outlet->log();
  if (options_.on_metered_log && log != nullptr && log->chain_version() > chain_noted_) {
    chain_noted_ = log->chain_version();
    meter_->NoteChain(*log->known_chain(), now);
  }
  const Operation operation = call.read ? Operation::kRead : meter_->writes();
  if (in_grace() && schedule_->open_loop())
    meter_->NoteBacklog(operation, meter_->times().end - call.due);
  if (!call.read) meter_->NoteEnded();
  meter_->Note(operation, {call.due, now, outcome, 1, call.bytes, call.sent, at});
  if (!call.read && outcome == Sample::Outcome::kAnswered &&
      call.client->open == call.client->open_reads)
    meter_->NoteServed(call.client->index);
  if (!call.read && options_.readers > 0 && outcome == Sample::Outcome::kFailed)
    options_.deliveries->Drop(HeadOf(call), outcome, now);
}

void Load::Abandon(Instant now, bool at_end) {
  if (meter_ == nullptr || (!meter_->running() && !in_grace())) return;
  const Abandoner abandon{*schedule_, options_, now, at_end};
  for (const Call& call : calls_) {
    if (call.client == nullptr) continue;
    abandon.Note(call.read ? Operation::kRead : meter_->writes(), call.due, 1);
    if (!at_end && !call.read && options_.readers > 0)
      options_.deliveries->Drop(HeadOf(call), Sample::Outcome::kAbandoned, now);
  }
  const uint64_t due = schedule_->CountDue(std::min(now, Limit()));
  for (const Client& client : clients_)
    abandon.NoteBacklog(client.next, due, stride_, client.read_credit);
}

void Load::Stop() {
  stopped_ = true;
  Wake();
}

Task<bool> Load::Finish() {
  Stop();
  bool complete = true;
  while (ended_ < sent_) {
    const uint64_t before = ended_;
    Status waited = co_await changed_.Wait(scheduler_.Now() + kPatience);
    if (waited.ok() || ended_ != before) continue;
    if (!std::exchange(complete, false)) break;
    const Status why =
        absl::UnknownError("appends were still unacknowledged 30 s after the end of the run");
    for (Client& client : clients_) client.outlet->GiveUp(why);
  }
  co_await reading_.Join();
  for (Client& client : clients_) co_await client.outlet->Close();
  co_return complete;
}

}  // namespace vlog::measure
