#include "smr/replica.h"

#include <algorithm>
#include <utility>

#include "async/cancellation.h"
#include "base/coding.h"
#include "env/start_threads.h"
#include "smr/image_pieces.h"
#include "smr/inspection.h"
#include "smr/replica_impl.h"
#include "smr/session_machine.h"
#include "smr/session_table.h"

namespace vlog::smr {
namespace {

// A record has to hold a chunk of a snapshot.
constexpr size_t kLeastRecordLimit = 2 * kChunkBytes;

void RefuseLater(async::Scheduler& scheduler, Status why, Proposer done) {
  scheduler.Post([done = std::move(done), why = std::move(why)]() mutable { done(why); });
}

Task<StatusOr<std::string>> ResultOf(Task<StatusOr<Proposed>> proposal) {
  StatusOr<Proposed> proposed = co_await std::move(proposal);
  VLOG_CO_RETURN_IF_ERROR(proposed);
  co_return std::move(proposed->result);
}

Task<StatusOr<Proposed>> RefusedProposal(Status why) { co_return why; }

}  // namespace

Status Replica::Impl::WhyEnded() const {
  if (gone) return absl::CancelledError("the replica is closed");
  return !stopped.ok() || !log.closing() ? stopped : absl::CancelledError("the log is closed");
}

size_t Replica::Impl::CommandRoom() const {
  const size_t limit = std::min(appenders_limit, log.max_record_bytes());
  return std::min(kMaxCommandBytes, limit - kRecordHeaderBytes);
}

void Replica::Impl::Propose(RecordKind kind, std::string_view body, Proposer done) {
  if (Status refused = Refusal(kind, body); !refused.ok())
    return RefuseLater(scheduler, std::move(refused), std::move(done));
  size_t room = CommandRoom();
  if (body.size() <= room) return AppendProposal(kind, body, std::move(done));
  const size_t part_bytes = room - kPartHeaderBytes;
  Part part{log.env().RandomId(), 0, static_cast<uint32_t>((body.size() - 1) / part_bytes + 1), {}};
  for (;; ++part.index) {
    part.bytes = body.substr(part.index * part_bytes, part_bytes);
    if (part.last()) return AppendProposal(RecordKind::kPart, EncodePart(part), std::move(done));
    // If this part is not appended, the last one says so.
    AppendProposal(RecordKind::kPart, EncodePart(part),
                   Proposer(Done([](const StatusOr<std::string>&) {})));
  }
}

void Replica::Impl::AppendProposal(RecordKind kind, std::string_view body, Proposer done) {
  Wake();
  SeqNo seq = appender->next_seq();
  proposals.Add(seq, body.size() + kRecordHeaderBytes, std::move(done));
  // Follow() keeps all this until the appender is closed; and two words need no allocation.
  auto appended = [this, seq](const StatusOr<Lsn>& lsn) {
    if (gone || !proposals.Waits(seq)) return;
    if (!lsn.ok()) snapshots.NoteRoom(lsn.status());
    // What is in the log is told once it is applied.
    if (lsn.ok() && *lsn >= place().position) return proposals.Placed(seq, *lsn);
    proposals.Tell(seq, lsn.ok() ? Covered() : lsn.status());
    if (!gone) moved.NotifyAll();
  };
  appender->AppendPrefixed(EncodeRecord(kind, clock.Now(), ""), {&body, 1}, std::move(appended));
}

// Nobody applies it here, so nobody knows what it did.
Status Replica::Impl::Covered() {
  return absl::UnknownError(
      "result unknown: the command is in the log, but this replica loaded a later state from a "
      "snapshot or from its store instead of applying it");
}

void Replica::Impl::TellCovered() {
  for (SeqNo seq : proposals.Below(place().position)) {
    proposals.Tell(seq, Covered());
    if (ended()) return;
  }
}

Status Replica::Impl::Refusal(RecordKind kind, std::string_view body) const {
  if (ended()) {
    return WithCauses(
        absl::FailedPreconditionError("this replica has stopped: " + Message(WhyEnded())),
        CausesOf(stopped) & kCauseProgramOutdated);
  }
  if (reads_only()) {
    return absl::FailedPreconditionError("cannot propose a command: this replica is read-only");
  }
  if (!halted.ok()) {
    return absl::UnavailableError("this replica is not applying entries: " + Message(halted));
  }
  size_t most = place().format >= 2 ? kMaxLargeCommandBytes : CommandRoom();
  if (body.size() > most) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a command of ", body.size(), " bytes is larger than ", most,
        place().format >= 2 ? "" : "; larger ones need a log that 'vlog smr adopt' has upgraded"));
  }
  if (kind == RecordKind::kCommand && snapshots.TooMuchToReplay(place()) &&
      !IsUrgent(options, body)) {
    if (place().diverged()) {
      return absl::ResourceExhaustedError(
          "the replicas have diverged, so the log cannot be trimmed; see 'vlog smr status'");
    }
    return absl::ResourceExhaustedError(
        "too many commands follow the last snapshot; retry when the next one is complete, and see "
        "'vlog smr status' if this lasts");
  }
  size_t first_record = std::min(body.size(), kMaxCommandBytes);
  if (proposals.bytes() > 0 && proposals.bytes() + first_record > options.max_waiting_bytes) {
    return absl::ResourceExhaustedError(
        absl::StrCat(proposals.bytes(),
                     " bytes of commands are already in flight; wait for some to complete before "
                     "proposing more"));
  }
  return absl::OkStatus();
}

