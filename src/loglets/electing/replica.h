// One replica of one loglet on its node: the shell around a ReplicaCore that writes its journal
// entries, reads them back, keeps its clock, carries its messages and answers its clients.
#ifndef VLOG_LOGLETS_ELECTING_REPLICA_H_
#define VLOG_LOGLETS_ELECTING_REPLICA_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "async/timer.h"
#include "async/work_queue.h"
#include "env/inspector.h"
#include "loglets/electing/replica_context.h"
#include "loglets/electing/wire.h"
#include "loglets/on_nodes/commit_watch.h"
#include "loglets/on_nodes/feed.h"
#include "loglets/on_nodes/open_requests.h"
#include "loglets/open_questions.h"

namespace vlog::loglets::electing {

// Each request gets one answer, later or inside the call. After the journal has stopped for good
// none comes any more: the node stops.
//
// Thread rule: the Env's executor.
class HostedReplica : public on_nodes::FeedSource,
                      public std::enable_shared_from_this<HostedReplica> {
 public:
  // Takes up what the journal has. REQUIRES: the node is a member.
  HostedReplica(std::shared_ptr<ReplicaContext> context, LogletId id, Params params);

  void Serve(Verb verb, ReplicaRequest request, Replica from, rpc::Responder respond);
  // Makes sure that its stream is on its way into the journal.
  void Create();
  // The others know more: its clock runs until it has heard of them.
  void Wake();
  // See ReplicaCore.
  void NodeGone(NodeId node);
  // No log has it: once it is sealed no replica's vote counts any more.
  void SealUnused();
  // It was dropped: everybody is told, and it does nothing any more.
  void MarkGone();
  // Tells those who wait for news how it stands now.
  void Release();
  // The node stops: whoever still waits hears that nobody knows what became of the request.
  void Stop();
  // Answers no one any more and sends nothing.
  void End();

  Standing Stand() const override;
  std::pair<uint64_t, uint64_t> Locate(Offset from, Offset to) const override;
  std::vector<StoredBatch> BatchesOf(const storage::Entry& entry) const override;
  void SetFeed(const std::shared_ptr<on_nodes::Feed>& feed) override;

  // Nothing would be forgotten if this object went away.
  bool forgettable() const;
  // Neither a client nor a peer waits for an answer.
  bool idle() const { return asked_.empty() && peers_waiting_.empty(); }
  const LogletId& id() const { return id_; }
  const std::string& params() const { return encoded_params_; }
  bool sealed() const { return core_->sealed(); }
  bool HasMember(const Replica& replica) const { return params_.Find(replica).has_value(); }
  HostedLoglet Row() const;
  void CheckInvariants() const { core_->CheckInvariants(); }

 private:
  // A stopped replica lives on in its journal; one that is gone was dropped.
  enum class Stage { kLive, kStopped, kGone };
  // What waiters wait for.
  struct News {
    Offset applied_end;
    bool sealed = false;
    NodeId leader;
    friend bool operator==(const News&, const News&) = default;
  };
  struct AppendCall {
    rpc::Responder respond;
    std::vector<AppendResult> results;
    size_t open = 0;  // batches without a result
  };
  struct Asked {
    std::shared_ptr<AppendCall> append;  // null for other requests
    size_t batch = 0;                    // of it
    RecordId first;                      // of that batch
    bool wants_proposal = false;
    rpc::Responder respond;
  };
  // Somebody who waits for news.
  struct Waiter {
    Verb verb;
    Offset offset;  // watch: more than this; trim: at least this
    NodeId except;  // campaign
    rpc::Responder respond;
    async::TimerId timer = 0;
  };
  void Append(ReplicaRequest request, rpc::Responder respond);
  void Seal(ReplicaRequest request, rpc::Responder respond);
  void Tail(rpc::Responder respond);
  void Campaign(const ReplicaRequest& request, rpc::Responder respond);
  void Read(const ReplicaRequest& request, rpc::Responder respond);
  void Peer(ReplicaRequest request, Replica from, rpc::Responder respond);
  void Wait(Verb verb, const ReplicaRequest& request, rpc::Responder respond);
  bool IsDue(const Waiter& waiter) const;
  void Finish(Waiter waiter);
  void Expire(uint64_t waiter);
  void TellWaiters();
  Token Expect(rpc::Responder respond, bool wants_proposal = false);
  void AnswerAll(const std::function<void(rpc::Responder&)>& answer);
  News TellNews() const;

  void FollowRoundTrip();
  // The leader that this replica knows is on a node that is up.
  bool IsLed() const;
  // False if an election has to wait for its turn on this node; Tick() runs then.
  bool MayElect();
  void Tick();
  // That node is impaired, and the others can do without it.
  bool MustNotLead(NodeId leader) const;
  // Notes a change of the leader, and ends a leadership that is of no use.
  void JudgeLeader();
  void WatchVoters();
  void WatchCommits();
  void ShowTo(env::Inspector& inspector, bool elected) const;
  env::Promiser Voter() const;
  void SettleSoon();
  void Settle();
  void Persist(ReplicaCore::Persist persist);
  void Persisted(Ticket ticket, const Status& status);
  void Send(ReplicaCore::Send send);
  // `prompts`: as prompts_ was when the request left.
  void Sent(CallId call, NodeId node, uint64_t prompts, StatusOr<rpc::Reply> reply);
  rpc::Call CallTo(const Replica& to, Verb verb, ReplicaRequest request, Duration patience) const;
  void PromptLeader();  // a reader has begun to wait here
  void MissLeader(NodeId node);
  void Reply(ReplicaCore::Reply reply);
  void Answer(const electing::Answer& answer);
  // Its disk could not store its own vote, or is full while no client waits here.
  bool Abstains() const;
  void Arm();

  static Task<void> SeekSuccessor(std::shared_ptr<HostedReplica> self);
  static Task<void> RunLoad(std::shared_ptr<HostedReplica> self, ReplicaCore::Load load);
  ReplicaReply PlanRead(const ReplicaRequest& request, ReplicaCore::Place* place) const;
  static Task<void> AnswerRead(std::shared_ptr<HostedReplica> self, ReplicaRequest request,
                               rpc::Responder respond);
  uint64_t StreamEnd() const;
  Word Now(Code code = Code::kOk) const;
  rpc::Message Plain(Code code = Code::kOk) const;
  bool ended() const { return stage_ != Stage::kLive; }
  // What somebody is told who asks after the end.
  Code EndCode() const { return stage_ == Stage::kGone ? Code::kGone : Code::kUnavailable; }
  Instant Clock() const { return context_->env.scheduler().Now(); }

  std::shared_ptr<ReplicaContext> context_;
  const LogletId id_;
  const Params params_;
  const std::string encoded_params_;
  storage::StreamId stream_;  // 0: not created yet
  std::unique_ptr<ReplicaCore> core_;
  RoundTrip trip_;  // as the core knows it
  Stage stage_ = Stage::kLive;
  bool settling_soon_ = false;
  async::Timer tick_;
  Instant seeks_successor_at_;  // Instant::Max(): it is asking
  NodeId last_leader_;
  bool leads_ = false;
  on_nodes::CommitWatch commits_;
  size_t writes_ = 0;  // the appends and seals in `asked_`
  // In this leadership: no request has succeeded yet; the last append was refused for lack of
  // space.
  bool unproven_ = true;
  bool refused_ = false;
  bool told_disks_ = false;             // the core may take a disk for full or slow
  rpc::Peers::Carriers usable_voters_;  // when it last had no leader
  std::weak_ptr<on_nodes::Feed> feed_;
  Instant asked_at_;             // when it was last asked anything
  bool got_entries_ = false;     // with the last request of a peer
  bool said_unwatched_ = false;  // since it last prompted its leader
  uint64_t prompts_ = 0;         // that it has received

  on_nodes::OpenRequests<Asked> asked_;
  std::set<Token> early_seals_;  // of those: answered as soon as this disk proves the seal
  OpenQuestions appending_;
  Token next_token_ = 1;
  on_nodes::OpenRequests<rpc::Responder> peers_waiting_;
  ReplyTo next_reply_ = 1;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t next_waiter_ = 1;
  News told_;       // as it was when the waiters were last looked at
  Offset trimmed_;  // the trim point for which the journal was last reclaimed
  CacheBudget::Account cache_{context_->cache, [this] { core_->DropCache(); }};
  async::WorkQueue::Ticket election_ = 0;
  bool queued_ = false;          // for an election
  Instant counted_at_;           // in the crowd
  Instant wanted_at_ = Clock();  // when it last had a leader, or a client that waited
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_REPLICA_H_
