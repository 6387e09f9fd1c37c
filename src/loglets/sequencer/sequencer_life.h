// The one life of the sequencer of one loglet: the shell around SequencerCore that drives its flows
// to the log servers over rpc, keeps its clock and answers its appenders.
#ifndef VLOG_LOGLETS_SEQUENCER_SEQUENCER_LIFE_H_
#define VLOG_LOGLETS_SEQUENCER_SEQUENCER_LIFE_H_

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "async/event.h"
#include "async/timer.h"
#include "base/round_trip.h"
#include "loglets/cache_budget.h"
#include "loglets/on_nodes/commit_watch.h"
#include "loglets/on_nodes/open_requests.h"
#include "loglets/open_questions.h"
#include "loglets/sequencer/pull.h"
#include "loglets/sequencer/sequencer_core.h"
#include "loglets/sequencer/served_loglet.h"
#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {

struct SequencerTiming {
  // For a connection to a log server. A request that was sent lasts as long as its connection.
  Duration answer = std::chrono::seconds(2);
  // Between a lost connection and the next attempt.
  Duration reconnect = std::chrono::milliseconds(20);
  // While fewer than W log servers are connected, no append is given an offset: after a partition
  // the first ones must not end this life. How long one waits before it is told to come again
  // (less than its client's patience), and how long this goes on: then the log is to move on.
  Duration hold = std::chrono::milliseconds(600);
  Duration outage = std::chrono::milliseconds(1500);
  // How long Prepare waits for W log servers.
  Duration prepare = std::chrono::seconds(1);
  // Between its end and the seal that it asks for itself: clients that wait are quicker.
  Duration grace = std::chrono::milliseconds(500);
  // How long one that has ended still answers by what it knows. Its batches are given up at once.
  Duration linger = std::chrono::seconds(10);

  SequencerTiming Stretched(RoundTrip trip) const {
    SequencerTiming out = *this;
    out.answer = trip.Nested(answer);
    out.hold = trip.ElectionMax(hold);
    out.outage = trip.Handover(outage);
    out.prepare = trip.ElectionMax(prepare);
    out.grace = trip.Handover(grace);
    out.linger = trip.Operation(linger);
    return out;
  }
};

// Who keeps the sequencers of a process.
class SequencerOwner {
 public:
  virtual ~SequencerOwner() = default;
  // It has stopped by itself: the loglet is to be sealed by its log servers. Once.
  virtual void SealWanted(const LogletId& id) = 0;
  // As HostContext::stalled.
  virtual void Stalled(const LogletId& /*id*/, const std::string& /*what*/) {}
  // Nobody needs it any more: let it go. Later requests are answered "dead".
  virtual void Over(const LogletId& id) = 0;
  // It has so many sequencers that their commit notices are worth gathering.
  [[nodiscard]] virtual bool crowded() const { return false; }
};

// A connection to a log server, as the core knows it, lasts from one failed call to the next: what
// is asked after it gets no answer that was meant for one before it. rpc keeps calls in order.
//
// Thread rule: the Env's executor.
class SequencerLife : public std::enable_shared_from_this<SequencerLife> {
 public:
  // Silent until the first append or hand-over: one that was prepared and never used leaves nothing
  // behind. The owner outlives it, or calls End() first. REQUIRES: SequencerLives gave this
  // loglet's claim out for it.
  SequencerLife(env::Env& env, rpc::Peers& peers, LogletId id, Params params,
                SequencerOptions options, SequencerTiming timing, SequencerOwner& owner);

  // The other nodes' log servers fetch their stores. REQUIRES: before anything else.
  void LetPull(const std::shared_ptr<size_t>& sessions);
  void Fetch(NodeId follower, Pulled pulled, rpc::Responder respond);
  // A protocol routes its batches. `bound` outlives it. REQUIRES: before anything else.
  void LetRoute(std::function<void(StoreRequest)> route, GrowingBound* bound) {
    route_ = std::move(route);
    core_.ShareCommitBound(bound);
  }
  // Its stores for this node's log server take that way, unless it returns false.
  using OwnStore = std::function<bool(const LogletId&, StoreRequest*, TellWord)>;
  void LetStoreDirectly(OwnStore store) { own_store_ = std::move(store); }
  void Prompted(NodeId node);
  void OnRoutedWord(size_t server, const ServerWord& word);
  // Connects to the log servers now.
  void Start();
  // Answered as Loglet::Append() says, in order. Once it has stopped it acknowledges nothing any
  // more, not even what it has acknowledged before: that is "unknown", a read will tell.
  // There is one reply, once every batch has its result.
  void Append(std::vector<Batch> batches, rpc::Responder respond);
  // As SequencerCore::HandOverTo().
  void HandOver(std::string proposal, rpc::Responder respond);
  // OK: it works, and W log servers answer. kAborted: it has stopped. kUnavailable: who is silent.
  static Task<Status> Prepare(std::shared_ptr<SequencerLife> self);
  // Shows the log servers that it lives, past the stores that wait for them.
  void Beat();
  // Answers no one any more and sends nothing.
  void End();
  // Nobody waits for an answer.
  bool idle() const { return appends_.empty() && hand_overs_.empty(); }

