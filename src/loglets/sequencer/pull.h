// Pull replication for in-sync sets. The leader's calls to a follower's log server wait at the
// leader until the follower fetches them.
//
//   leader   -- follow ----------------------------------------------> answered when it ends
//            <- fetch (up to four wait) -- store --> fsync -- fetch, which carries the reply -->
//
// A session lasts while records flow, so an idle log keeps no call open.
#ifndef VLOG_LOGLETS_SEQUENCER_PULL_H_
#define VLOG_LOGLETS_SEQUENCER_PULL_H_

#include <deque>
#include <map>
#include <memory>

#include "env/env.h"
#include "loglets/sequencer/wire.h"
#include "rpc/dispatcher.h"
#include "rpc/peers.h"

namespace vlog::loglets::sequencer {

// A call or its reply, on its way in a fetch or in the answer to one.
struct Pulled {
  LogletId loglet;
  uint64_t session = 0;
  uint64_t number = 0;  // 0: there is none
  rpc::Method method = 0;
  std::string header = {};
  Bytes payload = {};
};
StatusOr<Pulled> DecodePulled(const std::string& header, Bytes payload);

// The leader's end, for one follower. Thread rule: the Env's executor, which outlives it.
class PullLink : public std::enable_shared_from_this<PullLink> {
 public:
  // `sessions` counts the open sessions of this node.
  PullLink(env::Env& env, std::shared_ptr<rpc::Channel> channel, LogletId loglet,
           std::shared_ptr<size_t> sessions)
      : env_(env),
        channel_(std::move(channel)),
        loglet_(std::move(loglet)),
        sessions_(std::move(sessions)) {}
  PullLink(const PullLink&) = delete;
  PullLink& operator=(const PullLink&) = delete;
  ~PullLink() { Close(); }

  // As rpc::Channel::Start(). Without a session, calls that carry no records are pushed.
  void Start(rpc::Call call, rpc::CallDone done);
  void Fetch(Pulled pulled, rpc::Responder respond);
  // Ends the session. Its calls get no answer.
  void Close();

 private:
  struct Pending {
    rpc::Call call;
    rpc::CallDone done;
  };

  void Open(DiskId disk);
  void Pump();
  void Fail(const Status& why);
  void WatchSoon();

  env::Env& env_;
  const std::shared_ptr<rpc::Channel> channel_;
  const LogletId loglet_;
  const std::shared_ptr<size_t> sessions_;
  uint64_t session_ = 0;               // 0: there is none
  std::map<uint64_t, Pending> calls_;  // unanswered, by number
  uint64_t started_ = 0;               // calls of this session
  uint64_t fetched_ = 0;               // of them
  std::deque<rpc::Responder> fetches_;
  Instant used_at_;  // for records
};

// The followers' end, for all loglets of a node. Thread rule: the executor of the peers, which
// outlive it.
class Fetchers {
 public:
  explicit Fetchers(rpc::Peers& peers) : peers_(peers) {}

  // Serves kFollowMethod.
  void Follow(const rpc::Request& in, rpc::Responder respond);
  void Stop();

 private:
  struct Session {
    LogletId loglet;
    uint64_t id = 0;
    NodeId leader;
    rpc::Responder follow;
    uint64_t started = 0;              // calls, which reach the log server in their order
    std::map<uint64_t, Pulled> early;  // that came before their predecessors
  };

  void Fetch(const std::shared_ptr<Session>& session, uint64_t number, rpc::Reply reply);
  void Fetched(const std::shared_ptr<Session>& session, StatusOr<rpc::Reply> reply);
  void End(const std::shared_ptr<Session>& session, const Status& why);

  rpc::Peers& peers_;
  std::map<uint64_t, std::shared_ptr<Session>> sessions_;  // their only owner
  bool stopped_ = false;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_PULL_H_
