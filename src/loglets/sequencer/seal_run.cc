#include "loglets/sequencer/seal_run.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::sequencer {

bool SealRun::MayHandOver(const LogletClient& client) {
  const Params& params = client.params;
  if (params.owned() || client.peers.SeemsSilent(params.sequencer.node)) return false;
  auto is_down = [&client](const Replica& replica) {
    return client.peers.SeemsSilent(replica.node) || client.peers.health().Of(replica.node).failure;
  };
  return params.write_quorum < params.replica_count() ||
         std::ranges::none_of(params.replicas, is_down);
}

Task<StatusOr<SealResult>> SealRun::Run(std::shared_ptr<SealRun> self) {
  const std::vector<Replica>& replicas = self->client_->params.replicas;
  for (size_t server = 0; server < replicas.size(); ++server) {
    if (!self->client_->peers.SeemsSilent(replicas[server].node)) continue;
    self->core_.OnUnreachable(server, self->client_->Now());
  }
  self->Pump();
  while (!self->core_.result()) {
    if (self->stopped_) co_return absl::CancelledError("the process is stopping");
    const Instant until = self->core_.next_tick();
    Status waited = co_await self->moved_.Wait(RoundTrip::NextLook(until, self->client_->Now()));
    if (waited.ok()) continue;
    if (!absl::IsDeadlineExceeded(waited)) co_return waited;
    self->core_.Shorten(self->client_->timing().seal, self->client_->Now());
    if (self->transfers_ > 0) self->core_.Prolong(self->client_->Now());
    for (size_t server = 0; server < replicas.size(); ++server) {
      if (self->IsAlive(server)) self->core_.OnAlive(server, self->client_->Now());
    }
    self->core_.Tick(self->client_->Now());
    self->Pump();
  }
  if (self->core_.result()->ok()) self->client_->LearnSealed();
  co_return *self->core_.result();
}

bool SealRun::IsAlive(size_t server) const {
  const NodeId node = client_->params.replicas[server].node;
  return client_->peers.Hears(node) && !client_->peers.IsUnusable(node);
}

void SealRun::Stop() {
  stopped_ = true;
  moved_.NotifyAll();
}

void SealRun::Moved() {
  Pump();
  moved_.NotifyAll();
}

void SealRun::Pump() {
  SealCore::Output output = core_.TakeOutput();
  if (output.hand_over) AskSequencer();
  for (SealCore::Seal& seal : output.seals) Send(std::move(seal));
  for (RepairCore::Read& read : output.reads) Send(std::move(read), output.attempt);
  for (RepairCore::Write& write : output.writes) Send(std::move(write), output.attempt);
}

void SealRun::AskSequencer() {
  auto answered = [self = shared_from_this()](StatusOr<rpc::Reply> reply) {
    StatusOr<HandOver> hand_over =
        absl::UnavailableError("the sequencer gave no answer to the seal request");
    if (reply.ok()) {
      StatusOr<SequencerAnswer> answer = DecodeSequencerAnswer(reply->header);
      if (answer.ok()) hand_over = HandOver{answer->offset, std::move(answer->proposal)};
    }
    self->core_.OnHandOver(hand_over, self->client_->Now());
    self->Moved();
  };
  client_->AskSequencer(kHandOverMethod, {}, core_.proposal(), client_->timing().append,
                        std::move(answered));
}

void SealRun::Send(SealCore::Seal seal) {
  if (!sealing_.emplace(seal.server, seal.attempt).second) return;
  auto answered = [self = shared_from_this(), server = seal.server,
                   attempt = seal.attempt](StatusOr<ServerAnswer> answer) {
    self->sealing_.erase({server, attempt});
    if (answer.ok() && answer->word.code != ServerCode::kWrongDisk) {
      self->core_.OnSealReply(server, attempt, answer->word, answer->held, self->client_->Now());
    } else if (answer.ok()) {
      self->core_.OnLost(server, self->client_->Now());
    } else if (env::DisconnectOf(answer.status()) != env::Disconnect::kSilent ||
               !self->IsAlive(server)) {
      self->core_.OnUnreachable(server, self->client_->Now());  // it is asked again
    }
    self->Moved();
  };
  client_->Ask(seal.server, kSealMethod, seal.request, client_->timing().append,
               std::move(answered));
}

void SealRun::Send(RepairCore::Read read, Attempt attempt) {
  auto answered = [self = shared_from_this(), id = read.id, attempt](StatusOr<ReadReply> answer) {
    --self->transfers_;
    if (!answer.ok()) return;  // silence is noticed
    self->core_.OnRead(attempt, id, *answer, self->client_->Now());
    self->Moved();
  };
  ++transfers_;
  client_->AskRead(read.server, read.request, std::move(answered));
}

void SealRun::Send(RepairCore::Write write, Attempt attempt) {
  auto answered = [self = shared_from_this(), id = write.id,
                   attempt](StatusOr<ServerAnswer> answer) {
    --self->transfers_;
    if (!answer.ok()) return;  // silence is noticed
    self->core_.OnWritten(attempt, id, answer->word, self->client_->Now());
    self->Moved();
  };
  ++transfers_;
  client_->Ask(write.server, kRepairMethod, write.request, client_->timing().seal.repair.answer,
               std::move(answered));
}

}  // namespace vlog::loglets::sequencer
