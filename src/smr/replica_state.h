// The members of a Replica::Impl, by topic.
#ifndef VLOG_SMR_REPLICA_STATE_H_
#define VLOG_SMR_REPLICA_STATE_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "async/scheduler.h"
#include "async/timer.h"
#include "base/send_window.h"
#include "base/transit_window.h"
#include "env/worker.h"
#include "smr/chunk_cache.h"
#include "smr/image_pieces.h"
#include "smr/place.h"
#include "smr/replica.h"
#include "smr/store_fate.h"
#include "smr/stored_turn.h"

namespace vlog::smr {

struct Survey;

// A machine in memory keeps the executor for one turn at a time.
inline constexpr Duration kTurn = std::chrono::milliseconds(1);
// After a turn this long, connections and timers get a whole turn for themselves.
inline constexpr Duration kLongTurn = std::chrono::milliseconds(10);

// The most chunks of a snapshot in flight, on a local network and over any distance.
inline constexpr size_t kLocalChunks = 16;
inline constexpr size_t kMostChunks = 128;

// The state that SnapshotCore works on.
struct Kept : FrozenState {
  Lsn claim;
  Status frozen;
  size_t under_way = 0;  // records
  SendWindow window{kLocalChunks, kMostChunks};
  TransitWindow transit;
};

struct SessionState {
  [[nodiscard]] Status RefusalOfPlain(std::string_view command) const;  // outside a session
  [[nodiscard]] bool IsUrgent(const ReplicaOptions& options, std::string_view command) const;

  const std::unique_ptr<Machine> wrapper;  // around the user's machine; null without sessions
};

struct ApplyState {
  std::unique_ptr<virtuallog::Appender> appender;  // null: the log is only read, or it ended
  std::unique_ptr<virtuallog::Appender> images;    // the same, for the records of images
  size_t appenders_limit = SIZE_MAX;  // for a record; it stays if the nodes raise theirs
  Proposals proposals;
  SeqNo own_end;                                // own records below are applied
  std::map<Lsn, virtuallog::RecordRun> memory;  // read or acknowledged, not applied; by begin
  ChunkCache chunk_cache;
  bool applying = false, apply_posted = false;
  Duration visit_time{0};  // in memory, since reads last paused
  Instant visits_resume;
  bool caught_up = false;  // nothing is known that is not applied
  WallTime held_all;       // when that was so the last time, by the log's clock
  ReplicaStats stats;      // what is counted of them

  std::optional<LostRange> hole;     // that this replica stands before, or stood last
  const char* rebuilds = nullptr;    // why it has to
  Lsn replays_until;                 // the tail at the last survey
  Lsn seen_until;                    // a search has put the records below it into `memory`
  std::map<Lsn, CommandSpan> spans;  // see SeenRecords
  std::shared_ptr<Survey> surveyed;  // only for ReplicaOptions::only_status
  bool opened = false;               // and an image loaded if there was one
  bool rewound = false;              // it stands at an earlier entry than its reader
  Status halted;         // for now nothing is applied: the store fails, or entries are lost
  bool begun = false;    // Start() has begun to use the machine
  bool started = false;  // what Start() waits for is applied; before that nothing is appended
  Status stopped;
  bool gone = false;
};

struct UpkeepState {
  [[nodiscard]] Instant NextUpkeep(Instant now) const;

  bool told_diverged = false;
  bool checking_trim = false;
  Instant check_trim_at;
  Status trim_error;
  Instant check_room_at;
  Status room_error;
  bool checking_lag = false;
  async::Timer pulse;
  Instant waits_since = Instant::Max();   // for the log's next record
  bool quiet = false;                     // the last such wait has timed out on an idle replica
  virtuallog::Reader* sleeper = nullptr;  // while that wait lasts until the next upkeep
};

struct ClockState {
  bool clock_confirmed = false;  // by nodes
  Instant check_clock_at;
  std::string clock_warning;  // the last one

  async::TimerId wake_timer = 0;
  std::optional<WallTime> woken_for;  // what the timer was started for
  Instant ticked_at;
};

struct StoreState {
  [[nodiscard]] bool is_whole() const { return phase == StorePhase::kWhole; }
  void StartWorkers(env::Env& env, bool durable);  // see env::StartThreads()

  std::unique_ptr<env::Worker> worker;
  std::unique_ptr<env::Worker> persister;         // only for a durable store
  std::function<void()> on_thread;                // see Replica::Start()
  std::atomic<Instant> stop_at = Instant::Max();  // see Replica::StopAt()
  bool releasing = false;
  std::vector<async::Work> releasers;  // who wait for the first Release()
  TurnHistory turns;                   // of the machine's thread
  Status whole;  // of the machine's thread: else it holds what no Commit() has taken
  Place published;
  WallTime published_wakes{INT64_MAX};
  StorePhase phase = StorePhase::kWhole;
  bool turning = false;  // a turn is under way
  size_t visits = 0;     // that the worker has been given
  uint64_t unpersisted = 0;
  bool persisting = false;
  bool persist_failed = false;
  Status store_error;  // until the store is open again
  Duration reopen_pause{0};
  Lsn failed_at;  // a commit beyond it ends the backoff
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_STATE_H_
