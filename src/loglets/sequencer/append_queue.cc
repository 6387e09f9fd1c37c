#include "loglets/sequencer/append_queue.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::sequencer {
namespace {

using on_nodes::MayBeStored;

bool ProvenDead(const Status& status) {
  // A refused handshake (another version, another cluster) says nothing about the sequencer.
  rpc::Refusal refusal = rpc::RefusalOf(status);
  return (absl::IsAborted(status) && refusal == rpc::Refusal::kNone) ||
         refusal == rpc::Refusal::kOtherIncarnation || refusal == rpc::Refusal::kOtherDisk;
}

// The call ended without a word of the sequencer, or its process stops.
bool Lost(const Status& status) {
  bool cut_off = absl::IsUnknown(status) && env::DisconnectOf(status).has_value();
  return cut_off || absl::IsCancelled(status);
}

}  // namespace

AppendQueue::AppendQueue(std::shared_ptr<LogletClient> client)
    : client_(std::move(client)),
      outbox_(std::make_shared<on_nodes::AppendOutbox>(client_->env.scheduler())) {}

void AppendQueue::Append(Batch batch, AppendDone done) {
  uint64_t number = outbox_->next();
  Pending& pending = outbox_->Add(std::move(batch), std::move(done));
  if (!outbox_->ended().ok()) {
    pending.result = outbox_->ended();
    outbox_->DeliverSoon();
  } else if (!pausing_) {
    Send(number);
  }
}

void AppendQueue::Send(uint64_t number) {
  Pending& pending = outbox_->At(number);
  ++pending.open_attempts;
  auto answered = [self = shared_from_this(), number, epoch = epoch_](StatusOr<rpc::Reply> reply) {
    self->Answered(number, epoch, std::move(reply));
  };
  client_->AskSequencer(kAppendMethod, pending.batch, std::string(), client_->timing().append,
                        std::move(answered));
}

void AppendQueue::Answered(uint64_t number, uint64_t epoch, StatusOr<rpc::Reply> reply) {
  Pending* waiting = outbox_->Find(number);
  if (waiting == nullptr || waiting->result) return;
  Pending& pending = *waiting;
  if (!reply.ok()) return Refused(pending, epoch, reply.status());
  StatusOr<SequencerAnswer> answer = DecodeSequencerAnswer(reply->header);
  if (!answer.ok()) {
    pending.result = MayBeStored(answer.status());
    return outbox_->Deliver();
  }
  failures_ = 0;
  // It acknowledges in order: all below is committed as well.
  Offset end = answer->offset + pending.batch.header.count;
  client_->LearnTail(std::max(end, answer->committed));
  pending.result = answer->offset;
  outbox_->Deliver();
}

void AppendQueue::Refused(Pending& pending, uint64_t epoch, const Status& status) {
  bool open = absl::IsUnknown(status) || absl::IsCancelled(status);
  if (!open) --pending.open_attempts;
  bool stopping = absl::IsCancelled(status) && client_->env.scheduler().stopping();
  if (stopping) return EndAll(status);
  if (ProvenDead(status)) {
    return EndAll(absl::FailedPreconditionError("not stored; " + Message(status)));
  }
  if (absl::IsFailedPrecondition(status)) {
    pending.result = status;
    return outbox_->Deliver();
  }
  if (epoch != epoch_) return;  // it is being sent again
  if (absl::IsUnknown(status) && !Lost(status)) {
    pending.result = status;
    return outbox_->Deliver();
  }
  if (absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status)) {
    on_nodes::AppendOutbox::Refuse(pending, status);
    return outbox_->Deliver();
  }
  if (absl::IsDataLoss(status) && on_nodes::AppendOutbox::IsRotten(pending)) {
    on_nodes::AppendOutbox::Refuse(pending, on_nodes::Rotten());
    return outbox_->Deliver();
  }
  Break();
}

void AppendQueue::Break() {
  ++epoch_;
  pausing_ = true;
  const ClientTiming timing = client_->timing();
  Duration backoff = on_nodes::Backoff(timing.min_backoff, timing.max_backoff, ++failures_);
  Probe();
  auto resume = [self = shared_from_this()] { self->Resume(); };
  client_->env.scheduler().StartTimer(client_->Now() + backoff, std::move(resume));
}

void AppendQueue::Resume() {
  pausing_ = false;
  if (!outbox_->ended().ok()) return;
  for (uint64_t number = outbox_->first(); number < outbox_->next(); ++number) {
    if (!outbox_->At(number).result) Send(number);
  }
}

// The sequencer does not answer: is it because the loglet is sealed?
void AppendQueue::Probe() {
  for (size_t server = 0; server < client_->params.replica_count(); ++server) {
    TimedTailRequest request;
    request.tail.disk = client_->params.replicas[server].disk;
    auto answered = [weak = weak_from_this()](StatusOr<ServerAnswer> answer) {
      std::shared_ptr<AppendQueue> self = weak.lock();
      bool over = answer.ok() && (answer->word.sealed || answer->word.code == ServerCode::kGone);
      if (self == nullptr || !over || self->failures_ == 0) return;
      self->EndAll(absl::FailedPreconditionError("sealed; this batch was not stored"));
    };
    client_->Ask(server, kTailMethod, request, client_->timing().answer, std::move(answered));
  }
}

void AppendQueue::EndAll(const Status& why) {
  if (outbox_->EndAll(why)) ++epoch_;
}

}  // namespace vlog::loglets::sequencer
