// The log servers of one node: all its loglets of the sequencer kind, on its one journal.
#ifndef VLOG_LOGLETS_SEQUENCER_LOG_SERVER_HOST_H_
#define VLOG_LOGLETS_SEQUENCER_LOG_SERVER_HOST_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "loglets/host.h"
#include "loglets/on_nodes/append_gate.h"
#include "loglets/on_nodes/feeds.h"
#include "loglets/sequencer/pull.h"
#include "loglets/sequencer/served_loglet.h"
#include "loglets/tombstones.h"

namespace vlog::loglets::sequencer {

// Of the stream of tombstones, kind and key.
inline constexpr char kTombstones[] = "sequencer-dropped";

// Serves what the journal has, and what it is asked to store from now on. A loglet's object is made
// when it is first asked for.
//
// Thread rule: the Env's executor. What `context` names outlives it; Stop() is awaited before it is
// destroyed (a crash drops all of them).
class LogServerHost {
 public:
  explicit LogServerHost(HostContext context);
  ~LogServerHost();

  // `complete` adds what the node's sequencers know to its answer to a census. May be null.
  void Start(std::function<void(on_nodes::NodeAnswer*)> complete = nullptr);
  // Later requests are refused; those that wait for news are told how it stands.
  Task<void> Stop();
  // As KindHost::Drop().
  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to);
  // As KindHost::Forget().
  Task<Status> Forget(LogletId id);
  // As KindHost::Vacate().
  Task<Status> Vacate(LogletId id, Task<Status> release);
  const DeadSegments& dead() const { return tombstones_.dead(); }
  // As ServedLoglet::StoreOwn(). False: the request is untouched, and needs a call, which creates
  // the replica or gets the refusal.
  bool StoreOwn(const LogletId& id, StoreRequest* request, TellWord tell);
  // Those that the journal has, of that log or of all.
  std::vector<HostedLoglet> Loglets(const std::string& log = "") const;
  // That are in memory.
  size_t objects() const { return loglets_.size(); }

 private:
  template <typename Request>
  using Verb = void (ServedLoglet::*)(Request, rpc::Responder);
  template <typename Request>
  void Serve(const rpc::Request& in, StatusOr<Addressed<Request>> request, Verb<Request> verb,
             rpc::Responder respond);
  void ServeCopy(const rpc::Request& in, rpc::Responder respond);
  void ServeRead(const rpc::Request& in, rpc::Responder respond);
  void Subscribe(const rpc::Request& in, rpc::Responder respond);
  void ServeWelcome(StatusOr<Addressed<DiskId>> request, rpc::Responder respond);
  void Register(rpc::Method method, rpc::Access access, rpc::Handler handler);
  std::shared_ptr<ServedLoglet> Find(const LogletId& id, bool new_for_sure);
  void ForgetIfEmpty(const LogletId& id);
  void ForgetEmpty();
  Status Ready(const LogletId& id, bool served = false) const;
  // The replica was deleted, and no new copy has begun. A copy begins with a seal.
  bool IsVacant(const LogletId& id) const;
  void EndServed(const LogletId& id, ServerCode code);
  void DropDead(const std::string& log = "");  // "": of all logs

  HostContext context_;
  std::shared_ptr<ServingContext> serving_;
  Fetchers fetchers_;
  Tombstones tombstones_;
  Leaving leaving_;
  on_nodes::Feeds feeds_;
  std::vector<rpc::Method> methods_;
  std::map<LogletId, std::shared_ptr<ServedLoglet>> loglets_;
  size_t look_at_ = 1024;  // so many loglets are looked through for empty ones
  const std::shared_ptr<on_nodes::AppendGate> copy_gate_ = std::make_shared<on_nodes::AppendGate>(
      context_.env.scheduler(), on_nodes::AppendGate::kCopyBytes);
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_LOG_SERVER_HOST_H_
