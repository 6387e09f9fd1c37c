#include "server/connection_health.h"

#include <algorithm>
#include <memory>

#include "async/timer.h"
#include "rpc/standing.h"
#include "server/health_wire.h"

namespace vlog::server {
namespace {

using virtuallog::Liveness;

constexpr Duration kShortestLook = std::chrono::milliseconds(5);
// The wait for further witnesses, once enough have answered.
constexpr Duration kLateWitness = std::chrono::milliseconds(25);
// A witness that is well answers in much less; a fail-over waits for this at most.
constexpr Duration kTestimony = std::chrono::milliseconds(100);

// What the witnesses have said so far.
struct Hearing {
  explicit Hearing(async::Scheduler& scheduler) : heard(scheduler) {}
  async::Event heard;
  std::vector<virtuallog::Testimony> testimonies;
  size_t waiting = 0;
};

}  // namespace

Liveness Judge(const rpc::NodeHealth& health, const loglets::NodeLife& wanted, Instant now,
               Duration bound) {
  bool later = wanted.incarnation != Incarnation() && health.incarnation > wanted.incarnation;
  if (later) return Liveness::kDead;
  // Anything that was heard since then, over another connection, speaks against a failure.
  bool failed = health.failure.has_value() && health.failed_at >= health.last_heard;
  if (failed && *health.failure == env::Disconnect::kRefused) return Liveness::kRefused;
  if (failed) return Liveness::kSuspected;
  bool silent = now - health.last_heard > bound;
  // Disks have no order: only a node that is heard now proves which one it has.
  bool known = health.incarnation != Incarnation();
  bool other_disk = known && wanted.disk != DiskId() && health.disk != wanted.disk;
  if (other_disk && !silent) return Liveness::kDead;
  return silent ? Liveness::kSuspected : Liveness::kAlive;
}

ConnectionHealth::ConnectionHealth(env::Env& env, rpc::Peers& peers, SuspicionBounds bounds)
    : env_(env), peers_(peers), began_(env.scheduler().Now()), changed_(env.scheduler()) {
  peers_.health().detector().SetBounds(bounds);
  peers_.health().OnChange([this] {
    for (auto& [node, noted] : noted_) Note(node);
  });
}

ConnectionHealth::~ConnectionHealth() {
  peers_.health().OnChange(nullptr);
  env_.scheduler().CancelTimer(look_);
}

Liveness ConnectionHealth::Of(const loglets::NodeLife& life) {
  const rpc::Identity& self = peers_.identity();
  if (life.node == self.node) {
    bool same = (life.incarnation == Incarnation() || life.incarnation == self.incarnation) &&
                (life.disk == DiskId() || life.disk == self.disk);
    return same ? Liveness::kAlive : Liveness::kDead;
  }
  peers_.KeepConnected(life.node);
  Note(life.node);
  return JudgeNow(life);
}

Liveness ConnectionHealth::JudgeNow(const loglets::NodeLife& life) const {
  const Instant now = env_.scheduler().Now();
  rpc::NodeHealth health = peers_.health().Of(life.node);
  health.last_heard = std::max(health.last_heard, began_);
  return Judge(health, life, now, peers_.health().detector().SilenceBound(life.node, now));
}

void ConnectionHealth::Note(NodeId node) {
  // Parameters may name any number; who is nowhere changes nothing.
  bool nowhere = !noted_.contains(node) && !peers_.AddressOf(node);
  if (nowhere && noted_.size() >= rpc::kMostStrangers) return;
  const rpc::NodeHealth health = peers_.health().Of(node);
  const Noted now(JudgeNow({node, Incarnation(), DiskId()}), health.incarnation, health.disk);
  if (std::exchange(noted_.emplace(node, now).first->second, now) == now) return;
  changed_.NotifyAll();
  if (!peers_.Hears(node) &&
      health.failure.value_or(env::Disconnect::kSilent) == env::Disconnect::kSilent)
    peers_.health().TellSilent(node);
}

Task<Status> ConnectionHealth::AwaitChange(Instant deadline) {
  ++waiting_;
  LookSoon();
  Status waited = co_await changed_.Wait(deadline);
  --waiting_;
  co_return waited;
}

void ConnectionHealth::LookSoon() {
  const Instant now = env_.scheduler().Now();
  Instant next = async::TickAfter(now, peers_.identity().node);
  for (const auto& [node, noted] : noted_) {
    if (std::get<Liveness>(noted) != Liveness::kAlive) continue;
    const Instant heard = std::max(peers_.health().Of(node).last_heard, began_);
    const Instant silent = heard + peers_.health().detector().SilenceBound(node, now) + Duration(1);
    next = std::min(next, std::max(silent, now + kShortestLook));
  }
  if (next >= look_at_) return;
  look_at_ = next;
  env_.scheduler().CancelTimer(look_);
  look_ = env_.scheduler().StartTimer(next, [this] { Look(); });
}

void ConnectionHealth::Look() {
  look_at_ = Instant::Max();
  for (auto& [node, noted] : noted_) {
    Note(node);
    if (ImpairmentOf(node).empty()) {
      impaired_.erase(node);
    } else if (impaired_.insert(node).second) {
      changed_.NotifyAll();
    }
  }
  if (waiting_ > 0) LookSoon();
}

Task<std::vector<virtuallog::Testimony>> ConnectionHealth::Ask(std::vector<NodeId> witnesses,
                                                               std::vector<loglets::NodeLife> lives,
                                                               size_t enough) {
  auto hearing = std::make_shared<Hearing>(env_.scheduler());
  Instant deadline = env_.scheduler().Now() + peers_.round_trip().Silence(kTestimony);
  for (NodeId witness : witnesses) {
    ++hearing->waiting;
    auto heard = [hearing, witness](StatusOr<rpc::Reply> reply) {
      --hearing->waiting;
      hearing->heard.NotifyAll();
      if (!reply.ok()) return;
      StatusOr<virtuallog::Testimony> testimony = DecodeTestimonyReply(witness, reply->header);
      if (testimony.ok()) hearing->testimonies.push_back(*std::move(testimony));
    };
    rpc::Call call(kTestimonyMethod, EncodeTestimonyCall(lives).header, rpc::Payload(), deadline);
    peers_.Share(witness, std::move(call), std::move(heard));
  }
  while (hearing->waiting > 0) {
    if (hearing->testimonies.size() >= enough)
      deadline = std::min(deadline, env_.scheduler().Now() + kLateWitness);
    Status waited = co_await hearing->heard.Wait(deadline);
    if (!waited.ok()) break;
  }
  co_return hearing->testimonies;
}

StatusOr<rpc::Message> ConnectionHealth::Testify(const rpc::Request& request) {
  StatusOr<std::vector<loglets::NodeLife>> lives = DecodeTestimonyCall(request.header);
  VLOG_RETURN_IF_ERROR(lives);
  virtuallog::Testimony testimony;
  for (const loglets::NodeLife& life : *lives) {
    // Of strangers it knows nothing, and looks for none because somebody asks.
    bool known = life.node == peers_.identity().node || peers_.AddressOf(life.node).has_value();
    if (!known) continue;
    if (Of(life) != Liveness::kAlive) {
      testimony.silent.push_back(life);
    } else if (IsAway(life.node)) {
      testimony.unusable.push_back(life);
    }
  }
  return EncodeTestimonyReply(testimony);
}

bool ConnectionHealth::IsAway(NodeId node) {
  using enum rpc::Verdict;
  switch (peers_.StandingOf({node, DiskId()}, peers_.voters()).verdict) {
    case kHung:
    case kUnconnectable:
      return true;
    // A node without a majority of the voters can record no move, and no move reads from it.
    case kStarting:
    case kCutOff:
      return node != peers_.identity().node;
    // Of() judges silence and disks.
    case kOtherDisk:
    case kSilent:
    case kUnheard:
    case kStalled:
    case kFull:
    case kSlow:
    case kFit:
      break;
  }
  return false;
}

}  // namespace vlog::server