Task<StatusOr<std::unique_ptr<Replica>>> Replica::Start(virtuallog::SharedLog& log,
                                                        Machine& machine, ReplicaOptions options) {
  return Start(log, machine, options, CallLimit(), nullptr);
}

Task<StatusOr<std::unique_ptr<Replica>>> Replica::Start(virtuallog::SharedLog& log,
                                                        Machine& machine, ReplicaOptions options,
                                                        CallLimit limit,
                                                        std::function<void()> on_thread) {
  if (log.max_record_bytes() < kLeastRecordLimit) {
    co_return absl::InvalidArgumentError(
        "a state machine needs a limits.record of at least 128KiB; raise it on all nodes");
  }
  StatusOr<std::unique_ptr<Machine>> wrapper = std::unique_ptr<Machine>();
  if (options.sessions) {
    const Status valid = CheckSessionOptions(options.session);
    VLOG_CO_RETURN_IF_ERROR(valid);
    wrapper = WithSessions(machine);
    VLOG_CO_RETURN_IF_ERROR(wrapper);
  }
  std::shared_ptr<Impl> impl;
  Status threads = env::StartThreads(
      [&] { impl = std::make_shared<Impl>(log, machine, options, *std::move(wrapper)); });
  VLOG_CO_RETURN_IF_ERROR(threads);
  impl->on_thread = std::move(on_thread);
  if (!options.only_status) impl->directions.inspect = InspectEntries(log, machine);
  VLOG_CO_CANCELLABLE(async::Detach(&log.tasks(), Impl::Start(impl, limit), [impl] {
    // Once the machine is in use, the caller waits until the replica has let go of it.
    if (impl->begun) {
      impl->LetGo();
      return absl::OkStatus();
    }
    impl->gone = true;
    impl->on_thread = nullptr;
    return async::CallCancelled();
  }));
  co_return co_await Impl::Start(impl, limit);
}

Replica::~Replica() {
  impl_->LetGo();
  if (impl_->releasing) return;
  impl_->worker = nullptr;  // waits for the call that runs
  impl_->persister = nullptr;
}

void Replica::StopAt(Instant deadline) {
  impl_->stop_at = std::min(impl_->stop_at.load(), deadline);
}

Task<void> Replica::Release() { return Impl::Release(impl_); }

void Replica::Propose(std::string_view command, Done done) {
  ProposeFor(command, Proposer(std::move(done)));
}

void Replica::ProposeWithLsn(std::string_view command, DoneWithLsn done) {
  ProposeFor(command, Proposer(std::move(done)));
}

