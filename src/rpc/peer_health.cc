#include "rpc/peer_health.h"

#include <algorithm>

namespace vlog::rpc {
namespace {

constexpr int kFade = 64;  // an unusual silence is forgotten after some times so many signs of life

}  // namespace

NodeHealth& PeerHealth::At(NodeId node) {
  auto known = nodes_.find(node);
  if (known != nodes_.end()) return known->second;
  if (nodes_.size() >= kMostStrangers) {
    auto victim = nodes_.end();
    for (auto it = nodes_.begin(); it != nodes_.end(); ++it) {
      if (disks_.Expects(it->first)) continue;
      bool older = victim == nodes_.end() || it->second.last_heard < victim->second.last_heard;
      if (older) victim = it;
    }
    if (victim != nodes_.end()) {
      detector_.Forget(victim->first);
      nodes_.erase(victim);
    }
  }
  return nodes_[node];
}

Status PeerHealth::Connected(const Identity& peer, Instant now) {
  if (peer.node == NodeId()) return absl::OkStatus();
  Status admitted = disks_.Admit(peer, now);
  VLOG_RETURN_IF_ERROR(admitted);
  NodeHealth& node = At(peer.node);
  node.incarnation = peer.incarnation;
  node.disk = peer.disk;
  SetZone(peer.node, peer.zone);
  detector_.Meet(peer.node, peer.disk, peer.incarnation);
  detector_.Heard(peer.node, now);
  node.failure.reset();
  // Silence while there was no connection says nothing about what is usual on one.
  node.last_heard = std::max(node.last_heard, now);
  Changed();
  return absl::OkStatus();
}

void PeerHealth::Heard(NodeId node, Instant now) {
  if (node == NodeId()) return;
  NodeHealth& health = At(node);
  if (now <= health.last_heard) return;
  Duration gap = now - health.last_heard;
  Duration faded = health.usual_gap - health.usual_gap / kFade;
  if (health.last_heard != Instant()) health.usual_gap = std::max(gap, faded);
  health.last_heard = now;
  detector_.Heard(node, now);
}

void PeerHealth::Failed(NodeId node, env::Disconnect why, Instant now) {
  if (node == NodeId()) return;
  NodeHealth& health = At(node);
  bool refuses = why == env::Disconnect::kRefused && health.failure != why;
  health.failure = why;
  health.failed_at = now;
  detector_.Failed(node);
  Changed();
  if (!refuses) return;
  for (auto& [number, refused] : refused_) refused(node);
}

uint64_t PeerHealth::OnRefused(std::function<void(NodeId)> refused) {
  refused_[next_listener_] = std::move(refused);
  return next_listener_++;
}

uint64_t PeerHealth::OnSuspected(std::function<void(NodeId)> suspected) {
  silent_[next_listener_] = suspected;
  return OnRefused(std::move(suspected));
}

void PeerHealth::TellSilent(NodeId node) {
  for (auto& [number, silent] : silent_) silent(node);
}

void PeerHealth::Sample(NodeId node, Duration round_trip) {
  if (disks_.Expects(node)) detector_.Sample(node, round_trip);
}

void PeerHealth::Reported(NodeId node, Duration round_trip) {
  if (disks_.Expects(node)) detector_.SetFarthest(node, round_trip);
}

void PeerHealth::Forget(NodeId node) {
  zones_.erase(node);
  detector_.Forget(node);
  // It may be added again without a new handshake.
  if (nodes_.contains(node)) detector_.Meet(node, nodes_[node].disk, nodes_[node].incarnation);
}

std::optional<Duration> PeerHealth::RoundTripTo(NodeId node) const {
  const Detector::Estimate& peer = detector_.Of(node);
  return peer.round_trips.empty() ? std::nullopt : std::optional(peer.distance);
}

NodeHealth PeerHealth::Of(NodeId node) const {
  auto it = nodes_.find(node);
  return it == nodes_.end() ? NodeHealth() : it->second;
}

}  // namespace vlog::rpc
