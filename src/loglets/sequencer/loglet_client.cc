#include "loglets/sequencer/loglet_client.h"
#include "env/inspector.h"

#include <utility>

namespace vlog::loglets::sequencer {

LogletClient::LogletClient(env::Env& env, rpc::Peers& peers, LogletId id, Params params,
                           ClientTiming timing)
    : env(env),
      peers(peers),
      id(std::move(id)),
      params(std::move(params)),
      encoded_params(EncodeParams(this->params)),
      timing_(timing),
      trims_(this->params),
      changed_(env.scheduler()) {
  timing_.seal.repair = timing.seal.repair.With(env::LimitsOf(env));
  for (const Replica& replica : this->params.replicas) answers_.Add(replica.node);
}

TailCheckOptions LogletClient::tail_check_timing() const {
  TailCheckOptions options = timing().tail_check;
  const RoundTrip slowest = peers.round_trip(params.replicas, params.replica_count());
  options.bound = std::max(options.bound, timing_.tail_check.Stretched(slowest).bound);
  return options;
}

void LogletClient::LearnTail(Offset committed) {
  if (committed <= known_tail_) return;
  known_tail_ = committed;
  if (subscriptions != nullptr) subscriptions->TailGrew(committed);
  changed_.NotifyAll();
}

void LogletClient::LearnSealed() {
  if (std::exchange(sealed_, true)) return;
  changed_.NotifyAll();
}

void LogletClient::Learn(size_t server, const ServerWord& word, Instant asked_at) {
  if (word.code == ServerCode::kWrongDisk) return;
  bool gone = word.code == ServerCode::kGone;
  if (!gone) {
    reported_tail_ = std::max(reported_tail_, word.known_tail);
    answers_.Note(server, asked_at);
    LearnTail(word.known_tail);
  }
  if (gone || word.sealed) LearnSealed();
  trims_.OnWord(server, word);
}

void LogletClient::Call(NodeId node, rpc::Call call, rpc::CallDone done) {
  async::Scheduler& scheduler = env.scheduler();
  if (scheduler.stopping()) {
    scheduler.Post([done = std::move(done)]() mutable {
      done(absl::CancelledError("the process is stopping"));
    });
    return;
  }
  // A channel that goes away says so at once, in the middle of what takes it down.
  auto answered = [&scheduler, done = std::move(done)](StatusOr<rpc::Reply> reply) mutable {
    if (!absl::IsCancelled(reply.status())) return done(std::move(reply));
    scheduler.Post(
        [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
  };
  bool appends = call.method == kAppendMethod || call.method == kAppendAtMethod;
  bool bulk = call.method == kReadMethod || !call.payload.pieces.empty();
  rpc::Lane lane = appends ? rpc::Lane::kWrite : bulk ? rpc::Lane::kBulk : rpc::Lane::kControl;
  call.shared = appends;
  peers.Start(node, lane, std::move(call), std::move(answered));
}

void LogletClient::Start(size_t server, rpc::Method method, rpc::Message message, Duration patience,
                         ServerDone done) {
  const Replica& replica = params.replicas[server];
  rpc::Call call(method, std::move(message.header), std::move(message.payload), Now() + patience);
  call.disk = replica.disk;
  auto answered = [self = shared_from_this(), server, asked_at = Now(),
                   done = std::move(done)](StatusOr<rpc::Reply> reply) mutable {
    if (rpc::RefusalOf(reply.status()) == rpc::Refusal::kOtherDisk) {
      ServerAnswer lost;
      lost.word.code = ServerCode::kWrongDisk;
      return done(std::move(lost));
    }
    if (!reply.ok()) return done(reply.status());
    StatusOr<ServerAnswer> answer = DecodeServerAnswer(reply->header, reply->payload);
    if (answer.ok()) self->Learn(server, answer->word, asked_at);
    done(std::move(answer));
  };
  Call(replica.node, std::move(call), std::move(answered));
}

void LogletClient::AskRead(size_t server, ReadRequest request, ReadDone done, Duration patience) {
  request.disk = params.replicas[server].disk;
  StartRead(server, kReadMethod, Encode(id, request), std::max(patience, timing().answer),
            std::move(done));
}

void LogletClient::StartRead(size_t server, rpc::Method method, rpc::Message message,
                             Duration patience, ReadDone done) {
  const Replica& replica = params.replicas[server];
  rpc::Call call(method, std::move(message.header), std::move(message.payload), Now() + patience);
  call.disk = replica.disk;
  auto answered = [self = shared_from_this(), server, asked_at = Now(),
                   done = std::move(done)](StatusOr<rpc::Reply> reply) mutable {
    if (rpc::RefusalOf(reply.status()) == rpc::Refusal::kOtherDisk) {
      ReadReply lost;
      lost.code = ReadCode::kWrongDisk;
      return done(std::move(lost));
    }
    if (!reply.ok()) return done(reply.status());
    StatusOr<ReadReply> answer = DecodeReadReply(reply->header, reply->payload);
    bool speaks =
        answer.ok() && answer->code != ReadCode::kGone && answer->code != ReadCode::kWrongDisk;
    if (speaks) self->Learn(server, answer->word, asked_at);
    done(std::move(answer));
  };
  Call(replica.node, std::move(call), std::move(answered));
}

Task<StatusOr<ReadReply>> LogletClient::Read(size_t server, ReadRequest request,
                                             Duration patience) {
  using Completer = async::Completer<StatusOr<ReadReply>>;
  auto start = [self = shared_from_this(), server, request, patience](Completer completer) {
    self->AskRead(server, request, std::move(completer), patience);
  };
  return Completer::Await(env.scheduler(), std::move(start));
}

Task<StatusOr<ReadReply>> LogletClient::Patch(size_t server, RepairRequest request,
                                              Duration patience) {
  using Completer = async::Completer<StatusOr<ReadReply>>;
  request.disk = params.replicas[server].disk;
  auto start = [self = shared_from_this(), server, request = std::move(request),
                patience](Completer completer) {
    self->StartRead(server, kPatchMethod, Encode(self->id, request), patience,
                    std::move(completer));
  };
  return Completer::Await(env.scheduler(), std::move(start));
}

void LogletClient::AskSequencer(rpc::Method method, std::vector<Batch> batches,
                                std::string proposal, Duration patience, rpc::CallDone done) {
  if (own_sequencer) return own_sequencer(std::move(batches), std::move(done));
  SequencerRequest request{id, encoded_params, std::move(batches), std::move(proposal)};
  rpc::Message message = Encode(request);
  rpc::Call call(method, std::move(message.header), std::move(message.payload), Now() + patience);
  call.incarnation = params.sequencer.incarnation;
  call.disk = params.sequencer.disk;
  Call(params.sequencer.node, std::move(call), std::move(done));
}

}  // namespace vlog::loglets::sequencer
