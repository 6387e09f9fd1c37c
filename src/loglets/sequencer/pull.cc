#include "loglets/sequencer/pull.h"

#include "loglets/sequencer/sequencer.pb.h"

namespace vlog::loglets::sequencer {
namespace {

constexpr int kFetchesAtOnce = 4;
constexpr Duration kPullIdle = std::chrono::seconds(5);
constexpr Duration kPullWatch = std::chrono::milliseconds(250);
// Waiting fetches count against a connection's limit of requests. Further loglets push.
constexpr size_t kMostPullSessions = 256;

rpc::Message EncodePull(const LogletId& loglet, uint64_t session, uint64_t number,
                        rpc::Method method, rpc::Message inner) {
  pb::Pull out;
  on_nodes::Put(loglet, out.mutable_loglet());
  out.set_session(session);
  out.set_number(number);
  out.set_method(method);
  out.set_header(std::move(inner.header));
  return rpc::Message(out.SerializeAsString(), std::move(inner.payload));
}

// Of batches, which have checksums of their own.
rpc::Payload Bodies(Bytes bytes) {
  rpc::Payload payload = bytes.empty() ? rpc::Payload() : rpc::Payload(std::move(bytes));
  payload.checked_by_receiver = true;
  return payload;
}

Status SessionEnded() {
  return absl::UnavailableError("the follower's replication session with the isr leader has ended");
}

}  // namespace

StatusOr<Pulled> DecodePulled(const std::string& header, Bytes payload) {
  pb::Pull in;
  if (!in.ParseFromString(header) || in.session() == 0) return on_nodes::Malformed("header");
  StatusOr<LogletId> loglet = on_nodes::Get(in.loglet());
  VLOG_RETURN_IF_ERROR(loglet);
  return Pulled{*std::move(loglet),
                in.session(),
                in.number(),
                static_cast<rpc::Method>(in.method()),
                std::move(*in.mutable_header()),
                std::move(payload)};
}

// ---- the leader ----

void PullLink::Start(rpc::Call call, rpc::CallDone done) {
  bool records = !call.payload.pieces.empty();
  if (session_ == 0 && records && *sessions_ < kMostPullSessions) Open(call.disk);
  if (session_ == 0) return channel_->Start(std::move(call), std::move(done));
  if (records) used_at_ = env_.scheduler().Now();
  calls_.emplace(++started_, Pending{std::move(call), std::move(done)});
  Pump();
}

void PullLink::Open(DiskId disk) {
  session_ = env_.RandomId();
  ++*sessions_;
  rpc::Message hello = EncodePull(loglet_, session_, 0, 0, rpc::Message());
  rpc::Call call(kFollowMethod, std::move(hello.header), rpc::Payload(), Instant::Max());
  call.disk = disk;
  auto ended = [weak = weak_from_this(), session = session_](const StatusOr<rpc::Reply>& reply) {
    std::shared_ptr<PullLink> self = weak.lock();
    if (self == nullptr || self->session_ != session) return;
    self->Fail(reply.ok() ? SessionEnded() : reply.status());
  };
  channel_->Start(std::move(call), std::move(ended));
  WatchSoon();
}

void PullLink::Pump() {
  while (fetched_ < started_ && !fetches_.empty()) {
    rpc::Call& call = calls_.at(++fetched_).call;
    rpc::Responder respond = std::move(fetches_.front());
    fetches_.pop_front();
    rpc::Message inner(std::move(call.header), std::move(call.payload));
    respond(EncodePull(loglet_, session_, fetched_, call.method, std::move(inner)));
  }
}

void PullLink::Fetch(Pulled pulled, rpc::Responder respond) {
  if (pulled.session != session_ || pulled.number > fetched_) return respond(SessionEnded());
  std::shared_ptr<PullLink> self = shared_from_this();
  fetches_.push_back(std::move(respond));
  auto answered = calls_.extract(pulled.number);
  Pump();
  if (answered.empty()) return;
  rpc::Reply reply;
  reply.header = std::move(pulled.header);
  reply.payload = std::move(pulled.payload);
  answered.mapped().done(std::move(reply));
}

void PullLink::WatchSoon() {
  auto look = [weak = weak_from_this(), session = session_] {
    std::shared_ptr<PullLink> self = weak.lock();
    if (self == nullptr || self->session_ != session) return;
    Instant now = self->env_.scheduler().Now();
    if (self->calls_.empty() && now - self->used_at_ >= kPullIdle) return self->Close();
    self->WatchSoon();
  };
  env_.scheduler().StartTimer(env_.scheduler().Now() + kPullWatch, std::move(look));
}

void PullLink::Fail(const Status& why) {
  std::map<uint64_t, Pending> calls = std::exchange(calls_, {});
  Close();
  for (auto& [number, pending] : calls) pending.done(why);
}

void PullLink::Close() {
  if (std::exchange(session_, 0) != 0) --*sessions_;
  started_ = fetched_ = 0;
  calls_.clear();
  for (rpc::Responder& respond : std::exchange(fetches_, {})) respond(SessionEnded());
}

// ---- the follower ----

void Fetchers::Follow(const rpc::Request& in, rpc::Responder respond) {
  StatusOr<Pulled> hello = DecodePulled(in.header, Bytes());
  if (!hello.ok()) return respond(hello.status());
  if (in.peer == nullptr || in.peer->node == NodeId()) {
    return respond(absl::InvalidArgumentError("only a node, not a client, can lead an isr loglet"));
  }
  if (stopped_ || sessions_.contains(hello->session)) return respond(SessionEnded());
  auto session = std::make_shared<Session>();
  session->loglet = hello->loglet;
  session->id = hello->session;
  session->leader = in.peer->node;
  session->follow = std::move(respond);
  sessions_[session->id] = session;
  for (int i = 0; i < kFetchesAtOnce; ++i) Fetch(session, 0, rpc::Reply());
}

void Fetchers::Fetch(const std::shared_ptr<Session>& session, uint64_t number, rpc::Reply reply) {
  rpc::Message inner(std::move(reply.header), Bodies(std::move(reply.payload)));
  rpc::Message fetch = EncodePull(session->loglet, session->id, number, 0, std::move(inner));
  rpc::Call call(kFetchMethod, std::move(fetch.header), std::move(fetch.payload), Instant::Max());
  auto fetched = [this, weak = std::weak_ptr(session)](StatusOr<rpc::Reply> answer) {
    if (std::shared_ptr<Session> alive = weak.lock()) Fetched(alive, std::move(answer));
  };
  peers_.To(session->leader)->Start(std::move(call), std::move(fetched));
}

void Fetchers::Fetched(const std::shared_ptr<Session>& session, StatusOr<rpc::Reply> reply) {
  if (!reply.ok()) return End(session, reply.status());
  StatusOr<Pulled> pulled = DecodePulled(reply->header, std::move(reply->payload));
  bool known = pulled.ok() && (pulled->method == kStoreMethod || pulled->method == kSealMethod);
  if (!known || pulled->number <= session->started) {
    return End(session,
               on_nodes::Malformed("invalid request fetched from the leader of an isr loglet"));
  }
  uint64_t arrived = pulled->number;
  session->early[arrived] = *std::move(pulled);
  while (auto next = session->early.extract(session->started + 1)) {
    Pulled& own = next.mapped();
    rpc::Call call(own.method, std::move(own.header), Bodies(std::move(own.payload)),
                   Instant::Max());
    // The log server replies once the records are durable.
    auto stored = [this, weak = std::weak_ptr(session),
                   number = ++session->started](StatusOr<rpc::Reply> answer) {
      std::shared_ptr<Session> alive = weak.lock();
      if (alive == nullptr) return;
      if (!answer.ok()) return End(alive, answer.status());
      Fetch(alive, number, *std::move(answer));
    };
    peers_.To(peers_.identity().node)->Start(std::move(call), std::move(stored));
  }
}

void Fetchers::End(const std::shared_ptr<Session>& session, const Status& why) {
  if (sessions_.erase(session->id) > 0) session->follow(absl::UnavailableError(Message(why)));
}

void Fetchers::Stop() {
  stopped_ = true;
  for (auto& [id, session] : std::exchange(sessions_, {})) session->follow(SessionEnded());
}

}  // namespace vlog::loglets::sequencer