  // It has stopped after seconds without a commit; see on_nodes::CommitWatch.
  bool gave_up() const { return gave_up_; }
  const SequencerCore& core() const { return core_; }
  // Of bodies: those that have an offset and those that wait for one.
  size_t bytes() const { return core_.bytes() + held_bytes_; }
  const LogletId& id() const { return id_; }

  void UseCache(std::shared_ptr<CacheBudget> budget) {
    cache_.emplace(std::move(budget), [this] { core_.DropCache(); });
  }

 private:
  struct Link {
    uint64_t epoch = 0;  // of the connection
    bool up = false;
    bool heard = false;  // since the last Beat()
    bool beating = false;
    size_t calls = 0;                   // without a reply
    std::array<bool, 2> retrying = {};  // for an append, and in the background

    std::shared_ptr<rpc::Channel> channel;
    std::shared_ptr<PullLink> pull;  // null: calls are pushed

    void Start(rpc::Call call, rpc::CallDone done) {
      ++calls;
      if (pull != nullptr) return pull->Start(std::move(call), std::move(done));
      channel->Start(std::move(call), std::move(done));
    }
  };
  // The batches of one request; their tokens are consecutive.
  struct Waiting {
    rpc::Responder respond;
    bool late;                     // it came after the end
    std::vector<RecordId> firsts;  // of the batches
    std::vector<bool> answered;
    size_t open;
    AppendAnswer answer;
  };
  struct Held {
    AppendToken token;
    Batch batch;
    Instant since;
  };
  bool MustHold() const;
  bool WelcomedWithin(Duration time) const { return welcomed_at_ && Now() - *welcomed_at_ < time; }
  void Hold(AppendToken token, Batch batch);
  void ReleaseHeld();
  std::vector<Held> TakeHeld();
  void Rest();
  void Connect(size_t server);
  void Disconnect(size_t server);
  void Reconnect(size_t server, Duration pause);
  void ShowTo(env::Inspector& inspector);
  void SettleSoon();
  void Settle();
  void Send(SequencerCore::Store& store);
  bool IsOwn(size_t server) const {
    return core_.params().replicas[server].node == peers_.identity().node;
  }
  bool StoreDirectly(SequencerCore::Store& store);
  void Send(SequencerCore::Seal seal);
  rpc::Call CallTo(size_t server, rpc::Method method, rpc::Message message) const;
  rpc::Call Aimed(size_t server, rpc::Call call) const;
  // What a server answered on its present connection; none if the connection is lost.
  std::optional<ServerWord> WordOf(size_t server, uint64_t epoch, StatusOr<rpc::Reply> reply);
  void Answer(SequencerCore::Appended appended);
  void Answer(SequencerCore::HandedOver handed_over);
  void Arm();
  bool finished() const { return core_.state() == SequencerCore::State::kStopped && idle(); }
  SequencerTiming timing() const;
  void NotePause(Instant tick, Instant now);
  void FollowLoad(Instant now);
  Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  rpc::Peers& peers_;
  const LogletId id_;
  const SequencerOptions options_;
  const SequencerTiming timing_;
  SequencerOwner& owner_;
  SequencerCore core_;
  on_nodes::CommitWatch commits_;
  const std::string owner_proof_;            // "" on a node
  std::vector<Link> links_;                  // by server number
  on_nodes::OpenRequests<Waiting> appends_;  // by the first token
  OpenQuestions appending_;
  std::vector<Held> held_;  // of them, not given to the core yet
  size_t held_bytes_ = 0;
  std::optional<Instant> outage_;  // since when too few log servers are connected, if that matters
  std::map<HandOverToken, rpc::Responder> hand_overs_;
  uint64_t next_token_ = 1;
  bool successor_asked_ = false;
  bool seal_asked_ = false;
  bool gave_up_ = false;
  bool resting_ = false;
  bool settling_soon_ = false;
  async::Timer tick_;
  Instant paused_until_;
  std::optional<Instant> welcomed_at_;  // by W log servers
  std::optional<CacheBudget::Account> cache_;
  std::function<void(StoreRequest)> route_;
  OwnStore own_store_;
  bool shown_ = false;  // to the inspector, as the leader
  bool started_ = false;
  bool ended_ = false;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SEQUENCER_LIFE_H_
