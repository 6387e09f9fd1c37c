// One re-homing of a sealed loglet: copies what is not trimmed of it to those of its new home that
// lack it.
//
//        b     trim                                 end, as the chain says
//        |== batch ==|= batch =| ... |=== batch ===|       read from whoever has it
//
//   ask all how they stand -> wake members that slept through the end, so that they hear of it as
//     replicas do -> whoever still lacks a part takes the batches from b on, in order -> trim
//
// Rules: what is copied is decided, for it comes from what replicas have applied and lies below the
// chain's end; a copy votes for nothing; what is trimmed stays trimmed. All of it may be repeated:
// a copy goes on where it stands.
#ifndef VLOG_LOGLETS_ELECTING_REHOME_RUN_H_
#define VLOG_LOGLETS_ELECTING_REHOME_RUN_H_

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/round_trip.h"
#include "loglets/electing/replica_client.h"
#include "loglets/move_session.h"
#include "loglets/on_nodes/home_core.h"
#include "loglets/stall_watch.h"

namespace vlog::loglets::electing {

struct RehomeTiming {
  size_t chunk_bytes = 1 << 20;
  Duration answer = std::chrono::seconds(2);  // to a request, until one has timed out
  // For members that may hear of the end from the others.
  Duration catch_up = std::chrono::seconds(2);

  RehomeTiming Stretched(RoundTrip trip) const {
    RehomeTiming out = *this;
    out.answer = trip.Handover(answer);
    out.catch_up = trip.Operation(catch_up);
    return out;
  }
};

struct RehomeResult {
  uint64_t bytes = 0;       // of bodies, that were copied
  std::vector<bool> holds;  // by place of the new home: it has all of it, and the trim point
};

// Thread rule: the Env's executor. One object a re-homing. Bodies in memory: one chunk.
class RehomeRun : public std::enable_shared_from_this<RehomeRun> {
 public:
  struct Order {
    std::shared_ptr<ReplicaClient> before;  // the loglet with its old parameters
    std::shared_ptr<ReplicaClient> after;   // and with those of `home`
    on_nodes::Home home;
    Offset end;
    bool somebody_silent = false;  // of those that may have a copy
    std::shared_ptr<MoveSession> session = {};
  };
  RehomeRun(Order order, RehomeTiming timing);
  // The parameters of a loglet that lives at `home` from now on.
  static Params ParamsOf(const Params& before, const on_nodes::Home& home);

  // OK: as the result says; each that is new holds all. Errors as LogletKind::Rehome().
  static Task<StatusOr<RehomeResult>> Run(std::shared_ptr<RehomeRun> self);

 private:
  enum class Outcome { kDone, kAgain };
  // Somebody who has a copy, or is to have one.
  struct Seat {
    std::shared_ptr<ReplicaClient> client;
    size_t member = 0;
    std::optional<size_t> place;  // in the new home; none: it leaves
    std::optional<Word> word;     // its last one; none: it does not answer
    bool fills = false;           // it lacks a part, and is given it
  };
  using Whom = std::function<bool(const Seat&)>;
  Task<StatusOr<Outcome>> Attempt();
  void TakeSeats();
  Task<Status> Survey();
  Task<Status> WakeLaggards();
  // Where the batch that covers `trim` begins.
  Task<StatusOr<Offset>> FindBegin(Offset trim);
  Task<StatusOr<Outcome>> Copy(Offset begin);
  // From whoever has the record at `at`; kOutOfRange: it is trimmed.
  Task<StatusOr<std::vector<StoredBatch>>> ReadAt(Offset at, size_t max_bytes);
  // Gives `batches`, which begin at `at`, to those that stand there.
  Task<Status> Fill(Offset begin, Offset at, std::vector<StoredBatch> batches);
  // Replaces the corrupt records of a seat, as far as others can read them.
  Task<Status> Patch(Seat seat);
  Task<Status> SettleHome();

  // Asks some of the seats; what they say is in their words.
  Task<Status> Ask(Verb verb, ReplicaRequest request, Duration patience, Whom whom);
  bool Lives(const Seat& seat) const;  // it answered just before
  bool IsWhole(const Seat& seat) const;
  // It sleeps, as far as anybody knows: others may tell it the end.
  bool IsBehind(const Seat& seat) const;
  Offset trimmed() const;
  // Whether a seat of the new home that should answer lacks records.
  bool LeftIncomplete() const;
  Duration timeout() const { return watch_.Timeout(timing_.answer); }
  void Count(const Seat& seat, uint64_t bytes) {
    order_.session->Count(seat.client->NodeOf(seat.member), bytes);
  }

  const Order order_;
  RehomeTiming timing_;
  async::Scheduler& scheduler_;
  StallWatch watch_;
  bool unpatched_ = false;   // this attempt could not replace all corrupt records
  std::vector<Seat> seats_;  // those of the new home by place, then those that leave
  size_t reads_from_ = 0;    // the seat that had what was read last
  Offset readable_from_;     // after a ReadAt() that failed: the next record that any seat may have
  bool gone_ = false;        // somebody said so
  RehomeResult result_;
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_REHOME_RUN_H_
