// The streams of one connection of a server, and the limits on what they push.
#include <algorithm>

#include "rpc/handshake.h"
#include "rpc/server_link.h"

namespace vlog::rpc {
namespace {

// A connection gets no further push while so much waits in it.
constexpr size_t kMostUnsentPushes = size_t{2} << 20;
// A smaller read of the disk is no sign of catching up. A larger one pays for at most the second.
constexpr size_t kLeastPacedPush = size_t{16} << 10;
constexpr size_t kMostPacedPush = size_t{1} << 20;

}  // namespace

Task<Status> ServerLink::TakeStreamFrame(FrameHeader header) {
  // Refusals must not pile up for a client that does not read.
  if (session_->unsent() > limits_.max_unsent_bytes) {
    Status room = co_await AwaitRoom(0, false);
    VLOG_CO_RETURN_IF_ERROR(room);
  }
  StatusOr<Frame> frame = co_await session_->TakeFrame(header);
  VLOG_CO_RETURN_IF_ERROR(frame);
  auto open = streams_.find(header.request_id);
  if (header.type == FrameType::kStream && open != streams_.end())
    std::shared_ptr(open->second.stream)->Take(frame->header, Bytes());
  if (header.type == FrameType::kRequest && open == streams_.end()) OpenStream(*frame);
  co_return absl::OkStatus();
}

void ServerLink::OpenStream(const Frame& frame) {
  const uint64_t id = frame.fixed.request_id;
  Request request{.peer = session_->peer(), .method = frame.fixed.method, .header = frame.header};
  request.stream = streams_[id].stream = std::make_shared<Stream>();
  ++budget_->stats.requests;
  // One connection takes no more than it leaves to the others.
  if (++budget_->stats.streams + streams_.size() > budget_->max_bytes / 4 / kRequestCost) {
    return EndStream(id, absl::ResourceExhaustedError(
                             "the node has too many subscriptions; raise limits.in_flight"));
  }
  request.stream->Attach(weak_from_this(), id);
  Dispatch(std::move(request),
           Responder([weak = weak_from_this(), id](const StatusOr<Message>& reply) {
             if (const auto self = weak.lock()) self->EndStream(id, reply);
           }));
}

bool ServerLink::MayCarry(uint64_t id, size_t bytes) {
  constexpr Duration kRecountEvery = std::chrono::milliseconds(5);
  auto open = streams_.find(id);
  if (open == streams_.end() || open->second.held) return false;
  CountUnsent();
  if (unsent_ == 0 && bytes <= kCopyBelow) return true;
  if (unsent_ >= kMostUnsentPushes) return false;
  auto fits = [this] {
    return budget_->unsent < budget_->max_bytes / 4 &&
           (name_ == nullptr ||
            (name_->bytes < limits_.max_name_bytes / 2 &&
             (name_->read.rate() == 0 || name_->delayed_reads <= limits_.max_name_bytes / 16)));
  };
  if (const Instant now = env_.scheduler().Now();
      !fits() && now - budget_->counted_at >= kRecountEvery) {
    budget_->counted_at = now;
    budget_->Recount();
  }
  return fits();
}

void ServerLink::Carry(uint64_t id, const Message& message, bool catches_up) {
  const size_t size = message.payload.size();
  Pacer* pacer = budget_->catch_up.get();
  const bool yields = catches_up && size >= kLeastPacedPush && pacer != nullptr && pacer->limits();
  if (!yields && (size == 0 || reads_ == nullptr || !reads_->limits())) return Push(id, message);
  streams_.at(id).held = message;
  held_bytes_ += size;
  CountUnsent();
  if (!yields) return ReleasePush(id, /*paid=*/false);
  pacer->Add(
      std::min(size, kMostPacedPush),
      [weak = weak_from_this(), id] {
        if (const auto self = weak.lock()) self->ReleasePush(id, /*paid=*/false);
      },
      streams_.at(id).stream);
}

void ServerLink::ReleasePush(uint64_t id, bool paid) {
  auto open = streams_.find(id);
  if (open == streams_.end() || !open->second.held) return;
  const Message message = open->second.held.value_or(Message());
  if (!paid && reads_ != nullptr && reads_->limits())
    return reads_->Add(
        message.payload.size(), [this, id] { ReleasePush(id, /*paid=*/true); },
        open->second.stream);
  held_bytes_ -= message.payload.size();
  open->second.held.reset();
  Push(id, message);
}

void ServerLink::Push(uint64_t id, const Message& message) {
  ++budget_->stats.pushes;
  budget_->stats.pushed_bytes += message.payload.size();
  session_->Send(FrameType::kStream, 0, id, message.header, message.payload);
  CountUnsent();
}

void ServerLink::EndStream(uint64_t id, const StatusOr<Message>& reply) {
  auto ended = streams_.extract(id);
  if (ended.empty()) return;
  held_bytes_ -= ended.mapped().held.value_or(Message()).payload.size();
  --budget_->stats.streams;
  ++(reply.ok() ? budget_->stats.replies : budget_->stats.errors);
  session_->Send(reply.ok() ? FrameType::kReply : FrameType::kError, 0, id,
                 reply.ok() ? reply->header : EncodeError(reply.status()), Payload());
  CountUnsent();
}

void ServerLink::CloseStreams() {
  while (!streams_.empty()) {
    const std::shared_ptr<Stream> stream = streams_.begin()->second.stream;
    EndStream(streams_.begin()->first, absl::UnavailableError("the connection is closing"));
    stream->Take("", Bytes());
  }
}

}  // namespace vlog::rpc
