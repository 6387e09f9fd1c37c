#include "smr/replica.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "smr/replica_impl.h"

namespace vlog::smr {

void Replica::Impl::Propose(RecordKind kind, std::string_view body, Done done) {
  Status refused = Refusal(kind, body);
  if (absl::IsResourceExhausted(refused)) AskForImage();
  if (!refused.ok()) {
    scheduler.Post([done = std::move(done), refused]() mutable { done(refused); });
    return;
  }
  SeqNo seq = appender->next_seq();
  proposals.Add(seq, body.size() + kRecordHeaderBytes, std::move(done));
  // Follow() keeps all this until the appender is closed; and two words need no allocation.
  auto appended = [this, seq](const StatusOr<Lsn>& lsn) {
    if (gone || !proposals.Waits(seq)) return;
    // What is in the log is told once it is applied.
    if (lsn.ok() && *lsn >= place().position) return proposals.Placed(seq, *lsn);
    proposals.Tell(seq, lsn.ok() ? Covered() : lsn.status());
    if (!gone) moved.NotifyAll();
  };
  appender->Append(EncodeRecord(kind, clock.Now(), body), std::move(appended));
}

// Nobody applies it here, so nobody knows what it did.
Status Replica::Impl::Covered() {
  return absl::UnknownError(
      "in the log, but what it did is not known here: the state came from elsewhere");
}

void Replica::Impl::TellCovered() {
  for (SeqNo seq : proposals.Below(place().position)) {
    proposals.Tell(seq, Covered());
    if (ended()) return;
  }
}

Status Replica::Impl::Refusal(RecordKind kind, std::string_view body) const {
  if (ended()) {
    return absl::FailedPreconditionError("this replica has ended: " + Message(WhyEnded()));
  }
  if (reads_only()) {
    return absl::FailedPreconditionError("the log is only read here");
  }
  if (!halted.ok()) {
    return absl::UnavailableError("nothing is applied now: " + Message(halted));
  }
  if (body.size() > kMaxCommandBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("a command of ", body.size(), " bytes is larger than ", kMaxCommandBytes));
  }
  if (kind == RecordKind::kCommand && TooMuchToReplay()) {
    return absl::ResourceExhaustedError(
        "too much of the log is covered by no image, and the disks need room for one: try again "
        "when there is; status() says more");
  }
  if (proposals.bytes() > 0 && proposals.bytes() + body.size() > options.max_waiting_bytes) {
    return absl::ResourceExhaustedError(absl::StrCat(
        proposals.bytes(), " bytes of commands wait already; await some before the next"));
  }
  return absl::OkStatus();
}

