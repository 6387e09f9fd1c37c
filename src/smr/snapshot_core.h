// One replica's decisions about snapshots: when it claims, saves, compares and approves, what its
// heartbeats say, and how far it trims. Pure: the replica reports events and carries out the
// results.
//
// It works on at most one frozen state, and a new claim ends that work in any phase:
//
//   own claim        kFreezing -> kWriting -> kWritten -> kIdle
//   another's claim  kFreezing -> (kOffered ->) kReading -> kRead -> kIdle
//   after a failure  kFreezing -> kRehearsing -> kIdle
#ifndef VLOG_SMR_SNAPSHOT_CORE_H_
#define VLOG_SMR_SNAPSHOT_CORE_H_

#include <optional>
#include <string>
#include <vector>

#include "smr/applier.h"
#include "smr/beat_pacer.h"
#include "smr/claim_watch.h"
#include "smr/lag_meter.h"
#include "smr/save_history.h"

namespace vlog::smr {

class SnapshotCore {
 public:
  // See ReplicaOptions.
  struct Options {
    ReplicaId id;
    uint64_t every_bytes = 0;
    Duration every_time{0};
    Duration grace{0};
    bool alone = false;
    bool trim = true;
    bool keep_one = false;
    bool passive = false;
    bool on_executor = false;  // the machine's calls hold up heartbeats
  };
  // The replica at the moment of a call.
  struct View {
    const Place& place;
    Instant now;
    WallTime time;      // by the log's clock
    Lsn replays_until;  // claims below it are not answered
    Duration distance{0};
    uint64_t segment_capacity = 0;
    bool appends = true;
    bool applies = true;  // it is open and not halted
    bool ended = false;
  };
  enum class Phase {
    kIdle,
    kFreezing,
    kRehearsing,  // it reads a whole image, and appends nothing
    kWriting,
    kWritten,  // its `end` is applied, and it awaits a verdict
    kOffered,  // format 1: only the first replica to say `here` compares
    kReading,
    kRead,  // it awaits the claimant's `end`
  };
  struct Word {
    RecordKind kind;
    Lsn claim;
    bool vouches = false;  // see ImageWord
  };
  // What the replica does next, in this order.
  struct Output {
    std::string warning = {};
    std::optional<Word> say = {};
    bool drop = false;  // the frozen state
    std::vector<Heartbeat> relay = {};
    std::optional<ImageClaim> claim = {};  // Claimed() follows
    std::optional<Lsn> freeze = {};        // for this claim; Frozen() or Failed() follows
    bool saves = false;  // the freeze needs the image, even if that is not compared
    bool write = false;
    bool read = false;  // Read() follows
    bool check_trim = false;
  };
  struct Stats {
    uint64_t made = 0;
    uint64_t differing = 0;
    WallTime image_time;
  };

  explicit SnapshotCore(Options options) : options_(options) {}

  // ---- the replica ----
  void Opened(const Place& stored) { open_.Resume(stored); }
  void Started(const Place& place) { uncovered_from_ = place.claims.commands(); }
  void Activate() { options_.passive = false; }
  void CloseBy(Instant deadline) { closes_by_ = deadline; }
  void SpentApplying(Duration time);
  // For each record of the snapshot protocol, once it is applied.
  Output Take(const View& view, const Applied& applied);
  // A trim needs a snapshot, which a full disk would refuse, so commands are refused before that.
  [[nodiscard]] bool TooMuchToReplay(const Place& place) const { return Fullness(place) > 1; }
  // Whether other replicas would wait for this one if it closed now.
  [[nodiscard]] bool IsAwaited(const View& view) const;
  [[nodiscard]] uint64_t EveryBytes(uint64_t segment_capacity) const;
  [[nodiscard]] bool passive() const { return options_.passive; }
  [[nodiscard]] uint32_t attempts() const { return open_.attempts(); }
  [[nodiscard]] const Stats& stats() const { return stats_; }

  // ---- claims ----
  // Asks for a snapshot from `from` on, whether or not one is due. False: that was known.
  bool Want(Lsn from, bool caller_waits);
  // A caller's request does not wait for the pause after a failure.
  void ForgetError() {
    error_ = absl::OkStatus();
    pause_until_ = Instant();
  }
  // Why the last own attempt failed.
  [[nodiscard]] const Status& error() const { return error_; }
  // True: Claim() follows, after a random pause unless hurries().
  bool PlanClaim(const View& view);
  [[nodiscard]] bool hurries() const { return caller_waits_ || closes_by_ || options_.alone; }
  Output Claim(const View& view);
  void Claimed(const StatusOr<Lsn>& at, Instant now);

