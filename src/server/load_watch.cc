#include "server/load_watch.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "admin/node_wire.h"
#include "base/bad_disk.h"
#include "rpc/standing.h"

namespace vlog::server {
namespace {

constexpr Duration kSlowAbove = std::chrono::milliseconds(500);
constexpr Duration kLogLoadEvery = std::chrono::seconds(5);

constexpr Duration kProbeEvery = std::chrono::seconds(1);
constexpr int kFailedProbes = 3;
// Several packets of the full size, which a path with a wrong MTU drops.
constexpr size_t kProbeBytes = size_t{8} << 10;
constexpr Backoff kUnusableFor{std::chrono::seconds(10), std::chrono::minutes(5)};

// With more than about two groups in the journal's queue, the disk is what appends wait for.
constexpr uint64_t kCongestedBytes = uint64_t{2} << 20;
constexpr uint64_t kLeastCatchUpRate = uint64_t{256} << 10;
constexpr std::chrono::seconds kMeasureWritesOver(5);

Duration AboveUsual(Duration delay) {
  return delay > RoundTrip::kUsualLoad ? std::min(delay, RoundTrip::kHighestLoad) : Duration(0);
}

std::string InSeconds(Duration time) {
  return absl::StrFormat("%.1f s", std::chrono::duration<double>(time).count());
}

}  // namespace

// A voter whose disk hangs answers no proposal, so it does not complete a majority.
std::vector<NodeId> UnheardToReport(rpc::Peers& peers, const std::vector<NodeId>& members) {
  const auto answers = [&](NodeId node) {
    return node == peers.identity().node || (peers.Hears(node) && !peers.StandingOf(node).hangs());
  };
  const bool isolated = !peers.HasMajority(answers);
  std::vector<NodeId> unheard;
  std::ranges::copy_if(members, std::back_inserter(unheard),
                       [&](NodeId node) { return isolated ? !answers(node) : !peers.Hears(node); });
  return unheard;
}

void LoadWatch::Look(Duration late, bool joined) {
  rpc::Detector& detector = peers_.health().detector();
  const std::vector<NodeId> members = peers_.Nodes();
  const Duration stalled = Stalled();
  MeasureWrites();
  rpc::NodeLoad own{AboveUsual(journal_.load().Delay(Now())),
                    AboveUsual(detector.LinkDelay(members, Now())),
                    stalled >= HungAfter() ? AboveUsual(stalled) : Duration(0)};
  for (NodeId witness : members) {
    if (detector.calm() || !peers_.Hears(witness)) continue;
    for (NodeId node : detector.Of(witness).complaints()) Complain(node);
  }
  for (auto& [node, suspect] : suspects_) {
    Examine(node, suspect);
    if (Now() < suspect.unusable_until) own.unusable.push_back(node);
  }
  own.full = !journal_.full().ok();
  own.starting = !joined;
  own.unheard = UnheardToReport(peers_, members);
  const bool idle = std::exchange(entries_, journal_.stats().entries) == journal_.stats().entries;
  if (!idle) writes_until_ = Now() + kMeasureWritesOver;
  own.writes = Now() < writes_until_ + stalled;
  // A slow disk may lose all its work, and would then seem healthy. One that has recovered from a
  // stall would seem slow, while every log waits out that delay and writes nothing.
  const bool recovered = own.disk > rpc::Detector::kTimesDelay * last_write_;
  if (idle && (recovered || detector.doubts_disk())) journal_.Probe();
  PaceCatchUp(own.links > Duration(0) ||
              (own.disk > Duration(0) && journal_.QueuedBytes() > kCongestedBytes));
  detector.Review(std::move(own), late, stalled, members, Now());
  LogChanges();
}

void LoadWatch::MeasureWrites() {
  const Histogram& writes = journal_.load().write_nanos();
  const uint64_t count = writes.count() - std::exchange(writes_, writes.count());
  const double nanos = writes.sum() - std::exchange(write_nanos_, writes.sum());
  if (count == 0) return;
  last_write_ = Duration(static_cast<int64_t>(nanos / static_cast<double>(count)));
}

// On a disk that is known to be slow, a write that starts a new file takes many times the last one.
Duration LoadWatch::HungAfter() const {
  constexpr int kOperations = 10;
  constexpr Duration kAtMost = std::chrono::seconds(30);
  return std::clamp<Duration>(kOperations * last_write_, kBadDisk, kAtMost);
}

Duration LoadWatch::Stalled() const {
  return std::max(journal_.load().Stalled(Now()), Now() - std::min(writing_since_, Now()));
}

void LoadWatch::Complain(NodeId node) {
  if (node != peers_.identity().node && peers_.AddressOf(node) && peers_.Hears(node))
    suspects_[node].wanted = true;
}

void LoadWatch::Examine(NodeId node, Suspect& suspect) {
  const Incarnation incarnation = peers_.health().Of(node).incarnation;
  if (suspect.incarnation != incarnation)
    suspect = Suspect{.incarnation = incarnation, .wanted = suspect.wanted};
  const RoundTrip trip = peers_.round_trip();
  // The load may have fallen since the probe began.
  const bool late = suspect.channel != nullptr && suspect.channel->peer() == nullptr &&
                    Now() > suspect.probe_at + trip.Handover(Duration(0));
  if (suspect.result != nullptr && (suspect.result->has_value() || late)) {
    // Any answer is a success, even a refusal. A silent node is left to the monitors.
    bool failed =
        (!suspect.result->has_value() || env::DisconnectOf(suspect.result->value_or(Status()))) &&
        peers_.Hears(node) && peers_.health().Of(node).last_heard > suspect.probe_at - kProbeEvery;
    // A congested link drops new connections too.
    const int needed = trip.stall() > Duration(0) ? 2 * kFailedProbes : kFailedProbes;
    suspect.result = nullptr;
    suspect.channel = nullptr;
    suspect.failures = failed ? std::min(suspect.failures + 1, 2 * kFailedProbes) : 0;
    suspect.wanted = failed;
    if (suspect.failures >= needed) {
      if (Now() > suspect.unusable_until + kUnusableFor.longest) suspect.hold = Duration(0);
      if (Now() >= suspect.unusable_until) suspect.hold = kUnusableFor.Following(suspect.hold);
      suspect.unusable_until = Now() + suspect.hold;
    }
  }
  if (suspect.wanted && suspect.channel == nullptr && Now() >= suspect.probe_at)
    Probe(node, suspect);
}

void LoadWatch::Probe(NodeId node, Suspect& suspect) {
  const Duration timeout = peers_.round_trip().Handover(kProbeEvery);
  rpc::ChannelOptions options;
  options.address = peers_.AddressOf(node).value_or(env::Address());
  options.expected_node = node;
  options.limits.connect_timeout = timeout;
  suspect.probe_at = Now() + kProbeEvery;
  suspect.channel = rpc::NewChannel(env_, peers_.identity(), std::move(options), nullptr);
  suspect.result = std::make_shared<std::optional<Status>>();
  rpc::Call call(kMembersMethod, "", rpc::Payload(Bytes(std::string(kProbeBytes, '\0'))),
                 Now() + timeout);
  call.expiry = rpc::Expiry::kWithoutProgress;
  suspect.channel->Start(
      std::move(call),
      [result = suspect.result](const StatusOr<rpc::Reply>& reply) { *result = reply.status(); });
}

// All readers that catch up get half of the bytes that writers do.
void LoadWatch::PaceCatchUp(bool congested) {
  if (Now() - measured_at_ >= kMeasureWritesOver) {
    const uint64_t bytes = journal_.stats().bytes;
    write_rate_ = (bytes - std::exchange(measured_bytes_, bytes)) / kMeasureWritesOver.count();
    measured_at_ = Now();
  }
  bool writes = write_rate_ > 0 || journal_.stats().bytes > measured_bytes_;
  catch_up_->SetRate(congested && writes ? std::max(write_rate_ / 2, kLeastCatchUpRate) : 0);
}

LoadStatus LoadWatch::status() const {
  const NodeId self = peers_.identity().node;
  LoadStatus status;
  status.stalled = Stalled();
  status.disk_delay = journal_.load().Delay(Now());
  status.link_delay = peers_.LinkDelay();
  status.queued_bytes = journal_.QueuedBytes();
  const rpc::Detector& detector = peers_.health().detector();
  for (NodeId node : peers_.Nodes()) {
    const rpc::Detector::Estimate& peer = detector.Of(node);
    if (peer.failed && (peer.heard == Instant() || detector.IsSilent(node, Now())))
      status.unheard.push_back(node);
  }
  const std::string impairment = peers_.ImpairmentOf(self);
  status.impaired = status.stalled >= HungAfter() || !impairment.empty();
  if (status.stalled >= HungAfter()) {
    status.problem =
        "its disk has finished no write for " + InSeconds(status.stalled) + "; check the disk";
  } else if (status.impaired) {
    status.problem = impairment + (peers_.IsUnusable(self) ? "; check its firewall and its network"
                                                           : "; check its CPU, disk and network");
  } else if (status.disk_delay > kSlowAbove) {
    status.problem =
        "its disk is slow or overloaded: a write takes " + InSeconds(status.disk_delay);
  } else if (status.link_delay > kSlowAbove) {
    status.problem = "its links to the other nodes are overloaded: data waits for " +
                     InSeconds(status.link_delay);
  } else if (detector.Of(self).lag() > kSlowAbove) {
    status.problem = "its CPU or its links to the other nodes are overloaded: messages are delayed";
  }
  return status;
}

void LoadWatch::LogChanges() {
  if (Now() < log_at_) return;
  log_at_ = Now() + kLogLoadEvery;
  const std::string problem = status().problem;
  if (std::exchange(logged_, !problem.empty()) == !problem.empty()) return;
  if (problem.empty()) return log_.Info("this node is no longer overloaded or impaired");
  log_.Warning("this node is overloaded or impaired", {{"reason", problem}});
}

}  // namespace vlog::server
