// The members of a Replica::Impl that belong to snapshots, to time, and to a machine's store.
#ifndef VLOG_SMR_REPLICA_STATE_H_
#define VLOG_SMR_REPLICA_STATE_H_

#include <memory>
#include <optional>

#include "async/scheduler.h"
#include "env/worker.h"
#include "smr/image_pieces.h"
#include "smr/place.h"

namespace vlog::smr {

// A state right behind a claim that counts.
struct Kept {
  Lsn claim;
  ImageSource source;
  bool writes = false;    // this replica made the claim
  bool resolves = false;  // or an operator made it for this replica
  bool elects = false;    // format 1: only the first replica to say `here` compares
  bool checks = false;
  bool summed = false;                    // all of `source` was read
  std::optional<ImageSum> expected = {};  // once the end is applied
  int under_way = 0;                      // chunks
  bool failed = false;                    // one of them, or the machine
};

struct ImageState {
  std::shared_ptr<Kept> kept;  // one at most
  ImageWord open_claim;        // the last claim that counted
  WallTime open_heard;         // the timestamp of its last record
  WallTime image_time;

  bool passive = false;           // see ReplicaOptions
  bool claiming = false;          // soon, or on its way
  std::optional<Lsn> claimed_at;  // where the last own claim landed
  Status claim_error;             // why it did not
  Instant claim_pause_until;      // after that
  std::optional<Lsn> wanted;      // an image from here on, whether or not one is due
  bool hurries = false;           // a caller waits for it
  bool closing = false;
  Duration apply_time{0};       // since the last claim
  Duration image_cost{0};       // of reading the last frozen state
  uint64_t uncovered_from = 0;  // without any image: the bytes of commands at the start

  std::optional<Lsn> written;  // the last image that this replica wrote or compared
  std::optional<Lsn> compared;
  bool told_diverged = false;

  bool checking_trim = false;
  Instant check_trim_at;
  Status trim_error;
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
  std::unique_ptr<env::Worker> worker;
  std::unique_ptr<env::Worker> persister;
  Status whole;  // of the machine's thread: else it holds what no Commit() has taken
  Place published;
  WallTime published_wakes{INT64_MAX};
  bool turning = false;  // a turn is under way, or the state is replaced
  Instant turn_began;
  bool must_load = false;  // what is there is no whole state
  uint64_t unpersisted = 0;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_STATE_H_