void Replica::ProposeFor(std::string_view command, Proposer done) {
  if (Status refused = impl_->RefusalOfPlain(command); !refused.ok())
    return RefuseLater(impl_->scheduler, std::move(refused), std::move(done));
  impl_->Propose(RecordKind::kCommand, command, std::move(done));
}

Task<StatusOr<Proposed>> Replica::Impl::Ask(Self self, RecordKind kind, std::string body,
                                            Instant deadline) {
  VLOG_CO_CANCELLABLE(async::Detach(&self->log.tasks(), Ask(self, kind, std::move(body), deadline),
                                    async::CancelledInDoubt));
  using Waiter = async::Completer<StatusOr<Proposed>>;
  auto start = [self, kind, &body, deadline](Waiter completer) {
    if (deadline == Instant::Max())
      return self->Propose(kind, body, Proposer(DoneWithLsn(std::move(completer))));
    auto waiter = std::make_shared<Waiter>(std::move(completer));
    async::Scheduler& scheduler = self->scheduler;
    async::TimerId timer = scheduler.StartTimer(deadline, [waiter] {
      (*waiter)(absl::UnknownError(
          "outcome unknown: the deadline passed, but the command may still be applied"));
    });
    auto told = [&scheduler, waiter, timer](StatusOr<Proposed> result) {
      scheduler.CancelTimer(timer);
      (*waiter)(std::move(result));
    };
    self->Propose(kind, body, Proposer(DoneWithLsn(std::move(told))));
  };
  StatusOr<Proposed> result = co_await Waiter::Await(self->scheduler, std::move(start));
  // The process stops, and nobody waits for what is under way.
  if (absl::IsCancelled(result.status())) {
    co_return absl::UnknownError("command outcome unknown: " + Message(result.status()));
  }
  co_return result;
}

Task<StatusOr<std::string>> Replica::Propose(std::string command, Instant deadline) {
  return ResultOf(ProposeWithLsn(std::move(command), deadline));
}

Task<StatusOr<Proposed>> Replica::ProposeWithLsn(std::string command, Instant deadline) {
  if (Status refused = impl_->RefusalOfPlain(command); !refused.ok())
    return RefusedProposal(std::move(refused));
  return Impl::Ask(impl_, RecordKind::kCommand, std::move(command), deadline);
}

Task<Status> Replica::Sync(Instant deadline) { return Impl::Sync(impl_, {deadline}); }

Task<Status> Replica::SyncWithin(Duration age, Instant deadline) {
  return Impl::SyncWithin(impl_, age, {deadline});
}

Task<Status> Replica::SyncAndVisit(absl::AnyInvocable<void()> visit, Instant deadline) {
  return VisitWithin(Duration(0), std::move(visit), {deadline});
}

Task<Status> Replica::Visit(absl::AnyInvocable<void()> visit) {
  return Impl::Visit(impl_, std::move(visit));
}

void Replica::Activate() {
  impl_->snapshots.Activate();
  impl_->Wake();
  impl_->WakeLater();
}

Status Replica::ended() const { return impl_->WhyEnded(); }

WallTime Replica::Now() const { return impl_->MachineNow(); }

ReplicaStatus Replica::status() const {
  const Place& place = impl_->place();
  const Status& why = impl_->stopped.ok() ? impl_->halted : impl_->stopped;
  ReplicaStatus status{place.position, place.machine_time(), why, place.foreign_records};
  status.commands_to_replay = place.claims.commands();
  if (const ClaimsCore::Claim* newest = place.claims.newest()) {
    status.image = newest->at;
    status.commands_to_replay -= newest->commands;
  }
  status.version = place.version;
  uint64_t every = impl_->snapshots.EveryBytes(impl_->log.segment_capacity());
  if (impl_->reads_only() && place.claims.every() > 0) every = place.claims.every();
  status.image_due_after = std::max(every, place.claims.image_bytes());
  status.differs = place.diverged();
  status.id = impl_->id.value();
  if (place.owner.log_id != 0) status.owner = place.owner.name;
  status.safe_trim = place.safe_trim(impl_->options.keep_one_image);
  status.room_error = impl_->room_error;
  status.trim_error = impl_->trim_error;
  status.clock_lead = impl_->clock.Lead();
  status.image_time = impl_->snapshots.stats().image_time;
  status.stats = impl_->Stats();
  status.snapshot_attempts = impl_->snapshots.attempts();
  for (const Heartbeat& each : place.heartbeats.all()) {
    const bool holds = Heartbeats::Holds(each, place.claims, place.time);
    if (each.idle() || (each.SilentAt(impl_->clock.Now()) && !(holds && each.blocks))) continue;
    status.busy.push_back({each.replica.value(), each.saving, each.loading, each.loads,
                           holds ? each.needs : std::nullopt});
  }
  return status;
}