Task<StatusOr<std::unique_ptr<Replica>>> Replica::Start(virtuallog::SharedLog& log,
                                                        Machine& machine, ReplicaOptions options) {
  StatusOr<Lsn> tail = co_await log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  auto impl = std::make_shared<Impl>(log, machine, options);
  std::unique_ptr<Replica> replica(new Replica(impl));
  impl->Begin(impl, *tail);
  while (!impl->ended() && (!impl->opened || impl->place().position < *tail)) {
    Status waited = co_await impl->moved.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  Status ended = impl->WhyEnded();
  VLOG_CO_RETURN_IF_ERROR(ended);
  impl->started = true;
  impl->uncovered_from = impl->place().claims.commands();
  impl->ClaimSoon();
  co_return std::move(replica);
}

Replica::~Replica() { impl_->LetGo(); }

void Replica::Propose(std::string_view command, Done done) {
  impl_->Propose(RecordKind::kCommand, command, std::move(done));
}

Task<StatusOr<std::string>> Replica::Impl::Ask(Self self, RecordKind kind, std::string body,
                                               Instant deadline) {
  using Waiter = async::Completer<StatusOr<std::string>>;
  auto start = [self, kind, &body, deadline](Waiter completer) {
    if (deadline == Instant::Max()) return self->Propose(kind, body, std::move(completer));
    auto waiter = std::make_shared<Waiter>(std::move(completer));
    async::Scheduler& scheduler = self->scheduler;
    async::TimerId timer = scheduler.StartTimer(deadline, [waiter] {
      (*waiter)(absl::UnknownError("the deadline passed; it may still be applied"));
    });
    auto told = [&scheduler, waiter, timer](StatusOr<std::string> result) {
      scheduler.CancelTimer(timer);
      (*waiter)(std::move(result));
    };
    self->Propose(kind, body, std::move(told));
  };
  StatusOr<std::string> result = co_await Waiter::Await(self->scheduler, std::move(start));
  // The process stops, and nobody waits for what is under way.
  if (absl::IsCancelled(result.status())) {
    co_return absl::UnknownError("perhaps in the log: " + Message(result.status()));
  }
  co_return result;
}

Task<StatusOr<std::string>> Replica::Propose(std::string command, Instant deadline) {
  return Impl::Ask(impl_, RecordKind::kCommand, std::move(command), deadline);
}

Task<Status> Replica::Sync(Instant deadline) { return Impl::Sync(impl_, deadline); }

Task<Status> Replica::SyncWithin(Duration age, Instant deadline) {
  std::shared_ptr<Impl> impl = impl_;
  std::optional<Impl::Checked> checked = impl->checked;
  bool young = checked && impl->log.env().NowWithSleep() - checked->began <= age;
  if (!young) co_return co_await Impl::Sync(impl, deadline);
  while (!impl->ended() && impl->halted.ok() && impl->place().position < checked->tail) {
    Status waited = co_await impl->moved.Wait(deadline);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (impl->ended()) co_return impl->WhyEnded();
  co_return impl->halted;
}

Task<Status> Replica::SyncAndVisit(absl::AnyInvocable<void()> visit, Instant deadline) {
  std::shared_ptr<Impl> impl = impl_;
  Status fresh = co_await Impl::Sync(impl, deadline);
  VLOG_CO_RETURN_IF_ERROR(fresh);
  if (impl->stored != nullptr) co_return co_await Impl::Visit(impl, std::move(visit));
  visit();
  co_return absl::OkStatus();
}

ReplicaStatus Replica::status() const {
  const Place& place = impl_->place();
  const Status& why = impl_->stopped.ok() ? impl_->halted : impl_->stopped;
  ReplicaStatus status{place.position, place.time, why, place.foreign_records};
  status.commands_to_replay = place.claims.commands();
  if (const ClaimsCore::Claim* newest = place.claims.newest()) {
    status.image = newest->at;
    status.commands_to_replay -= newest->commands;
  }
  status.version = place.version;
  uint64_t every = impl_->options.image_every_bytes;
  if (impl_->reads_only() && place.claims.every() > 0) every = place.claims.every();
  status.image_due_after = std::max(every, place.claims.image_bytes());
  status.differs = impl_->differs;
  status.stats = impl_->Stats();
  return status;
}

ReplicaStats Replica::Impl::Stats() const {
  ReplicaStats now = stats;
  now.waiting_commands = proposals.count();
  now.waiting_bytes = proposals.bytes();
  WallTime held = std::max(held_all, place().time);
  bool behind = !caught_up && held > WallTime() && held < clock.Now();
  if (behind) {
    now.behind = std::chrono::milliseconds(clock.Now().unix_millis - held.unix_millis);
  }
  return now;
}

Task<Status> Replica::MakeImage(Instant deadline) { return Impl::MakeImage(impl_, deadline); }

Task<Status> Replica::Enable(uint32_t version) {
  std::shared_ptr<Impl> impl = impl_;
  if (version > impl->machine.known_version()) {
    co_return absl::InvalidArgumentError(absl::StrCat(
        "this program knows versions up to ", impl->machine.known_version(), ", not ", version));
  }
  std::string body;
  PutFixed(&body, version);
  StatusOr<std::string> enabled =
      co_await Impl::Ask(impl, RecordKind::kEnable, std::move(body), Instant::Max());
  co_return enabled.status();
}

Task<Status> Replica::Close(Instant deadline) {
  std::shared_ptr<Impl> impl = impl_;
  Status waited;
  while (!impl->ended() && impl->proposals.count() > 0 && waited.ok()) {
    waited = co_await impl->moved.Wait(deadline);
  }
  impl->LetGo();
  co_return waited;
}

}  // namespace vlog::smr
