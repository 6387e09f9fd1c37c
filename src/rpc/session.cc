#include "rpc/session.h"

#include <utility>

#include "env/trust.h"
#include "rpc/rpc.pb.h"

namespace vlog::rpc {

using env::Disconnect;
using env::DisconnectError;

namespace {

// The room for a frame is reserved when it begins: nobody may hold it for longer.
constexpr Duration kFrameTimeout = std::chrono::seconds(30);
// While others wait for room it has to come at this rate, after a moment to begin.
constexpr Duration kFrameStart = std::chrono::seconds(1);
constexpr uint64_t kLeastBytesAMilli = 1024;
// A process that was heard within so many of its pings is taken for alive.
constexpr int kLivelyPings = 3;

}  // namespace

Session::Session(env::Env& env, Identity self, std::shared_ptr<env::Connection> connection,
                 SessionOptions options)
    : env_(env),
      self_(std::move(self)),
      connection_(std::move(connection)),
      options_(options),
      shown_(env.network().certificate()),
      last_heard_(env.scheduler().Now()) {}

// ---- handshake ----

namespace {

// Ends a session that has not shaken hands by then.
void CloseAt(env::Env& env, std::weak_ptr<Session> session, Instant deadline) {
  if (deadline == Instant::Max()) return;
  env.scheduler().StartTimer(deadline, [session = std::move(session)] {
    std::shared_ptr<Session> alive = session.lock();
    if (alive == nullptr || alive->peer() != nullptr) return;
    alive->End(DisconnectError(Disconnect::kSilent, "no handshake in time"));
  });
}

}  // namespace

Task<Status> Session::Handshake(Instant deadline, Admission admit) {
  std::shared_ptr<Session> self = shared_from_this();
  CloseAt(env_, self, deadline);
  // A server shows itself only to who speaks the protocol.
  if (!options_.server) {
    Send(FrameType::kHello, 0, 0, EncodeHello(self_, options_.expected_node), Payload());
  }
  StatusOr<Hello> hello = co_await ReadHello();
  VLOG_CO_RETURN_IF_ERROR(hello);
  Status judged = Judge(*hello, admit);
  if (!judged.ok()) {
    End(judged);
    co_return judged;
  }
  if (options_.server) {
    Send(FrameType::kHello, 0, 0, EncodeHello(self_, NodeId()), Payload());
  }
  auto peer = std::make_shared<Peer>();
  peer->node = hello->identity.node;
  peer->incarnation = hello->identity.incarnation;
  peer->disk = hello->identity.disk;
  peer->process = hello->identity.process;
  peer->address = connection_->remote();
  peer->protocol = Common(self_.protocols, hello->identity.protocols);
  peer->connection = env_.RandomId();
  peer->certificate = connection_->certificate();
  peer_ = std::move(peer);
  Heard();
  ArmTick();
  TellReached();
  co_return absl::OkStatus();
}

Task<StatusOr<Hello>> Session::ReadHello() {
  StatusOr<Bytes> window = co_await ReadBytes(kFixedHeaderBytes);
  VLOG_CO_RETURN_IF_ERROR(window);
  FrameLimits limits;
  limits.max_header_bytes = kMaxHelloBytes;
  limits.max_payload_bytes = 0;
  StatusOr<FrameHeader> fixed = DecodeFixedHeader(window->view(), limits);
  std::string browser = options_.server ? AnswerToBrowser(window->view(), options_.pages) : "";
  if (!browser.empty()) {
    connection_->Write(BytesList(1, Bytes(std::move(browser))));
    Ended(absl::DataLossError(connection_->remote() + ": a browser came to the wrong port"));
    connection_->Close();
    co_return ended_;
  }
  if (!fixed.ok()) co_return Malformed(fixed.status());
  StatusOr<Frame> frame = co_await TakeFrame(*fixed);
  VLOG_CO_RETURN_IF_ERROR(frame);
  if (fixed->type == FrameType::kGoodbye) {
    End(DecodeError(frame->header));
    co_return ended_;
  }
  if (fixed->type != FrameType::kHello) {
    co_return Malformed(absl::DataLossError("the first frame is no hello"));
  }
  StatusOr<Hello> hello = DecodeHello(frame->header);
  if (!hello.ok()) co_return Malformed(hello.status());
  co_return hello;
}

Status Session::Judge(const Hello& hello, const Admission& admit) {
  Status checked = CheckHello(hello, self_, options_.expected_node);
  std::shared_ptr<const env::Certificate> proven = connection_->certificate();
  if (checked.ok() && proven != nullptr) checked = CheckProven(hello.identity, *proven);
  if (checked.ok()) checked = CheckCalled();
  if (checked.ok() && admit) checked = admit(hello.identity);
  VLOG_RETURN_IF_ERROR(checked);
  if (options_.health == nullptr || hello.identity.node == NodeId()) return absl::OkStatus();
  Instant now = env_.scheduler().Now();
  Status judged = options_.health->Connected(hello.identity, now);
  VLOG_RETURN_IF_ERROR(judged);
  Duration lively = kLivelyPings * options_.keep_alive.ping_every;
  presence_ = options_.health->disks().Enter(hello.identity, lively, now);
  return absl::OkStatus();
}

// ---- frames ----

Task<StatusOr<Bytes>> Session::ReadBytes(size_t at_least) {
  VLOG_CO_RETURN_IF_ERROR(ended_);
  StatusOr<Bytes> window = co_await connection_->Read(at_least);
  VLOG_CO_RETURN_IF_ERROR(ended_);
  if (absl::IsPermissionDenied(window.status())) {
    // The peer has not been told yet.
    Status why = Annotate(window.status(), absl::StrCat("node ", self_.node.value()));
    End(WithRefusal(std::move(why), Refusal::kCertificate));
    co_return ended_;
  }
  if (!window.ok()) {
    Ended(window.status());
    co_return window;
  }
  Heard();
  Status believed = presence_ == nullptr ? absl::OkStatus() : PeerDisks::Check(*presence_);
  if (!believed.ok()) {
    End(believed);
    co_return believed;
  }
  co_return window;
}

Task<StatusOr<FrameHeader>> Session::NextHeader() {
  std::shared_ptr<Session> self = shared_from_this();
  for (;;) {
    StatusOr<Bytes> window = co_await ReadBytes(kFixedHeaderBytes);
    VLOG_CO_RETURN_IF_ERROR(window);
    StatusOr<FrameHeader> fixed = DecodeFixedHeader(window->view(), options_.frame_limits);
    if (!fixed.ok()) co_return Malformed(fixed.status());
    *window = Bytes();  // or the buffer could not be used again
    bool for_owner = fixed->type == FrameType::kRequest || fixed->type == FrameType::kReply ||
                     fixed->type == FrameType::kError;
    if (for_owner) {
      // Each side has its half of the protocol.
      if (options_.server == (fixed->type == FrameType::kRequest)) co_return fixed;
      co_return Malformed(absl::DataLossError("a frame of the wrong direction"));
    }
    if (fixed->payload_bytes > 0 || fixed->header_bytes > kMaxHelloBytes) {
      co_return Malformed(absl::DataLossError("a control frame that is too large"));
    }
    StatusOr<Frame> frame = co_await TakeFrame(*fixed);
    VLOG_CO_RETURN_IF_ERROR(frame);
    if (fixed->type == FrameType::kGoodbye) {
      Status why = DecodeError(frame->header);
      Ended(DisconnectError(Disconnect::kClosed, "the peer said: " + vlog::Message(why)));
      connection_->Close();
      co_return ended_;
    }
    if (fixed->type != FrameType::kPing) {
      co_return Malformed(absl::DataLossError("a second hello"));
    }
    Status taken = TakePing(*frame);
    VLOG_CO_RETURN_IF_ERROR(taken);
  }
}

Task<StatusOr<Frame>> Session::TakeFrame(FrameHeader header) {
  std::shared_ptr<Session> self = shared_from_this();
  frame_since_ = env_.scheduler().Now();
  frame_from_ = connection_->received();
  StatusOr<Bytes> window = co_await ReadBytes(header.frame_bytes());
  frame_since_.reset();
  VLOG_CO_RETURN_IF_ERROR(window);
  StatusOr<Frame> frame = DecodeFrame(header, *window);
  if (!frame.ok()) co_return Malformed(frame.status());
  connection_->Consume(header.frame_bytes());
  co_return frame;
}

Status Session::TakePing(const Frame& ping) {
  if (ping.header.empty()) return absl::OkStatus();
  pb::Progress progress;
  if (!progress.ParseFromString(ping.header)) {
    return Malformed(absl::DataLossError("a ping that cannot be read"));
  }
  if (held_ && progress.held_ns() > 0) {
    held_(Duration(std::min<uint64_t>(progress.held_ns(), Duration(kFrameTimeout).count())));
  }
  if (presence_ == nullptr || progress.reached() == 0) return absl::OkStatus();
  Status believed = options_.health->disks().Serves(*presence_, progress.reached());
  if (!believed.ok()) End(believed);
  return believed;
}

void Session::TellReached() {
  if (peer_ == nullptr || peer_->node == NodeId() || peer_->protocol < kTellsProgress) return;
  if (self_.reached == nullptr || *self_.reached == 0) return;
  pb::Progress progress;
  progress.set_reached(*self_.reached);
  Send(FrameType::kPing, 0, 0, progress.SerializeAsString(), Payload());
}

void Session::TellHeld(Duration time) {
  pb::Progress progress;
  progress.set_held_ns(static_cast<uint64_t>(time.count()));
  Send(FrameType::kPing, 0, 0, progress.SerializeAsString(), Payload());
}

void Session::Send(FrameType type, Method method, uint64_t request_id, const std::string& header,
                   const Payload& payload) {
  if (!ended_.ok()) return;
  BytesList pieces = EncodeFrame(type, method, request_id, header, payload);
  for (const Bytes& piece : pieces) written_ += piece.size();
  connection_->Write(std::move(pieces));
}

// ---- the end ----

Status Session::Malformed(const Status& why) {
  Status told = absl::DataLossError(connection_->remote() + ": malformed: " + vlog::Message(why));
  End(told);
  return told;
}

void Session::End(const Status& why) {
  if (!ended_.ok()) return;
  Send(FrameType::kGoodbye, 0, 0, EncodeError(why), Payload());
  Ended(why);
  connection_->Close();
}

void Session::Ended(const Status& why) {
  ended_ = why;
  presence_ = nullptr;
}

bool Session::trickles() const {
  if (!frame_since_) return false;
  Duration taken = env_.scheduler().Now() - *frame_since_ - kFrameStart;
  int64_t millis = std::chrono::duration_cast<std::chrono::milliseconds>(taken).count();
  uint64_t arrived = connection_->received() - frame_from_;
  return millis > 0 && arrived < static_cast<uint64_t>(millis) * kLeastBytesAMilli;
}

// ---- signs of life ----

void Session::Heard() {
  last_heard_ = env_.scheduler().Now();
  dated_bytes_ = connection_->received();
  if (presence_ != nullptr) presence_->last_heard = last_heard_;
  if (options_.health != nullptr && peer_ != nullptr) {
    options_.health->Heard(peer_->node, last_heard_);
  }
}

void Session::ArmTick() {
  Instant next = env_.scheduler().Now() + options_.keep_alive.ping_every;
  env_.scheduler().StartTimer(next, [weak = weak_from_this()] {
    if (std::shared_ptr<Session> self = weak.lock()) self->Tick();
  });
}

void Session::Tick() {
  if (!ended_.ok()) return;
  Status protection = CheckProtection();
  if (protection.ok()) protection = CheckCalled();
  if (!protection.ok() && !options_.server && peer_->certificate != nullptr) {
    protection = AsUnavailable(protection);
  }
  if (!protection.ok()) {
    End(protection);
    return;
  }
  if (PeerIsSilent()) {
    End(DisconnectError(Disconnect::kSilent, connection_->remote() + ": nothing was heard"));
    return;
  }
  // A client waits for its server: the deadlines of its calls end what takes too long.
  if (options_.server && PeerIsStuck()) {
    End(DisconnectError(Disconnect::kSilent,
                        connection_->remote() + ": the peer does not take what is sent"));
    return;
  }
  if (frame_since_.has_value() && env_.scheduler().Now() - *frame_since_ > kFrameTimeout) {
    End(DisconnectError(Disconnect::kSilent,
                        connection_->remote() + ": a frame does not come to its end"));
    return;
  }
  if (written_ == written_at_check_) Send(FrameType::kPing, 0, 0, "", Payload());
  written_at_check_ = written_;
  ArmTick();
}

// Of those who call, a server has its own word.
Status Session::CheckCalled() const {
  std::shared_ptr<const env::Certificate> proven = connection_->certificate();
  if (options_.server || options_.health == nullptr || proven == nullptr) return absl::OkStatus();
  Status trusted = options_.health->Trusts(*proven);
  return trusted.ok() ? trusted : AsUnavailable(WithRefusal(trusted, Refusal::kCertificate));
}

Status Session::CheckProtection() const {
  const std::shared_ptr<const env::Certificate>& proven = peer_->certificate;
  if (proven == nullptr) {
    if (env_.network().allows_plain()) return absl::OkStatus();
    return WithRefusal(absl::PermissionDeniedError("TLS is needed from now on"),
                       Refusal::kCertificate);
  }
  Status admitted = env_.network().Admits(*proven);
  if (!admitted.ok()) return WithRefusal(admitted, Refusal::kCertificate);
  // A node whose new CA the others do not trust must find that out, or it would go on leading logs
  // that no new client can reach.
  std::shared_ptr<const env::Certificate> own = env_.network().certificate();
  bool nodes = self_.node != NodeId() && peer_->node != NodeId();
  if (nodes && own != shown_ && shown_ != nullptr && own != nullptr && !own->keys.empty() &&
      !shown_->keys.empty() && own->keys.back() != shown_->keys.back()) {
    return absl::UnavailableError("this node now has a certificate from another CA");
  }
  // The network knows the grace of nodes; clients have none.
  bool ends = options_.server && proven->kind != env::PeerKind::kNode;
  if (!ends || env::Lasts(*proven, env::TrustRules(), env_.WallNow())) return absl::OkStatus();
  return WithRefusal(
      absl::PermissionDeniedError("the certificate of " + env::NameOf(*proven) + " ended at " +
                                  env::DateText(proven->ends) + "; 'vlog cert make' renews it"),
      Refusal::kCertificate);
}

bool Session::PeerIsSilent() {
  uint64_t received = connection_->received();
  bool heard = received != heard_bytes_;
  // What a read has seen was heard then, not now: a later time would delay every failover.
  if (received != dated_bytes_) Heard();
  heard_bytes_ = received;
  silent_checks_ = heard || !reading_ ? 0 : silent_checks_ + 1;
  return silent_checks_ >= options_.keep_alive.dead_after_checks;
}

bool Session::PeerIsStuck() {
  uint64_t taken = written_ - connection_->unsent();
  bool moves = taken != taken_at_check_ || connection_->unsent() == 0;
  taken_at_check_ = taken;
  stuck_checks_ = moves ? 0 : stuck_checks_ + 1;
  return stuck_checks_ >= options_.keep_alive.dead_after_checks;
}

}  // namespace vlog::rpc
