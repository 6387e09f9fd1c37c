// What stands behind a Replica: it goes on for a moment after that has let go, until what it has
// under way has ended.
#ifndef VLOG_SMR_REPLICA_IMPL_H_
#define VLOG_SMR_REPLICA_IMPL_H_

#include <memory>
#include <string_view>
#include <utility>

#include "smr/applier.h"
#include "smr/fresh_reads.h"
#include "smr/log_clock.h"
#include "smr/replica_state.h"
#include "smr/retry.h"
#include "smr/snapshot_core.h"

namespace vlog::smr {

struct FoundImage;

// Thread rule: as Replica.
struct Replica::Impl : std::enable_shared_from_this<Replica::Impl>,
                       SessionState,
                       ApplyState,
                       UpkeepState,
                       StoreState,
                       ClockState {
  using Self = std::shared_ptr<Impl>;

  Impl(virtuallog::SharedLog& log, Machine& own, ReplicaOptions options,
       std::unique_ptr<Machine> with_sessions)
      : SessionState{std::move(with_sessions)},
        log(log),
        scheduler(log.env().scheduler()),
        machine(wrapper != nullptr ? *wrapper : own),
        name(machine.name()),
        options(options),
        stored(StoreOf(machine)),
        id(log.env().RandomId()),
        watch(log.env().WatchEntries(log.name())),
        directions{.self = id, .watch = watch.get()},
        applier(machine),
        clock(log.env()),
        reads(scheduler),
        snapshots(SnapshotOptions()),
        moved(scheduler) {}

  // Nothing is applied any more.
  bool ended() const { return gone || !stopped.ok() || log.closing(); }
  // Why; OK: it goes on.
  Status WhyEnded() const;

  bool only_counts() const { return options.only_status && stored == nullptr; }
  bool reads_only() const { return log.read_only() || options.only_reads || options.only_status; }
  ReplicaStats Stats() const;
  // Up to where entries are applied, and committed if the machine has a store.
  const Place& place() const { return stored == nullptr ? applier.place() : published; }
  WallTime wakes() const { return stored == nullptr ? machine.wakes() : published_wakes; }

  WallTime MachineNow() const { return {clock.Now().unix_millis - place().clock_offset}; }
  void Warn(const std::string& what) const { log.env().Warn("log " + log.name() + ": " + what); }

  // ---- starting, in replica_start.cc: nothing is changed before the checks have passed ----
  static Task<StatusOr<std::unique_ptr<Replica>>> Start(Self self, CallLimit limit);
  static Task<Status> Prepare(Self self, Lsn tail);
  static Task<StatusOr<StorePlace>> Open(Self self);
  // Whether the store's last record is in this log. kUnknown: it is trimmed or lost.
  static Task<StatusOr<StoreFacts::Origin>> CheckOrigin(Self self, RecordId last);
  // Records the owner of an empty log, and returns the tail.
  static Task<StatusOr<Lsn>> ClaimLog(Self self);
  Status CheckOwner(const Owner& owner, const Survey& survey) const;
  // Commands that a `skip` below `tail` names are not applied, and claims there are not answered.
  void Foresee(const Survey& survey, Lsn tail);

  // ---- what is checked now and then, in replica_upkeep.cc ----
  void Upkeep();
  static Task<Status> CheckClock(Self self);
  // Beside the first tail check. Prepare() repeats a check that has confirmed nothing.
  static Task<void> CheckClockAtStart(Self self) { (void)co_await CheckClock(self); }
  static Task<void> CheckClockAgain(Self self);
  Status CheckDowntime() const;
  void WarnOfLead();
  // Trims to the safe point, and asks for an image if somebody else has trimmed past it.
  static Task<void> CheckTrim(Self self);
  static Task<Status> TrimToSafePoint(Self self);
  static Task<void> CheckRoom(Self self);

  // ---- heartbeats, in replica_heartbeats.cc ----
  void Pulse();         // twice a second, unless it is idle
  bool IsIdle() const;  // it is caught up, and has no claim, hold or record in flight
  // Something has happened, so an idle replica pulses and looks at the log again.
  void Wake();
  static Task<void> MarkTail(Self self);
  // Appends one if there is news, or if it is time.
  void Beat();
  // The same, and waits a moment until the log has it.
  static Task<void> FlushBeat(Self self, Instant deadline = Instant::Max());
  void AppendBeat(const Heartbeat& beat, virtuallog::RecordDone done);

  // ---- the log ----
  // What it has appended is applied from memory.
  std::unique_ptr<virtuallog::Appender> NewAppender(bool for_images);
  // `tail`: how far the log reached at the call of Start().
  void Begin(const Self& self, Lsn tail);
  // Reads what others append, and own records that are not acknowledged soon. SharedLog::Close()
  // waits for it, so it also ends what is under way when the replica is let go of, or the log
  // closed.
  static Task<void> Follow(Self self, Lsn tail);
  // What follows, once. An error that may pass is tried again.
  static Task<Status> FollowOnce(Self self, virtuallog::Reader* reader);
  // REQUIRES: something lies at the reader's position. It outlives the call.
  static Task<Status> ReadOn(Self self, virtuallog::Reader* reader);
  // Goes on after the trimmed or lost entries that `why` reports. An error stops the replica.
  static Task<Status> PassGap(Self self, Status why);
  // A gap that others' records or own ones in memory did not fill.
  Status Missing(const virtuallog::Gap& gap);

  // ---- applying ----
  void Take(virtuallog::RecordRun run);
  void TakeSeen(FoundImage& found);
  // What follows in memory, in the order of the log.
  void Apply();
  // Until the turn is over; what is left of it stays in memory.
  void ApplyRun(virtuallog::RecordRun run, Instant turn_over);
  // It was applied, or nothing is any more.
  void Progress();
  void Stop(Status why);
  // Later, not inside a call.
  void TellAll(const Status& why);
  void LetGo();
  static Task<void> Release(Self self);
  // Event::Wait(), which may also end early with OK.
  Task<Status> Await(async::Event* event, CallLimit limit);

  // ---- a machine with a store: `applier` and machine belong to its thread ----
  static std::unique_ptr<GuardedStore> StoreOf(Machine& machine);
  // On the machine's thread: its rows, and the applier stands there.
  StatusOr<StorePlace> OpenStore();
  void StartTurn();
  void EndTurn(StoredTurn& turn);
  void Publish(StorePlace stands);
  void Persist();
  void StoreFails(Status why);
  void Halt(Status why);
  void Resume();  // unless the store has failed meanwhile
  // One attempt, after a pause.
  static Task<void> Reopen(Self self);
  // On the machine's thread, between two turns.
  static Task<Status> Visit(Self self, absl::AnyInvocable<void()> visit);

  // ---- lost entries ----
  // Goes on behind the hole: with an image, or where an operator said that it is void. Asks the
  // others for an image. False: at a start nobody helped in time.
  static Task<StatusOr<bool>> PassHole(Self self);
  static Task<Status> Skip(Self self, Lsn to);
  // The state is invalid: the replica stops serving and starts again from the newest image.
  void BeginRebuild(const char* why);
  static Task<Status> Rebuild(Self self);

  // ---- images ----
  // Loads the newest image in [position, tail) and goes on behind it. False: there is none. `found`
  // may be null.
  using Found = std::shared_ptr<FoundImage>;
  static Task<StatusOr<bool>> LoadImage(Self self, Lsn tail, Found found);
  // A machine in memory is given an image that is there as a whole, a store one in pieces while
  // they are read.
  static Task<Status> Load(Self self, Found found);
  static Task<Status> Replace(Self self, Found found);
  struct Loading;
  // An error is that of the image.
  static Task<Status> Pour(Self self, Found found, std::shared_ptr<Loading> loading);
  void StartLoading(std::shared_ptr<Loading> loading);
  SnapshotCore::Options SnapshotOptions() const;
  SnapshotCore::View view() const;
  void CarryOut(const SnapshotCore::Output& output);
  void DropKept();
  void Thaw();
  void Freeze(Lsn claim, bool saves);
  // Runs `read` where the machine lives. False: it has failed, or `kept` was dropped.
  static Task<bool> ReadKept(Self self, std::shared_ptr<Kept> kept, std::function<Status()> read);
  static Task<bool> SkimAll(Self self, std::shared_ptr<Kept> kept, ImageSource* source);
  // A record of an image was applied, just now.
  void OnImageRecord(const Applied& applied) { CarryOut(snapshots.Take(view(), applied)); }
  // Claims one if it is due, a moment later: all replicas see it at once.
  void ClaimSoon();
  void Claim(const ImageClaim& claim);
  void AppendImageRecord(RecordKind kind, std::string_view body, virtuallog::RecordDone done);
  void Say(SnapshotCore::Word word);
  void AppendForKept(RecordKind kind, std::string_view body);
  // The chunks and the end of the image that this replica has claimed.
  static Task<void> WriteImage(Self self, std::shared_ptr<Kept> kept);
  static Task<void> AwaitVerdict(Self self, std::shared_ptr<Kept> kept);
  static Task<void> AwaitWindow(Self self, std::shared_ptr<Kept> kept);
  // Until something has moved, or for a moment.
  static Task<void> Look(Self self, Duration longest = kLook);
  // Reads all that is frozen, and appends none of it.
  static Task<void> CheckImage(Self self, std::shared_ptr<Kept> kept);
  static Task<Status> MakeImage(Self self, Instant deadline);
  static Task<void> FinishImage(Self self, Instant deadline);

  // ---- proposals ----
  void Propose(RecordKind kind, std::string_view body, Proposer done);
  void AppendProposal(RecordKind kind, std::string_view body, Proposer done);
  Status Refusal(RecordKind kind, std::string_view body) const;
  size_t CommandRoom() const;  // for a command in one record
  static Status Covered();
  // Whoever waits for what lies below the position and was not applied here.
  void TellCovered();
  // The same as a task.
  static Task<StatusOr<Proposed>> Ask(Self self, RecordKind kind, std::string body,
                                      Instant deadline);
  static Task<StatusOr<Proposed>> AskSessions(Self self, std::string command, Instant deadline);

  // ---- fresh reads ----
  static Task<Status> VisitWithin(Self self, Duration age, absl::AnyInvocable<void()> visit,
                                  CallLimit limit);
  static Task<Status> VisitAfter(Self self, Lsn lsn, absl::AnyInvocable<void(Lsn)> visit,
                                 CallLimit limit);
  static Task<Status> Sync(Self self, CallLimit limit);
  static Task<Status> SyncWithin(Self self, Duration age, CallLimit limit);
  // One check after the other, as long as somebody waits for one.
  static Task<void> Check(Self self);
  static Task<void> CheckFor(Self self, std::shared_ptr<FreshReads::Round> round);
  // The time is told by a record of its own. False: the log did not take it.
  static Task<bool> Tick(Self self);
  // Without reads somebody has to tell the machine that it is time.
  void WakeLater();
  void StartWakeTimer(Instant when);

  virtuallog::SharedLog& log;
  async::Scheduler& scheduler;
  Machine& machine;
  const std::string name;  // the machine's
  const ReplicaOptions options;
  const std::unique_ptr<GuardedStore> stored;  // null: the state is in memory
  const ReplicaId id;
  const std::unique_ptr<StepWatch> watch;
  Directions directions;
  Applier applier;
  LogClock clock;
  FreshReads reads;
  SnapshotCore snapshots;
  std::shared_ptr<Kept> kept;  // null in SnapshotCore::Phase::kIdle

  async::Event moved;  // something was applied or told, or it ended
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_IMPL_H_
