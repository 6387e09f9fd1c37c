// The calls and the connection of a RemoteChannel.
#ifndef VLOG_RPC_REMOTE_CHANNEL_STATE_H_
#define VLOG_RPC_REMOTE_CHANNEL_STATE_H_

#include <deque>

#include "async/event.h"
#include "rpc/call_table.h"
#include "rpc/remote_channel.h"
#include "rpc/session.h"

namespace vlog::rpc {

// Kept alive by its loop, which ends soon after the channel is gone.
class RemoteChannel::State : public std::enable_shared_from_this<State> {
 public:
  State(env::Env& env, Identity identity, ChannelOptions options, PeerHealth* health)
      : env_(env),
        identity_(std::move(identity)),
        options_(std::move(options)),
        health_(health),
        calls_(std::make_shared<CallTable>(env.scheduler())),
        wake_(env.scheduler()) {}

  void Start(Call call, CallDone done);
  void SetAddress(env::Address address);
  void ConnectOnce() {
    wanted_ = true;
    wake_.NotifyAll();
  }
  void OnBacklog(std::function<void()> backlog) { backlog_ = std::move(backlog); }
  void KeepConnected();
  void TellReached() {
    if (session_ != nullptr) session_->TellReached();
  }
  void Shut();
  static Task<void> Loop(std::shared_ptr<State> self);

  async::Scheduler& scheduler() { return env_.scheduler(); }
  const CallTable& calls() const { return *calls_; }
  std::shared_ptr<const Peer> peer() const { return session_ ? session_->peer() : nullptr; }
  Instant last_heard() const { return session_ ? session_->last_heard() : last_heard_; }
  const Status& last_error() const { return last_error_; }

 private:
  struct Queued {
    uint64_t id;
    Call call;
  };
  void Refuse(CallDone done, Status why);
  void SendNow(uint64_t id, Call call);
  Status CheckMeant(const Call& call) const;
  void RepeatHandshake(const Status& why);
  Task<StatusOr<std::shared_ptr<Session>>> Connect();
  Task<Status> ReadReplies(std::shared_ptr<Session> session);
  Status OnFrame(Session& session, Frame frame);
  void Up(std::shared_ptr<Session> session);
  void Failed(Status why);
  void Pause();
  Duration ConnectTimeout() const;
  // A refused certificate is shown again after a long pause, or once there is another one.
  bool MayConnect() const;
  bool RenewedSince(const Status& refusal) const;
  bool RefusedByCertificate() const { return RefusalOf(last_error_) == Refusal::kCertificate; }
  Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  const Identity identity_;
  ChannelOptions options_;
  PeerHealth* const health_;
  std::shared_ptr<CallTable> calls_;
  std::deque<Queued> queue_;          // wait for the connection
  std::shared_ptr<Session> session_;  // up, else null
  std::weak_ptr<Session> shaking_;    // ends with the channel too, because `health_` may
  Status last_error_;
  Instant last_heard_;
  Duration backoff_{0};                            // of the next failure; zero after a success
  Instant retry_at_;                               // no attempt before
  std::shared_ptr<const env::Certificate> shown_;  // at the last attempt
  std::function<void()> backlog_;
  size_t overdue_ = 0;  // calls on this connection that expired and have no reply yet
  bool wanted_ = false;
  bool got_reply_ = false;
  bool was_up_ = false;
  int timeouts_ = 0;     // of attempts before the first connection
  Incarnation doubted_;  // the highest one for whose sake a connection was ended
  Instant up_since_;
  bool shut_ = false;
  async::Event wake_;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_REMOTE_CHANNEL_STATE_H_