ReplicaStats Replica::Impl::Stats() const {
  ReplicaStats now = stats;
  now.images_made = snapshots.stats().made;
  now.images_differing = snapshots.stats().differing;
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
    co_return absl::InvalidArgumentError(
        absl::StrCat("this program supports state machine versions up to ",
                     impl->machine.known_version(), ", not ", version));
  }
  std::string body;
  PutFixed(&body, version);
  StatusOr<Proposed> enabled =
      co_await Impl::Ask(impl, RecordKind::kEnable, std::move(body), Instant::Max());
  co_return enabled.status();
}

Task<Status> Replica::Adopt() {
  std::shared_ptr<Impl> impl = impl_;
  if (impl->place().owner.log_id != 0) co_return absl::OkStatus();
  OwnerRecord owner{impl->name, impl->log.env().RandomId(), /*adopts=*/true};
  StatusOr<Proposed> adopted =
      co_await Impl::Ask(impl, RecordKind::kOwner, EncodeOwner(owner), Instant::Max());
  co_return adopted.status();
}

Task<Status> Replica::RebaseClock() { return RebaseClock(CallLimit()); }

// A record that is in flight may bring a later timestamp, so this repeats until no lead is left.
Task<Status> Replica::RebaseClock(CallLimit limit) {
  constexpr Duration kNoLead = std::chrono::milliseconds(100);
  constexpr int kMostRebases = 10;
  std::shared_ptr<Impl> impl = impl_;
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  for (int round = 0; round < kMostRebases; ++round) {
    Status fresh = co_await Impl::Sync(impl, limit);
    if (async::IsCancelled(caller))
      co_return round == 0 ? async::CallCancelled() : async::CancelledInDoubt();
    Duration lead = impl->clock.Lead();
    // Within the tolerance another replica's clock may just be a little ahead.
    Duration tolerated = round == 0 ? kNoLead : std::max(kNoLead, 2 * impl->options.max_clock_skew);
    if (!fresh.ok() || lead <= tolerated) co_return fresh;
    std::string body;
    PutFixed<int64_t>(&body, impl->place().clock_offset + lead / std::chrono::milliseconds(1));
    StatusOr<Proposed> rebased =
        co_await Impl::Ask(impl, RecordKind::kRebase, std::move(body), limit.deadline);
    VLOG_CO_RETURN_IF_ERROR(rebased);
    if (async::IsCancelled(caller)) co_return async::CancelledInDoubt();
  }
  co_return absl::AbortedError(
      "a replica keeps moving the log's clock ahead; stop that replica first");
}

Task<void> Replica::FinishImage(Instant deadline) { return Impl::FinishImage(impl_, deadline); }

Task<Status> Replica::Close(Instant deadline) {
  VLOG_CO_CANCELLABLE(async::Shield(Close(deadline)));
  std::shared_ptr<Impl> impl = impl_;
  Status waited;
  while (!impl->ended() && impl->proposals.count() > 0 && waited.ok()) {
    waited = co_await impl->moved.Wait(deadline);
  }
  constexpr Duration kFinishImage = std::chrono::seconds(30);
  co_await Impl::FinishImage(impl, std::min(deadline, impl->scheduler.Now() + kFinishImage));
  impl->stop_at = std::min(impl->stop_at.load(), deadline);
  co_await Impl::Release(impl);
  co_return waited;
}

}  // namespace vlog::smr
