// What a SequencerCore does differently when a protocol routes its batches.
#include <algorithm>
#include "loglets/sequencer/sequencer_core.h"

namespace vlog::loglets::sequencer {
namespace {

// Each hop waits for a whole parcel, so small ones keep all links of a route busy.
constexpr size_t kParcelBytes = 128 << 10;
constexpr Duration kRouteLag = std::chrono::seconds(1);

}  // namespace

Duration SequencerCore::ForAllHops(Duration local) const {
  const size_t hops = params_.routed() ? std::max<size_t>(flows_.size() - 1, 1) : 1;
  return local + static_cast<int64_t>(hops) * trip_.Nested(Duration(0));
}

void SequencerCore::PumpRoutes(Instant now) {
  for (ServerFlowCore& flow : flows_) flow.LetRoute(ForAllHops(kRouteLag));
  WatchStarvation(now);
  std::erase_if(routed_, [this](const Routed& each) { return each.end <= log_.committed(); });
  size_t bytes = 0;
  for (const Routed& each : routed_) bytes += each.bytes;
  for (;;) {
    const Offset begin = routed_.empty() ? log_.committed() : routed_.back().end;
    // The nearest member decides, because the others may be several hops away.
    const bool gathers =
        !routed_.empty() && flows_.size() > 1 &&
        std::all_of(flows_.begin() + 1, flows_.end(), [](const ServerFlowCore& flow) {
          return flow.state() != ServerFlowCore::State::kOpen || flow.Gathers();
        });
    const bool waits = !gathers && state_ != State::kStopped && begin < log_.next() &&
                       bytes < options_.flow.window_bytes;
    // Small parcels have the window of a flow, so that as many records share a message. Large ones
    // get twice that, for the further hops.
    const bool bulk = bytes >= kParcelBytes && routed_.size() < 2 * options_.flow.window;
    routes_at_ = waits ? route_window_.OpensAt(bulk ? 0 : routed_.size(), DistanceOf(trip_))
                       : Instant::Max();
    if (now < routes_at_) return;
    // The batches count as sent from here on, whatever the protocol does with them (race 45).
    std::vector<PlacedBatch> batches = log_.Send(begin, kParcelBytes);
    routed_.push_back({batches.back().end(), 0});
    for (const PlacedBatch& placed : batches) routed_.back().bytes += placed.batch.body.size();
    bytes += routed_.back().bytes;
    route_window_.Sent(now);
    for (ServerFlowCore& flow : flows_) flow.OnRouted(batches, routed_.back().bytes, now);
    output_.routed.push_back({DiskId(), params_.sequencer, log_.committed(), std::move(batches)});
  }
}

void SequencerCore::OnRoutedWord(size_t server, const ServerWord& word, Instant now) {
  flows_[server].OnRoutedWord(word, log_.next(), now);
  OnWord(server, word, now);
}

void SequencerCore::ExplainStall() {
  const Offset at = log_.committed();
  std::string stall =
      absl::StrCat("the protocol '", params_.protocol, "' did not commit offset ", at.value(),
                   ", which needs ", params_.write_quorum, " acknowledgements");
  std::vector<NodeId> lacking;
  std::vector<NodeId> unheard;
  for (size_t server = 0; server < flows_.size(); ++server) {
    const ServerFlowCore& flow = flows_[server];
    if (flow.acked() > at) continue;
    const NodeId node = params_.replicas[server].node;
    const bool open = flow.state() == ServerFlowCore::State::kOpen;
    absl::StrAppend(&stall, "; member ", server, " (node ", node.value(), ") ",
                    flow.stored() > at ? "has stored it, but its Ack has not reached member 0"
                    : flow.full()      ? "has a full disk"
                    : open             ? "has not received or not yet stored the Parcel"
                                       : "is unavailable");
    (flow.stored() > at ? unheard : lacking).push_back(node);
  }
  output_.stalls.push_back(std::move(stall));
  if (lacking.empty()) lacking = unheard;
  if (proven_ <= at || lacking.empty()) return;
  // The later members may only have waited for the first one.
  laggards_.push_back(lacking.front());
  if (params_.may_shrink()) return;
  // The successor keeps all members. It also moves those back that may have failed to forward, and
  // the leader too if this order has never worked.
  for (const Replica& earlier : params_.replicas) {
    if (earlier.node == lacking.front()) break;
    if (earlier.node != params_.sequencer.node || at == Offset()) laggards_.push_back(earlier.node);
  }
}

// A majority commits without a member that the protocol does not reach.
void SequencerCore::WatchStarvation(Instant now) {
  bool relay_lost = false;
  for (size_t server = 1; server < flows_.size() && state_ == State::kRunning; ++server) {
    const ServerFlowCore& flow = flows_[server];
    relay_lost = relay_lost || (flow.was_reached() && flow.state() == ServerFlowCore::State::kDown);
    if (!flow.starves()) continue;
    if (relay_lost) BeginDrain("a member gets no records since an earlier one has failed", now);
    if (flow.was_reached() || std::exchange(told_starvation_, true)) continue;
    output_.stalls.push_back(absl::StrCat("the protocol '", params_.protocol,
                                          "' has delivered no Parcel to member ", server, " (node ",
                                          params_.replicas[server].node.value(), "), which is up"));
  }
}

}  // namespace vlog::loglets::sequencer
