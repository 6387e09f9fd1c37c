// One member of one segment whose batches a loglets::Replicator routes. It stores the parcels that
// arrive through this node's log server, and carries the protocol's messages.
//
// Whatever the protocol does:
// - A log server gets only its sequencer's batches, and no known tail but a committed one.
// - The sequencer gets only what log servers have answered. Refusals bypass the protocol.
// - The protocol sees each parcel and each acknowledgement once, so no message circles.
// - The parcels of a segment and of a node have a bounded size, also if the protocol keeps them.
#ifndef VLOG_LOGLETS_SEQUENCER_ROUTER_H_
#define VLOG_LOGLETS_SEQUENCER_ROUTER_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>
#include "absl/functional/function_ref.h"
#include "loglets/host.h"
#include "loglets/replicator.h"
#include "loglets/sequencer/held_replies.h"

namespace vlog::loglets::sequencer {

class LogServerState;
// Null if this node stores nothing of the loglet.
const LogServerState* FindLogServer(const storage::Journal& journal, const LogletId& id);

// What the routers of a node share. It outlives them.
struct Routing {
  HostContext host;
  std::function<void(const LogletId&, const Params&, size_t member, const ServerWord&)>
      tell_sequencer;
  std::shared_ptr<size_t> bytes = std::make_shared<size_t>(0);  // of all parcels
  std::shared_ptr<size_t> held = std::make_shared<size_t>(0);   // see HeldReplies
};

// Identifies a Router, also after its end.
struct RouterAccount {
  std::shared_ptr<size_t> node_bytes;
  size_t bytes = 0;
};

struct ParcelData {
  ParcelData(std::shared_ptr<RouterAccount> owner, StoreRequest request);
  ParcelData(const ParcelData&) = delete;
  ParcelData& operator=(const ParcelData&) = delete;
  ~ParcelData();

  std::shared_ptr<RouterAccount> account;
  StoreRequest store;
  size_t bytes = 0;
};

struct AckData {
  std::shared_ptr<RouterAccount> account;
  size_t member = 0;
  ServerWord word;
};

// Thread rule: the Env's executor.
class Router final : public Group, public std::enable_shared_from_this<Router> {
 public:
  Router(Routing& routing, LogletId id, Params params, size_t self, const NewReplicator& make);

  // kResourceExhausted: the parcel was not taken. `respond` is null for the sequencer's parcels.
  void Receive(size_t from, Route route, rpc::Responder* respond);

  const Params& params() const { return params_; }
  const std::string& encoded_params() const { return encoded_params_; }
  // Nothing new has arrived since then, and nothing waits for this node's disk.
  bool IdleSince(Instant then) const;

  const std::vector<Member>& members() const override { return members_; }
  size_t self() const override { return self_; }
  void Send(size_t to, const Parcel& parcel) override;
  void Send(size_t to, const Ack& ack) override;
  void SetTimer(Duration delay) override;
  uint64_t Random(uint64_t bound) override;
  size_t write_quorum() const override { return params_.write_quorum; }
  Offset committed() const override;
  bool IsReachable(size_t member) const override;

 private:
  // To another member, or to this node's log server.
  struct Link {
    std::map<Offset, Parcel> queued;
    size_t queued_bytes = 0;
    Offset dropped;  // the end of the last parcel that left the queue unsent
    MemberWords words;
    size_t calls = 0;
    size_t sent_bytes = 0;
    bool paused = false;
    Duration pause{0};        // the last one since a success
    bool has_params = false;  // the member needs them no more
    bool must_call = false;   // a reply with words may have been lost
    HeldReplies replies;

    explicit Link(std::shared_ptr<size_t> held) : replies(std::move(held)) {}
  };
  struct Early {
    size_t from;
    Parcel parcel;
    Instant arrived;
  };

  void TakeWord(size_t from, size_t member, const ServerWord& word);
  // Whether the parcels before this one are stored, or may be skipped.
  bool IsNext(const Early& early);
  void Deliver();
  bool MaySend(size_t to, const std::shared_ptr<RouterAccount>& account);
  // Runs the protocol's code. After an exception it gets no more calls.
  void Call(absl::FunctionRef<void()> code);
  // Each reports once: a definite error, and a symptom that a fault or an overload may cause.
  void Complain(const std::string& what);
  void ReportStall(const std::string& what);
  std::string Describe(const std::string& what) const;
  void Stored(const Parcel& parcel, const ServerWord& word);

  // In router_links.cc.
  void Queue(size_t to, const Parcel& parcel);
  void Queue(size_t to, size_t member, const ServerWord& word);
  void FlushSoon();
  void Flush(size_t to);
  void Start(size_t to, std::optional<Parcel> parcel);
  bool Succeeded(size_t to, const std::optional<Parcel>& parcel, const StatusOr<rpc::Reply>& reply);
  void Pause(size_t to);
  async::Scheduler& scheduler() const { return routing_.host.env.scheduler(); }

  Routing& routing_;
  const LogletId id_;
  const Params params_;
  const std::string encoded_params_;
  const size_t self_;
  const std::shared_ptr<RouterAccount> account_;
  std::vector<Member> members_;
  std::deque<Link> links_;
  std::vector<Offset> acked_;  // by member, as the protocol has seen
  std::map<Offset, Early> early_;
  Offset shown_;      // to the protocol
  Offset delivered_;  // to the log server
  Offset skipped_;    // missing parcels below it will not come
  Offset settled_;    // the log server has answered for the parcels below
  bool skipping_later_ = false;
  Offset committed_;
  Instant used_at_;
  async::TimerId timer_ = 0;
  bool flushing_soon_ = false;
  bool failed_ = false;
  bool complained_ = false;
  bool stalled_ = false;
  std::unique_ptr<Replicator> protocol_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_ROUTER_H_
