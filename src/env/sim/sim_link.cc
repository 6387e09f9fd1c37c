#include "env/sim/sim_link.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"

namespace vlog::env {
namespace {

// What may be on its way or unread at the receiver before the sender has to wait.
constexpr size_t kWindowBytes = 256 * 1024;
// As in Linux, the window of a long link that has no bandwidth limit grows up to this.
constexpr size_t kWidestWindow = size_t{3} << 20;
constexpr Duration kDelayPerWindow = std::chrono::milliseconds(4);
constexpr size_t kPacketBytes = 1460;
constexpr size_t kPiecesASecond = 500;
constexpr Duration kRetransmission = std::chrono::milliseconds(200);
constexpr double kForgotten = 0.3;  // of connections that lost something in a cut

}  // namespace

SimLink::SimLink(SimFabric& fabric, uint64_t id, Owner from, Owner to) : fabric_(fabric), id_(id) {
  sides_[0].owner = std::move(from);
  sides_[1].owner = std::move(to);
  std::shared_ptr<const Certificate> first = fabric.CertificateOf(sides_[0].owner.host);
  std::shared_ptr<const Certificate> second = fabric.CertificateOf(sides_[1].owner.host);
  if (first == nullptr || second == nullptr) return;
  sides_[0].certificate = std::move(first);
  sides_[1].certificate = std::move(second);
}

// ---- receiving ----

std::optional<StatusOr<Bytes>> SimLink::TryRead(int side, size_t at_least) {
  Side& me = sides_[side];
  if (me.closing) return StatusOr<Bytes>(DisconnectError(Disconnect::kClosedHere, "closed"));
  if (!me.fresh.empty() && me.unread() >= at_least)
    me.buffer = Bytes(std::move(std::exchange(me.fresh, {}).insert(0, me.buffer.view())));
  if (me.buffer.size() >= at_least) return StatusOr<Bytes>(me.buffer);
  if (!me.error.ok()) return StatusOr<Bytes>(me.error);
  return std::nullopt;
}

void SimLink::StartRead(int side, size_t at_least, ReadDone done) {
  sides_[side].wanted = at_least;
  sides_[side].reader = std::move(done);
  Pump(1 - side);  // a large read opens the window
}

void SimLink::StartCompute(int side, Instant until, SentDone done) {
  const LifeId life = owner(side).life;
  fabric_.world().SetBusy(life, until);
  fabric_.At(until, [&world = fabric_.world(), life, done = std::move(done)]() mutable {
    world.Post(life, [done = std::move(done)]() mutable { done(absl::OkStatus()); });
  });
}

void SimLink::Consume(int side, size_t bytes) {
  Bytes& buffer = sides_[side].buffer;
  buffer = buffer.Slice(bytes, buffer.size() - bytes);
  Pump(1 - side);
}

void SimLink::TellReader(int side) {
  std::optional<StatusOr<Bytes>> result = TryRead(side, sides_[side].wanted);
  if (!result.has_value()) return;
  ReadDone reader = std::move(sides_[side].reader);
  reader(*std::move(result));
}

void SimLink::Wake(int side) {
  fabric_.world().Post(sides_[side].owner.life, [self = shared_from_this(), side] {
    self->TellReader(side);
    self->TellSender(side);
  });
}

// ---- sending ----

void SimLink::Write(int side, BytesList pieces) {
  Side& me = sides_[side];
  if (!me.error.ok() || me.closing) return;
  BytesList late = std::exchange(me.late_copy, {});
  bool twice = me.writes++ > 0 && fabric_.duplication() > 0 && !fabric_.IsExact(owner(0).host) &&
               chance(side).Chance(fabric_.duplication());
  BytesList all = pieces;
  if (twice) fabric_.Count("duplicated message");
  if (twice && chance(side).Chance(0.5)) {
    all.insert(all.end(), pieces.begin(), pieces.end());
  } else if (twice) {
    me.late_copy = pieces;
  }
  all.insert(all.end(), late.begin(), late.end());
  for (Bytes& piece : all) {
    if (piece.empty()) continue;
    if (fabric_.tap() != nullptr) {
      fabric_.tap()->OnSent(stream(side), me.owner.host, other(side).owner.host, piece.view());
    }
    me.unsent += piece.size();
    me.queue.push_back(std::move(piece));
  }
  Pump(side);
}

void SimLink::Pump(int side) {
  Side& me = sides_[side];
  if (me.queue.empty()) return;
  // A limited link does not run empty while the end of a large message travels.
  const size_t beyond = fabric_.bandwidth() > 0 ? me.window : 0;
  size_t window = std::max({kWindowBytes, me.window, other(side).wanted + beyond});
  std::string chunk;
  while (!me.queue.empty()) {
    size_t used = me.flight_bytes + other(side).unread() + chunk.size();
    size_t room = window > used ? window - used : 0;
    if (room == 0) break;
    Bytes& front = me.queue.front();
    size_t bytes = std::min(room, front.size());
    chunk.append(front.view().substr(0, bytes));
    me.unsent -= bytes;
    if (bytes == front.size()) {
      me.queue.pop_front();
    } else {
      front = front.Slice(bytes, front.size() - bytes);
    }
  }
  if (chunk.empty()) return;
  // A stream knows no message boundaries: now and then a piece arrives in two.
  Bytes bytes(std::move(chunk));
  // On a limited link they arrive little by little.
  const size_t packet = std::max(kPacketBytes, fabric_.bandwidth() / kPiecesASecond);
  for (; fabric_.bandwidth() > 0 && bytes.size() > packet;
       bytes = bytes.Slice(packet, bytes.size() - packet))
    Fly(side, bytes.Slice(0, packet), End::kNone);
  if (bytes.size() > 1 && chance(side).Chance(0.1)) {
    size_t cut = 1 + chance(side).Below(bytes.size() - 1);
    Fly(side, bytes.Slice(0, cut), End::kNone);
    Fly(side, bytes.Slice(cut, bytes.size() - cut), End::kNone);
  } else {
    Fly(side, std::move(bytes), End::kNone);
  }
  if (me.closing && me.queue.empty()) Fly(side, Bytes(), End::kFin);
  Wake(side);  // whoever waits for unsent() to fall
}

void SimLink::Fly(int side, Bytes bytes, End end) {
  Side& me = sides_[side];
  Duration delay(0);
  Instant arrival =
      fabric_.Transmit(me.owner.host, other(side).owner.host, stream(side), bytes.size(), &delay);
  const Instant leaves = arrival - delay;
  const auto windows = static_cast<size_t>(delay / kDelayPerWindow);
  // Twice the bandwidth-delay product and one piece keep a limited link full.
  const auto fills = static_cast<size_t>(
      static_cast<double>(fabric_.bandwidth()) *
      (2 * std::chrono::duration<double>(delay).count() + 1.0 / kPiecesASecond));
  me.window = fabric_.bandwidth() > 0 ? fills : std::min(windows * kWindowBytes, kWidestWindow);
  arrival =
      arrival + fabric_.DrawRetransmissions(me.owner.host, other(side).owner.host, kRetransmission);
  if (fabric_.loss() > 0 && chance(side).Chance(fabric_.loss())) DrawLoss(side, arrival);
  const Instant alone = arrival;
  if (!me.flight.empty()) arrival = std::max(arrival, me.flight.back().arrival);
  me.flight_bytes += bytes.size();
  me.flight.push_back({arrival, std::move(bytes), end, leaves, alone});
  fabric_.At(arrival, [self = shared_from_this(), side] { self->Arrive(side); });
}

void SimLink::Reschedule(absl::FunctionRef<Instant(Instant)> leaves) {
  for (int side : {0, 1}) {
    Instant earliest = fabric_.world().now();
    for (Segment& segment : sides_[side].flight) {
      const Instant before = std::exchange(segment.leaves, leaves(segment.leaves));
      segment.alone = segment.alone + (segment.leaves - before);
      earliest = std::max(earliest, segment.alone);
      if (std::exchange(segment.arrival, earliest) != earliest)
        fabric_.At(earliest, [self = shared_from_this(), side] { self->Arrive(side); });
    }
  }
}

void SimLink::DrawLoss(int side, Instant& arrival) {
  if (chance(side).Chance(0.5)) {
    fabric_.Count("lost piece, sent again");
    arrival = arrival + kRetransmission;
    return;
  }
  fabric_.Count("stalled connection");
  sides_[side].stalled = true;
  Instant end = arrival + DrawUpTo(chance(side), fabric_.longest_stall());
  fabric_.At(end, [self = shared_from_this()] { self->Tear(); });
}

std::optional<Status> SimLink::TryAwaitUnsent(int side, size_t at_most) const {
  const Side& me = sides_[side];
  if (!me.error.ok()) return me.error;
  if (me.unsent <= at_most) return absl::OkStatus();
  return std::nullopt;
}

void SimLink::StartAwaitUnsent(int side, size_t at_most, SentDone done) {
  sides_[side].awaited = at_most;
  sides_[side].sender = std::move(done);
}

void SimLink::TellSender(int side) {
  std::optional<Status> result = TryAwaitUnsent(side, sides_[side].awaited);
  if (!result.has_value()) return;
  SentDone sender = std::move(sides_[side].sender);
  sender(*std::move(result));
}

// ---- arriving ----

void SimLink::Arrive(int side) {
  Side& me = sides_[side];
  while (!me.flight.empty() && me.flight.front().arrival <= fabric_.world().now()) {
    if (me.stalled || MeetsCut(side)) return;
    Segment segment = std::move(me.flight.front());
    me.flight.pop_front();
    me.flight_bytes -= segment.bytes.size();
    Deliver(side, std::move(segment));
  }
}

bool SimLink::MeetsCut(int side) {
  Side& me = sides_[side];
  if (!fabric_.IsCut(me.owner.host, other(side).owner.host)) return false;
  if (!me.lost_in_cut.has_value()) {
    me.lost_in_cut = chance(side).Chance(0.5);
    fabric_.Count(*me.lost_in_cut ? "bytes lost in a cut" : "bytes held by a cut");
    me.stalled = *me.lost_in_cut;
    me.cut_since = fabric_.world().now();
  }
  return true;
}

void SimLink::Resume(int side) {
  Side& me = sides_[side];
  bool lost = std::exchange(me.lost_in_cut, std::nullopt).value_or(false);
  if ((me.stalled && !lost) || me.flight.empty()) return;
  Instant now = fabric_.world().now();
  Instant arrival = now + fabric_.DrawDelay(me.owner.host, other(side).owner.host);
  if (lost) {
    // Somebody on the way may have forgotten the connection. Else it is sent again, after a pause
    // that has grown with the silence.
    if (chance(side).Chance(kForgotten)) return;
    me.stalled = false;
    arrival = arrival + DrawUpTo(chance(side), now - me.cut_since);
  }
  for (Segment& segment : me.flight) {
    segment.arrival = std::max(segment.arrival, arrival);
    segment.alone = std::max(segment.alone, arrival);
  }
  fabric_.At(arrival, [self = shared_from_this(), side] { self->Arrive(side); });
}

void SimLink::Deliver(int side, Segment segment) {
  uint64_t what = (id_ << 33) ^ (static_cast<uint64_t>(side) << 32);
  fabric_.world().Trace("deliver", what ^ Crc32c(segment.bytes.view()));
  if (segment.end == End::kReset) {
    Fail(1 - side, Disconnect::kReset);
  } else if (segment.end == End::kFin) {
    Fail(1 - side, Disconnect::kClosed);
  } else {
    DeliverBytes(side, std::move(segment.bytes));
  }
}

void SimLink::DeliverBytes(int from, Bytes bytes) {
  Side& to = other(from);
  if (!to.process && !to.closing) {
    // Nobody has this connection any more. A host that is up says so.
    if (!fabric_.HasLife(to.owner.host)) return;
    to.stalled = false;
    to.flight.clear();
    to.flight_bytes = 0;
    Fly(1 - from, Bytes(), End::kReset);
    return;
  }
  if (to.closing || !to.error.ok()) return;
  to.received += bytes.size();
  if (fabric_.tap() != nullptr) fabric_.tap()->OnArrived(stream(from), bytes.size());
  to.fresh.append(bytes.view());
  if (to.unread() >= to.wanted) return Wake(1 - from);
  Pump(from);
}

// ---- the end ----

void SimLink::Fail(int side, Disconnect reason) {
  Side& me = sides_[side];
  if (!me.error.ok()) return;
  me.error = DisconnectError(
      reason, other(side).owner.host + ": connection " + std::string(ToString(reason)));
  me.queue.clear();
  me.unsent = 0;
  Wake(side);
}

void SimLink::Close(int side) {
  Side& me = sides_[side];
  if (!me.process || std::exchange(me.closing, true)) return;
  if (me.error.ok()) Straggle(side);
  if (me.error.ok() && me.queue.empty()) Fly(side, Bytes(), End::kFin);
  Wake(side);
  Instant patience = fabric_.world().now() + kCloseLinger;
  fabric_.At(patience, [self = shared_from_this(), side] {
    if (self->sides_[side].queue.empty()) return;
    self->Fail(side, Disconnect::kClosedHere);
    self->Fly(side, Bytes(), End::kReset);
  });
}

void SimLink::Abandon(int side) {
  Side& me = sides_[side];
  me.process = false;
  if (me.closing || !me.error.ok()) return;
  Fail(side, Disconnect::kClosedHere);
  Straggle(side);
  Fly(side, Bytes(), End::kReset);
}

void SimLink::Straggle(int side) {
  Side& me = sides_[side];
  if (me.flight.empty() || fabric_.stragglers() <= 0) return;
  if (!chance(side).Chance(fabric_.stragglers())) return;
  fabric_.Count("late bytes of a dropped connection");
  Duration late = DrawUpTo(chance(side), fabric_.straggler_delay());
  for (Segment& segment : me.flight) {
    segment.arrival = segment.arrival + late;
    segment.alone = segment.alone + late;
    fabric_.At(segment.arrival, [self = shared_from_this(), side] { self->Arrive(side); });
  }
}

void SimLink::Crash(int side, bool silent) {
  Side& me = sides_[side];
  bool over = !me.error.ok();
  me.process = false;
  me.closing = false;
  me.error = DisconnectError(Disconnect::kClosedHere, "the process crashed");
  me.queue.clear();
  me.unsent = 0;
  if (silent) {
    me.stalled = true;
    me.lost_in_cut.reset();  // nobody sends it again
  } else if (!over) {
    Fly(side, Bytes(), End::kReset);
  }
}

void SimLink::Tear() {
  for (int side : {0, 1}) {
    Instant when =
        fabric_.world().now() + fabric_.DrawDelay(other(side).owner.host, sides_[side].owner.host);
    fabric_.At(when, [self = shared_from_this(), side] { self->Fail(side, Disconnect::kReset); });
  }
}

}  // namespace vlog::env
