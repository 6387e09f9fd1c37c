#include "smr/heartbeats.h"

#include <algorithm>

namespace vlog::smr {
namespace {

constexpr size_t kMostBusyReplicas = 256;
constexpr size_t kHeartbeatBytes = 37;
enum HeartbeatFlag : uint8_t { kNeeds = 1, kSaving = 2, kLoading = 4, kBlocks = 8, kRelayed = 16 };

// Estimated from the last claim at or before `from`, or else from the oldest that is kept.
uint64_t BytesFrom(Lsn from, const ClaimsCore& claims) {
  uint64_t snapshots = 0;
  uint64_t commands = claims.commands();
  for (const ClaimsCore::Claim* claim : {claims.newest(), claims.second()}) {
    if (claim == nullptr) break;
    ++snapshots;
    commands = claims.commands() - claim->commands;
    if (claim->at <= from) break;
  }
  return commands + snapshots * claims.image_bytes();
}

}  // namespace

uint64_t UntrimmedLimit(uint64_t snapshot_threshold) {
  constexpr uint64_t kThresholds = 8;
  constexpr uint64_t kLeast = 64 << 20;
  return std::max(kThresholds * std::min(snapshot_threshold, UINT64_MAX / kThresholds), kLeast);
}

bool Heartbeat::SilentAt(WallTime now) const {
  return now.unix_millis - kReplicaSilence / std::chrono::milliseconds(1) >= time.unix_millis;
}

std::string EncodeHeartbeat(const Heartbeat& beat) {
  std::string body;
  PutFixed(&body, beat.replica.value());
  PutFixed(&body, beat.time.unix_millis);
  PutFixed(&body, beat.needs.value_or(Lsn()).value());
  PutFixed(&body, beat.bytes);
  PutFixed(&body, beat.loads);
  PutFixed(&body, static_cast<uint8_t>((beat.needs ? kNeeds : 0) | (beat.saving ? kSaving : 0) |
                                       (beat.loading ? kLoading : 0) | (beat.blocks ? kBlocks : 0) |
                                       (beat.relayed ? kRelayed : 0)));
  return body;
}

std::optional<Heartbeat> DecodeHeartbeat(std::string_view body) {
  if (body.size() != kHeartbeatBytes) return std::nullopt;
  Decoder in(body);
  Heartbeat beat;
  beat.replica = ReplicaId(in.Fixed<uint64_t>());
  beat.time.unix_millis = in.Fixed<int64_t>();
  beat.needs = Lsn(in.Fixed<uint64_t>());
  beat.bytes = in.Fixed<uint64_t>();
  beat.loads = in.Fixed<uint32_t>();
  const auto flags = in.Fixed<uint8_t>();
  if ((flags & kNeeds) == 0) beat.needs.reset();
  beat.saving = (flags & kSaving) != 0;
  beat.loading = (flags & kLoading) != 0;
  beat.blocks = (flags & kBlocks) != 0;
  beat.relayed = (flags & kRelayed) != 0;
  return beat;
}

void Heartbeats::Take(Heartbeat beat, const ClaimsCore& claims, WallTime now) {
  const auto last = std::ranges::find(all_, beat.replica, &Heartbeat::replica);
  const bool known = last != all_.end();
  if (beat.relayed && (known || !claims.undecided())) return;
  if (!beat.relayed) beat.time = std::max(beat.time, now);
  if (!beat.relayed && beat.needs) {
    const bool continues = known && last->needs && last->loads == beat.loads;
    const uint64_t left = continues ? last->bytes - std::min(last->bytes, beat.bytes) : 0;
    const bool current = claims.newest() == nullptr || claims.newest()->at <= *beat.needs;
    beat.bytes = std::max(current ? 0 : left, BytesFrom(*beat.needs, claims));
  }
  if (known) all_.erase(last);
  // While a claim is open, an idle entry keeps a relayed one from bringing the hold back.
  if (!beat.idle() || claims.undecided()) all_.push_back(beat);
  if (all_.size() <= kMostBusyReplicas) return;
  const auto idle = std::ranges::find_if(all_, &Heartbeat::idle);
  all_.erase(idle == all_.end() ? all_.begin() : idle);
}

void Heartbeats::Prune(const ClaimsCore& claims, WallTime now) {
  std::erase_if(all_, [&](const Heartbeat& each) {
    return each.idle() || (each.SilentAt(now) && !Holds(each, claims, now));
  });
}

bool Heartbeats::Holds(const Heartbeat& beat, const ClaimsCore& claims, WallTime now) {
  return beat.needs && (beat.blocks || !beat.SilentAt(now)) &&
         beat.bytes <= UntrimmedLimit(std::max(claims.every(), claims.image_bytes()));
}

std::string Heartbeats::Encode() const {
  std::string encoded;
  for (const Heartbeat& each : all_) encoded += EncodeHeartbeat(each);
  return encoded;
}

bool Heartbeats::Decode(std::string_view encoded) {
  while (std::optional<Heartbeat> beat = DecodeHeartbeat(encoded.substr(0, kHeartbeatBytes))) {
    all_.push_back(*beat);
    encoded.remove_prefix(kHeartbeatBytes);
  }
  return encoded.empty();
}

}  // namespace vlog::smr