  // ---- the frozen state ----
  Output Frozen(const View& view, Comparison comparison);
  void SpentSaving(Duration time) { history_.SpentReading(time); }
  Output Failed(const View& view, const Status& why);
  // `sum` is that of the image if that was frozen, and else that of the digest.
  Output Read(const View& view, ImageSum sum);
  void Wrote(ImageSum sum) {
    written_ = work_.claim;
    history_.ReadWhole(sum.bytes);
  }
  [[nodiscard]] Word Approval(const Place& place) const;
  // How long the writer still waits for a verdict. At 0 it approves its own snapshot. None: it is
  // done.
  [[nodiscard]] std::optional<Duration> GraceLeft(const View& view, Instant written_at) const;
  // No `end` will come for the frozen state.
  [[nodiscard]] bool InVain(const View& view) const;
  void Dropped() { phase_ = Phase::kIdle; }
  [[nodiscard]] Phase phase() const { return phase_; }

  // ---- loading ----
  // Returns the number of loads since the replica was last up to date.
  uint32_t BeginLoad(Lsn claim);
  // Short-lived clients first try without a hold.
  [[nodiscard]] bool HoldsForLoad() const { return !options_.passive || loads_ > 1; }
  void EndLoad(const View& view, Instant began);
  void Loaded(const Place& place);

  // ---- heartbeats, holds and trims ----
  LagMeter& lag() { return lag_; }
  // Whether time alone changes nothing, because it has no claim, hold or known backlog.
  [[nodiscard]] bool IsIdle(const View& view) const;
  // Once in each kPulse, unless the replica is idle. True: lag() needs a tail check.
  bool Pulse(const View& view);
  // The heartbeat to append, if any. BeatAppended() then follows.
  std::optional<Heartbeat> Beat(const View& view);
  void BeatAppended(bool repeat) { beats_.Appended(repeat); }
  [[nodiscard]] const BeatPacer& beats() const { return beats_; }
  // The machine has held up the executor, so its hold does not expire.
  [[nodiscard]] bool stalls() const { return stalls_; }
  // For the result of each append.
  void NoteRoom(const Status& appended) { log_full_ |= absl::IsResourceExhausted(appended); }
  // How far this replica trims now.
  Lsn TakeTrim(const Place& place);

 private:
  enum class Role { kWriter, kComparer, kRehearser };
  struct Work {
    Role role = Role::kComparer;
    Lsn claim;
    Instant began;
    Owner owner;
    bool elects = false;    // format 1
    bool resolves = false;  // an operator made the claim
    Comparison own = Comparison::kBytes;
    Comparison theirs = Comparison::kBytes;
    ImageSum sum = {};  // in kRead
    std::optional<ImageSum> expected = {};
    bool ended = false;  // the `end` is applied
  };

  [[nodiscard]] bool Is(Role role) const { return phase_ != Phase::kIdle && work_.role == role; }
  [[nodiscard]] bool started() const { return uncovered_from_.has_value(); }
  [[nodiscard]] bool Lagging(const View& view) const {
    return lag_.Lagging(view.now, view.distance);
  }
  [[nodiscard]] bool ClaimIsAhead(const View& view) const {
    return claimed_at_ >= std::optional(view.place.position);
  }
  // Whether some replica still works on the open claim.
  [[nodiscard]] bool ClaimIsAlive(const View& view) const;
  [[nodiscard]] bool Overtakes(const View& view) const;
  // The commands since the newest snapshot, as a share of their limit.
  [[nodiscard]] double Fullness(const Place& place) const;
  bool ClaimDue(const View& view);
  Output OnClaim(const View& view, const ImageWord& claim, bool resolves);
  Output Judge(const View& view);
  Output Begin(const View& view, Role role, Lsn claim, Output out);
  Output End(Output out) {
    phase_ = Phase::kIdle;
    out.drop = true;
    return out;
  }

  Options options_;
  Stats stats_;
  std::optional<uint64_t> uncovered_from_;  // the bytes of commands at the start
  std::optional<Instant> closes_by_;
  ClaimWatch open_;

  std::optional<Lsn> wanted_;
  bool caller_waits_ = false;
  Duration apply_time_{0};  // since the last claim
  std::optional<Instant> due_since_;
  bool claiming_ = false;          // planned, or in flight
  std::optional<Lsn> claimed_at_;  // where the last own claim landed
  Status error_;
  Instant pause_until_;

  Phase phase_ = Phase::kIdle;
  Work work_;
  std::optional<Lsn> written_;  // the last snapshot that this replica wrote
  std::optional<Lsn> compared_;
  SaveHistory history_;

  LagMeter lag_;
  BeatPacer beats_;
  std::optional<Lsn> loading_from_;  // the claim of the snapshot that is being loaded
  uint32_t loads_ = 0;
  bool stalls_ = false;
  bool log_full_ = false;  // an append has found no room since the last trim
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_SNAPSHOT_CORE_H_
