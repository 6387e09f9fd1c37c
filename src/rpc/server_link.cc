#include "rpc/server_link.h"

#include <utility>

#include "env/trust.h"
#include "rpc/methods.h"

namespace vlog::rpc {
namespace {

// How often a connection that waits for room looks at what others have sent meanwhile.
constexpr Duration kRoomCheck = std::chrono::milliseconds(100);

// Reads in progress: of one connection, and by the bytes of the budget that each stands for. A
// connection may always have one.
constexpr size_t kMostOpenReads = 16;
constexpr size_t kBytesPerRead = 4 << 20;
// A reader that gets this much at once is catching up. It pays for no more than the second.
constexpr size_t kCatchUpBytes = 256 << 10;
constexpr size_t kMostPacedBytes = 1 << 20;

}  // namespace

ServerLink::ServerLink(env::Env& env, std::shared_ptr<Session> session,
                       std::weak_ptr<env::Connection> connection, Dispatcher& dispatcher,
                       std::shared_ptr<ServerBudget> budget)
    : env_(env),
      session_(std::move(session)),
      connection_(std::move(connection)),
      budget_(std::move(budget)),
      limits_(budget_->options.limits),
      number_(budget_->next_link++),
      dispatcher_(dispatcher),
      intake_(std::make_shared<Intake>(dispatcher)) {
  budget_->links[number_] = this;
}

ServerLink::~ServerLink() {
  budget_->links.erase(number_);
  std::erase_if(budget_->reads, [this](const auto& each) { return each.second.link == number_; });
  GiveBack(request_bytes_ + unsent_);
  budget_->unsent -= unsent_;
  budget_->stats.streams -= streams_.size();
  budget_->clients -= admitted_ && client_;
  if (name_ != nullptr) --name_->connections;
  if (name_ != nullptr) name_->delayed_reads -= delayed_reads_;
  budget_->requests -= requests_;
  budget_->large[client_] -= large_;
  budget_->changed.NotifyAll();
}

// Before the hello of this server goes out. Until then nothing was charged.
Status ServerLink::Admit(const Identity& peer) {
  CountUnsent();
  GiveBack(unsent_);
  client_ = peer.node == NodeId();
  secondary_ = peer.secondary;
  Status admitted = AdmitOwner();
  Use(unsent_);
  if (!admitted.ok() && !secondary_) TellTurnedAway(admitted);
  VLOG_RETURN_IF_ERROR(admitted);
  if (client_ && budget_->clients >= budget_->max_clients &&
      (secondary_ || !budget_->EndSecondary(nullptr))) {
    return WithRefusal(absl::ResourceExhaustedError(absl::StrCat(
                           "the server has reached its limit of ", budget_->max_clients,
                           " client connections; raise limits.connections or close some")),
                       Refusal::kTooMany);
  }
  budget_->clients += client_;
  admitted_ = true;
  return absl::OkStatus();
}

// Whoever has proven who he is.
Status ServerLink::AdmitOwner() {
  std::shared_ptr<env::Connection> connection = connection_.lock();
  if (connection != nullptr) owner_ = connection->certificate();
  if (owner_ == nullptr) return absl::OkStatus();
  const ServerOptions& options = budget_->options;
  if (options.admit) {
    Status admitted = options.admit(*owner_);
    if (!admitted.ok()) return WithRefusal(admitted, Refusal::kCertificate);
  }
  if (owner_->kind == env::PeerKind::kClient) {
    std::string name = env::NameOf(*owner_);
    std::shared_ptr<NameUse> use = budget_->UseOf(name, env_.scheduler().Now());
    if (use->connections >= limits_.max_name_connections &&
        (secondary_ || !budget_->EndSecondary(use.get()))) {
      return WithRefusal(
          absl::ResourceExhaustedError(absl::StrCat(
              name, " has reached its limit of ", limits_.max_name_connections,
              " connections to this node; raise limits.client_connections or close some")),
          Refusal::kTooMany);
    }
    ++use->connections;
    name_ = std::move(use);
    if (options.rates) name_->SetRates(options.rates(*owner_));
    StartPacing();
  }
  if (options.connected) options.connected(*owner_, connection->remote());
  return absl::OkStatus();
}

void ServerLink::Recheck() {
  session_->RecheckCluster();
  const ServerOptions& options = budget_->options;
  if (owner_ == nullptr || ended()) return;
  if (name_ != nullptr && options.rates) name_->SetRates(options.rates(*owner_));
  Status admitted = options.admit ? options.admit(*owner_) : absl::OkStatus();
  if (admitted.ok()) return;
  TellTurnedAway(admitted);
  End(WithRefusal(admitted, Refusal::kCertificate));
}

void ServerLink::TellTurnedAway(const Status& why) const {
  std::shared_ptr<env::Connection> connection = connection_.lock();
  if (connection == nullptr || !budget_->options.turned_away) return;
  Peer who;
  who.certificate = owner_;
  who.address = connection->remote();
  budget_->options.turned_away(who, why);
}

Task<void> ServerLink::Serve() {
  std::shared_ptr<ServerLink> self = shared_from_this();
  Instant deadline = env_.scheduler().Now() + limits_.handshake_timeout + session_->grace();
  Admission admit = [this](const Identity& peer) { return Admit(peer); };
  Status status = co_await session_->Handshake(deadline, std::move(admit));
  Refusal refusal = RefusalOf(status);
  budget_->stats.refused_connections += refusal == Refusal::kTooMany;
  budget_->stats.refused_handshakes += refusal != Refusal::kNone && refusal != Refusal::kTooMany;
  if (status.ok()) status = co_await TakeRequests();
  CloseStreams();
  if (absl::IsDataLoss(status)) ++budget_->stats.malformed;
  if (env::DisconnectOf(session_->status()) == env::Disconnect::kSilent) ++budget_->stats.silent;
}

// One coroutine takes all requests, and suspends only for one that has to wait.
Task<Status> ServerLink::TakeRequests() {
  while (!stop_reading_) {
    StatusOr<FrameHeader> header = session_->NextRow();
    if (!session_->has_row()) header = co_await session_->NextHeader();
    VLOG_CO_RETURN_IF_ERROR(header);
    const size_t bytes = header->frame_bytes() + kRequestCost;
    if (header->type == FrameType::kStream ||
        (dispatcher_.IsStream(header->method) && bytes <= kSmallRequest)) {
      const Status taken = co_await TakeStreamFrame(*header);
      VLOG_CO_RETURN_IF_ERROR(taken);
      continue;
    }
    const bool paced = IsPaced(header->method);
    StatusOr<std::shared_ptr<void>> turn = std::shared_ptr<void>();
    if (paced && (appends_->limits() || reads_->limits())) turn = co_await AwaitTurn(*header);
    VLOG_CO_RETURN_IF_ERROR(turn);
    const uint64_t read = dispatcher_.IsRead(header->method) ? budget_->next_read++ : 0;
    if (read != 0) budget_->reads[read] = {number_, env_.scheduler().Now()};
    const bool at_once = session_->arrived() && HasRoom(bytes, read != 0);
    Status room;
    if (!at_once) room = co_await AwaitRoom(bytes, read != 0);
    VLOG_CO_RETURN_IF_ERROR(room);
    // From here on the memory for it may be in use, whether or not it has arrived.
    Charge(bytes);
    const Taken asked{header->request_id, bytes, paced, header->row > 0, header->payload_bytes > 0};
    Responder responder = ResponderFor(asked);
    if (read != 0) responder = AsRead(read, std::move(responder));
    arriving_ = bytes;
    StatusOr<Frame> frame = at_once ? session_->TakeArrived(*header) : Frame();
    if (!at_once) frame = co_await session_->TakeFrame(*header);
    arriving_ = 0;
    VLOG_CO_RETURN_IF_ERROR(frame);
    StartRequest(*frame, paced, *std::move(turn), std::move(responder));
  }
  co_return absl::OkStatus();
}

Responder ServerLink::ResponderFor(Taken asked) {
  if (taken_.empty()) anchor_->link = weak_from_this();
  if (free_slots_.empty()) {
    free_slots_.push_back(taken_.size());
    taken_.emplace_back();
  }
  const size_t slot = free_slots_.back();
  free_slots_.pop_back();
  taken_[slot] = asked;
  return Responder([anchor = anchor_, slot](StatusOr<Message> reply) {
    const std::shared_ptr<ServerLink> self = anchor->link.lock();
    if (self == nullptr) return;
    self->free_slots_.push_back(slot);
    self->Answer(self->taken_[slot], std::move(reply));
  });
}

void ServerLink::StartRequest(Frame& frame, bool paced, std::shared_ptr<void> turn,
                              Responder responder) {
  if (stop_reading_) {
    return responder(
        absl::UnavailableError("the server is shutting down; the request was not started"));
  }
  budget_->stats.requests += frame.fixed.row == 1 ? 1 : 0;
  if (session_->HasExpired(frame.fixed.request_id)) {
    ++budget_->stats.expired;
    return responder(absl::UnavailableError("the request has expired and was not started"));
  }
  budget_->stats.requests += frame.fixed.row == 0 ? 1 : 0;
  Request request;
  request.peer = session_->peer();
  request.method = frame.fixed.method;
  request.payload_crc = frame.payload_crc();
  request.header = std::move(frame.header);
  request.payload = std::move(frame.payload);
  if (paced && !request.payload.empty() && appends_->limits()) {
    Pace(std::move(turn), std::move(request), std::move(responder));
  } else {
    intake_->Take(std::move(request), std::move(responder));
  }
}

Responder ServerLink::AsRead(uint64_t read, Responder responder) {
  ++open_reads_;
  return Responder([weak = weak_from_this(), read,
                    responder = std::move(responder)](StatusOr<Message> reply) mutable {
    std::shared_ptr<ServerLink> self = weak.lock();
    if (self == nullptr) return;
    const size_t size = reply.ok() ? reply->payload.size() : 0;
    Pacer* pacer = self->budget_->catch_up.get();
    // The link keeps the reply, so that it is freed with the connection.
    self->ready_reads_.emplace(read, std::pair(std::move(responder), std::move(reply)));
    if (size < kCatchUpBytes || pacer == nullptr || !pacer->limits()) return self->EndRead(read);
    pacer->Add(std::min(size, kMostPacedBytes), [weak, read] {
      if (std::shared_ptr<ServerLink> alive = weak.lock()) alive->EndRead(read);
    });
  });
}

void ServerLink::EndRead(uint64_t read) {
  --open_reads_;
  Duration took = env_.scheduler().Now() - budget_->reads.extract(read).mapped().since;
  if (took > RoundTrip::kUsualLoad) budget_->TellReaders(read);
  auto ready = ready_reads_.extract(read);
  ready.mapped().first(std::move(ready.mapped().second));
}

void ServerLink::Dispatch(Request request, Responder responder) {
  if (stop_reading_ || ended()) {
    return responder(
        absl::UnavailableError("the connection is closing; the request was not started"));
  }
  intake_->Take(std::move(request), std::move(responder));
}

Task<Status> ServerLink::AwaitRoom(size_t bytes, bool read) {
  if (HasRoom(bytes, read)) co_return absl::OkStatus();
  ++budget_->stats.paused_reads;
  session_->set_reading(false);
  Status status;
  while (status.ok() && !stop_reading_ && !HasRoom(bytes, read)) {
    Status waited = co_await budget_->changed.Wait(env_.scheduler().Now() + kRoomCheck);
    status = absl::IsCancelled(waited) ? waited : session_->status();
    if (absl::IsDeadlineExceeded(waited) && IsCrowded(bytes)) budget_->EndSlowest(client_);
  }
  session_->set_reading(true);
  if (status.ok() && !HasRoom(bytes, read))
    co_return absl::CancelledError("the server is shutting down");
  co_return status;
}

bool ServerLink::HasRoom(size_t bytes, bool read) {
  if (read && open_reads_ > 0 &&
      (open_reads_ >= kMostOpenReads || budget_->reads.size() > budget_->max_bytes / kBytesPerRead))
    return false;
  CountUnsent();
  bool sent = unsent_ <= limits_.max_unsent_bytes;
  if (requests_ == 0 && bytes <= kSmallRequest) return sent;
  if (IsCrowded(bytes) &&
      env_.scheduler().Now() - budget_->counted_at >= std::chrono::milliseconds(1)) {
    budget_->counted_at = env_.scheduler().Now();
    budget_->Recount();
  }
  // One large request is always taken: what is larger than a limit must not wait for ever, and
  // there are nearly always small ones that wait for news.
  bool only_large = bytes > kSmallRequest && budget_->large[client_] == 0;
  if (only_large && requests_ < limits_.max_requests && budget_->FreeFor(client_) > 0) return sent;
  size_t most = std::min(limits_.max_request_bytes, budget_->FreeFor(client_) / 4);
  bool mine =
      requests_ == 0 || (requests_ < limits_.max_requests && request_bytes_ + bytes <= most);
  bool named =
      name_ == nullptr || name_->bytes == 0 || name_->bytes + bytes <= limits_.max_name_bytes;
  return mine && named && sent && !IsCrowded(bytes);
}

// Others have taken so much that there is no room for a request of this size.
bool ServerLink::IsCrowded(size_t bytes) const {
  size_t taken = client_ ? budget_->client_bytes : budget_->bytes - budget_->client_bytes;
  return taken > 0 && bytes > budget_->FreeFor(client_) / 2;
}

void ServerLink::Charge(size_t bytes) {
  ++requests_;
  request_bytes_ += bytes;
  ++budget_->requests;
  large_ += bytes > kSmallRequest;
  budget_->large[client_] += bytes > kSmallRequest;
  Use(bytes);
}

void ServerLink::Use(size_t bytes) {
  budget_->bytes += bytes;
  if (client_) budget_->client_bytes += bytes;
  if (name_ != nullptr) name_->bytes += bytes;
}

void ServerLink::GiveBack(size_t bytes) {
  budget_->bytes -= bytes;
  if (client_) budget_->client_bytes -= bytes;
  if (name_ != nullptr) name_->bytes -= bytes;
}

Status ServerLink::CheckReply(const Message& reply) const {
  bool fits = reply.header.size() <= limits_.max_header_bytes &&
              reply.payload.size() <= limits_.max_payload_bytes;
  if (fits) return absl::OkStatus();
  return absl::UnknownError(
      absl::StrCat("the reply of ", reply.header.size(), " + ", reply.payload.size(),
                   " bytes exceeds the frame size limits; raise limits.frame"));
}

void ServerLink::Answer(Taken asked, StatusOr<Message> reply) {
  const size_t bytes = asked.bytes;
  size_t size = std::exchange(asked.paced, false) && reply.ok() ? reply->payload.size() : 0;
  if (size > 0 && reads_->limits() && !stop_reading_ && !ended()) {
    reads_->Add(size, [this, asked, reply = std::move(reply)]() mutable {
      Answer(asked, std::move(reply));
    });
    return CountUnsent();
  }
  --requests_;
  request_bytes_ -= bytes;
  --budget_->requests;
  large_ -= bytes > kSmallRequest;
  budget_->large[client_] -= bytes > kSmallRequest;
  GiveBack(bytes);
  Status status = reply.status();
  if (status.ok()) status = CheckReply(*reply);
  ++(status.ok() ? budget_->stats.replies : budget_->stats.errors);
  const FrameType type = status.ok() ? FrameType::kReply : FrameType::kError;
  if (!status.ok()) reply = Message(EncodeError(status));
  // A reply waits for no other row of its request, only for the end of this turn.
  if (asked.row) {
    session_->Share(asked.has_payload, type, 0, asked.id, reply->header, reply->payload);
  } else {
    session_->Send(type, 0, asked.id, reply->header, reply->payload);
  }
  CountUnsent();
  budget_->changed.NotifyAll();
}

void ServerLink::CountUnsent() {
  size_t unsent =
      session_->unsent() + std::max(held_bytes_, reads_ == nullptr ? 0 : reads_->waiting_bytes());
  if (reads_ != nullptr)
    name_->delayed_reads +=
        reads_->waiting_bytes() - std::exchange(delayed_reads_, reads_->waiting_bytes());
  budget_->unsent += unsent - unsent_;
  GiveBack(unsent_);
  Use(unsent);
  unsent_ = unsent;
}

Task<void> ServerLink::Drain() {
  std::shared_ptr<ServerLink> self = shared_from_this();
  StopReading();
  Status status = session_->status();
  while (status.ok() && requests_ > 0) {
    Status waited = co_await budget_->changed.Wait();
    status = absl::IsCancelled(waited) ? waited : session_->status();
  }
  session_->End(absl::UnavailableError("the server is shutting down"));
}

void ServerLink::StopReading() {
  stop_reading_ = true;
  if (name_ != nullptr) {
    appends_->Flush();
    states_->Flush();
    reads_->Flush();
  }
  budget_->changed.NotifyAll();
}

void ServerLink::End(const Status& why) {
  session_->End(why);
  budget_->changed.NotifyAll();
}

}  // namespace vlog::rpc
