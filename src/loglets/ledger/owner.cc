#include "loglets/ledger/owner.h"

#include <algorithm>
#include <utility>

namespace vlog::loglets::ledger {
namespace {

constexpr Duration kOwnerHeartbeat = std::chrono::milliseconds(100);
constexpr Duration kOwnerIdle = std::chrono::minutes(1);

}  // namespace

std::shared_ptr<Owner> Owner::Start(env::Env& env, rpc::Peers& peers, LogletId id,
                                    sequencer::Params params) {
  auto owner = std::make_shared<Owner>(env.scheduler());
  owner->can_be_sealed_ = [&peers, replicas = params.replicas, quorum = params.write_quorum] {
    const auto down = std::ranges::count_if(replicas, [&peers](const Replica& replica) {
      return !peers.To(replica.node)->last_error().ok() || peers.SeemsSilent(replica.node);
    });
    // With a quorum of replicas down, a seal cannot finish. Appends go on only below a majority.
    return std::cmp_less(down, quorum) || 2 * size_t{quorum} > replicas.size();
  };
  sequencer::SequencerOptions options;
  options.flow.rarest_heartbeat = kOwnerHeartbeat;
  owner->life_ = std::make_shared<sequencer::SequencerLife>(
      env, peers, std::move(id), std::move(params), options, sequencer::SequencerTiming(), *owner);
  owner->life_->Start();
  owner->WatchIdleness();
  return owner;
}

void Owner::Append(std::vector<Batch> batches, rpc::CallDone done) {
  rpc::Responder respond(
      [&scheduler = scheduler_, done = std::move(done)](StatusOr<rpc::Message> answer) mutable {
        scheduler.Post([done = std::move(done), answer = std::move(answer)]() mutable {
          if (!answer.ok()) return done(answer.status());
          rpc::Reply reply;
          reply.header = std::move(answer->header);
          done(std::move(reply));
        });
      });
  if (scheduler_.stopping()) return respond(absl::CancelledError("the process is stopping"));
  if (life_ == nullptr)
    return respond(absl::AbortedError("this process no longer owns the ledger"));
  used_at_ = scheduler_.Now();
  life_->Append(std::move(batches), std::move(respond));
}

void Owner::End() {
  if (life_ != nullptr) std::exchange(life_, nullptr)->End();
}

void Owner::WatchIdleness() {
  scheduler_.StartTimer(scheduler_.Now() + kOwnerHeartbeat, [weak = weak_from_this()] {
    std::shared_ptr<Owner> self = weak.lock();
    if (self == nullptr || self->life_ == nullptr) return;
    Instant now = self->scheduler_.Now();
    if (self->scheduler_.stopping()) return self->End();
    if (!self->life_->idle()) self->used_at_ = now;
    if (now - self->used_at_ >= kOwnerIdle && self->can_be_sealed_()) return self->End();
    self->life_->Beat();
    self->WatchIdleness();
  });
}

}  // namespace vlog::loglets::ledger
