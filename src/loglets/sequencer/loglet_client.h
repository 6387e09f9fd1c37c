// What all parts of one opened loglet share: whom it talks to, and what it has learnt.
#ifndef VLOG_LOGLETS_SEQUENCER_LOGLET_CLIENT_H_
#define VLOG_LOGLETS_SEQUENCER_LOGLET_CLIENT_H_

#include <functional>
#include <memory>
#include <string>

#include "async/event.h"
#include "base/round_trip.h"
#include "env/env.h"
#include "loglets/on_nodes/answer_times.h"
#include "loglets/on_nodes/subscriptions.h"
#include "loglets/sequencer/seal_core.h"
#include "loglets/sequencer/tail_check_core.h"
#include "loglets/sequencer/trim_core.h"
#include "loglets/sequencer/wire.h"
#include "rpc/peers.h"

namespace vlog::loglets::sequencer {

struct ClientTiming {
  TailCheckOptions tail_check;
  SealOptions seal;
  // Without an answer to an append for so long, the log servers are asked for a seal.
  Duration append = std::chrono::seconds(1);
  // One question to one log server that answers at once.
  Duration answer = std::chrono::milliseconds(400);
  // How long a log server keeps a reader that waits for news.
  Duration watch = std::chrono::milliseconds(200);
  // A log server that heard nothing of the sequencer for so long may lag: readers go to another.
  Duration stale = std::chrono::milliseconds(50);
  // How long an appender that was idle waits for a log server to tell the tail.
  Duration refresh = std::chrono::milliseconds(20);
  Duration trim = std::chrono::seconds(2);
  // For those beyond the W servers that hold a trim, and for all when a loglet is opened.
  Duration grace = std::chrono::milliseconds(100);

  ClientTiming Stretched(RoundTrip trip) const {
    ClientTiming out = *this;
    out.tail_check = tail_check.Stretched(trip);
    out.seal = seal.Stretched(trip);
    out.append = trip.Handover(append);
    out.answer = trip.Nested(answer);
    out.refresh = trip.Needed().Exchange(refresh);
    out.trim = trip.Nested(trim);
    out.grace = trip.Needed().Nested(grace);
    return out;
  }
};

// With the load of a write quorum. An in-sync set waits for a member whose link moves, but not for
// a slow disk that it can do without.
inline RoundTrip RoundTripOf(const rpc::Peers& peers, const Params& params) {
  return peers.round_trip(params.replicas,
                          params.may_shrink() ? params.min_in_sync : params.write_quorum);
}

using ServerDone = absl::AnyInvocable<void(StatusOr<ServerAnswer>)>;
using ReadDone = absl::AnyInvocable<void(StatusOr<ReadReply>)>;

// Thread rule: the Env's executor. Env and peers outlive it.
class LogletClient : public std::enable_shared_from_this<LogletClient> {
 public:
  LogletClient(env::Env& env, rpc::Peers& peers, LogletId id, Params params, ClientTiming timing);

  // --- What is known, by whatever message ---

  // Everything below is committed; never goes back.
  Offset known_tail() const { return known_tail_; }
  // The same, but only as the log servers have reported it. A segment's end does not count.
  Offset reported_tail() const { return reported_tail_; }
  const on_nodes::AnswerTimes& answers() const { return answers_; }
  // Some log server has sealed it: at least a seal is on its way.
  bool sealed() const { return sealed_; }
  TrimCore& trims() { return trims_; }
  void LearnTail(Offset committed);
  void LearnSealed();
  // Notified when the known tail grows or the seal is seen.
  async::Event& changed() { return changed_; }

  // --- Calls ---

  // None is made any more once the process stops: kCancelled.

  // Asks log server `server`; what it says is learnt. Another disk answers kWrongDisk; any error
  // means that there is no answer. `done` runs later, on a crash never.
  template <typename Request>
  void Ask(size_t server, rpc::Method method, const Request& request, Duration patience,
           ServerDone done) {
    Start(server, method, Encode(id, request), patience, std::move(done));
  }
  // The same for a read.
  void AskRead(size_t server, ReadRequest request, ReadDone done, Duration patience = {});
  Task<StatusOr<ReadReply>> Read(size_t server, ReadRequest request, Duration patience = {});
  // See kPatchMethod.
  Task<StatusOr<ReadReply>> Patch(size_t server, RepairRequest request, Duration patience);
  void AskSequencer(rpc::Method method, std::vector<Batch> batches, std::string proposal,
                    Duration patience, rpc::CallDone done);

  ClientTiming timing() const { return timing_.Stretched(RoundTripOf(peers, params)); }
  // A tail check waits for the servers that the sequencer reaches, and a client cannot tell which
  // those are. So the slowest one sets its bound.
  TailCheckOptions tail_check_timing() const;
  Instant Now() const { return env.scheduler().Now(); }

  env::Env& env;
  rpc::Peers& peers;
  const LogletId id;
  const Params params;
  const std::string encoded_params;
  std::shared_ptr<on_nodes::Subscriptions> subscriptions;  // null until the first one
  // Takes the appends to an owned loglet, in the owner's process. `done` runs later.
  std::function<void(std::vector<Batch> batches, rpc::CallDone done)> own_sequencer;

 private:
  void Start(size_t server, rpc::Method method, rpc::Message message, Duration patience,
             ServerDone done);
  void StartRead(size_t server, rpc::Method method, rpc::Message message, Duration patience,
                 ReadDone done);
  void Learn(size_t server, const ServerWord& word, Instant asked_at);
  void Call(NodeId node, rpc::Call call, rpc::CallDone done);

  ClientTiming timing_;
  Offset known_tail_;
  Offset reported_tail_;
  on_nodes::AnswerTimes answers_{env.scheduler(), peers};
  bool sealed_ = false;
  TrimCore trims_;
  async::Event changed_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_LOGLET_CLIENT_H_
