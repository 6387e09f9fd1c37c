#include "env/sim/sim_fabric.h"

#include <algorithm>

#include "env/sim/sim_link.h"

namespace vlog::env {
namespace {

constexpr size_t kBacklog = 1024;
constexpr Duration kKnockAgain = std::chrono::milliseconds(200);

void Finish(SimFabric& fabric, std::shared_ptr<SimAttempt> attempt,
            StatusOr<std::shared_ptr<SimLink>> result) {
  if (std::exchange(attempt->finished, true)) return;
  auto tell = [attempt, result = std::move(result)]() mutable { attempt->done(std::move(result)); };
  fabric.world().Post(attempt->life, std::move(tell));
}

}  // namespace

SimFabric::~SimFabric() { world_.EndLife(life_); }

// ---- hosts and paths ----

bool SimFabric::HasLife(const std::string& host) const {
  auto it = hosts_.find(host);
  return it != hosts_.end() && it->second != 0 && !machines_down_.contains(host);
}

const std::string& SimFabric::MachineOf(const std::string& host) const {
  const auto found = machines_.find(host);
  return found == machines_.end() ? host : found->second;
}

bool SimFabric::IsOn(const std::string& host, const std::string& name) const {
  return host == name || MachineOf(host) == name;
}

bool SimFabric::Blocks(const std::set<Direction>& ways, const Direction& way) const {
  if (machines_.empty()) return ways.contains(way);
  return std::ranges::any_of(ways, [&](const Direction& each) {
    return IsOn(way.first, each.first) && IsOn(way.second, each.second);
  });
}

bool SimFabric::IsCut(const std::string& from, const std::string& to) const {
  return Blocks(cuts_, {from, to}) || machines_down_.contains(MachineOf(from)) ||
         machines_down_.contains(MachineOf(to));
}

void SimFabric::Cut(const std::string& from, const std::string& to) {
  if (cuts_.insert({from, to}).second) Count("cut");
}

void SimFabric::Heal(const std::string& from, const std::string& to) {
  cuts_.erase({from, to});
  for (const std::shared_ptr<SimLink>& link : Links()) {
    for (int side : {0, 1}) {
      if (IsOn(link->owner(side).host, from) && IsOn(link->owner(1 - side).host, to))
        link->Resume(side);
    }
  }
}

void SimFabric::Isolate(const std::set<std::string>& some) {
  for (const auto& [host, life] : hosts_) {
    if (some.contains(host)) continue;
    for (const std::string& inside : some) {
      Cut(host, inside);
      Cut(inside, host);
    }
  }
}

void SimFabric::Refuse(const std::string& from, const std::string& to) {
  if (!refusals_.insert({from, to}).second) return;
  Count("refusal by a firewall");
  ResetConnections(from, to);
}

void SimFabric::HealAll() {
  refusals_.clear();
  std::set<Direction> cuts = std::exchange(cuts_, {});
  for (const auto& [from, to] : cuts) Heal(from, to);
}

void SimFabric::SetMachineDown(const std::string& host, bool down) {
  if (down) {
    machines_down_.insert(host);
    Count("machine down");
    return;
  }
  machines_down_.erase(host);
  for (const std::shared_ptr<SimLink>& link : Links()) {
    for (int side : {0, 1}) link->Resume(side);
  }
}

void SimFabric::SetAcceptShortage(const std::string& host, bool shortage) {
  if (shortage) {
    shortages_.insert(host);
    Count("accept shortage");
  } else {
    shortages_.erase(host);
  }
}

Duration DrawUpTo(RandomStream& random, Duration most) {
  auto longest = static_cast<uint64_t>(std::max<int64_t>(most.count(), 0));
  return Duration(static_cast<int64_t>(random.Below(longest + 1)));
}

RandomStream& SimFabric::RandomOf(const std::string& from, const std::string& to) {
  RandomStream*& random = random_[{from, to}];
  if (random == nullptr) random = &world_.Stream("link " + from + " " + to);
  return *random;
}

Duration SimFabric::DrawDelay(const std::string& from, const std::string& to) {
  auto it = delays_.find({from, to});
  auto [min, max] = it == delays_.end() ? delay_ : it->second;
  auto zone_of = [this](const std::string& host) -> const std::string& {
    return zones_.contains(host) ? zones_.at(host) : usual_zone_;
  };
  if (zone_delay_ && zone_of(from) != zone_of(to)) std::tie(min, max) = *zone_delay_;
  Duration delay = min + DrawUpTo(RandomOf(from, to), max - min);
  for (const auto& [link, more] : added_delays_) {
    auto joins = [this, &link = link](const std::string& a, const std::string& b) {
      return MachineOf(a) != MachineOf(b) && IsOn(a, link.first) &&
             (link.second.empty() || IsOn(b, link.second));
    };
    if (joins(from, to) || joins(to, from)) delay += more;
  }
  return delay;
}

Duration SimFabric::DrawRetransmissions(const std::string& from, const std::string& to,
                                        Duration timeout) {
  constexpr Duration kLongest = std::chrono::minutes(2);
  Duration lost(0);
  for (const auto& [host, share] : packet_losses_) {
    if (share <= 0 || IsOn(from, host) == IsOn(to, host)) continue;
    for (; lost < kLongest && RandomOf(from, to).Chance(share); timeout *= 2) {
      Count("retransmission");
      lost += timeout;
    }
  }
  return lost;
}

void SimFabric::SetBandwidth(uint64_t bytes_per_second) {
  const uint64_t before = std::exchange(bandwidth_, bytes_per_second);
  if (before == 0 || before == bandwidth_) return;
  const double factor =
      bandwidth_ == 0 ? 0 : static_cast<double>(before) / static_cast<double>(bandwidth_);
  const auto rescale = [factor, now = world_.now()](Instant until) {
    if (until <= now) return until;
    return now + std::chrono::duration_cast<Duration>((until - now) * factor);
  };
  for (auto& [host, port] : ports_) {
    for (Line* line : {&port.out, &port.in}) {
      line->busy_until = rescale(line->busy_until);
      for (auto& [stream, until] : line->streams) until = rescale(until);
    }
  }
  for (const std::shared_ptr<SimLink>& link : Links()) link->Reschedule(rescale);
}

// Streams share the line evenly, so a short message does not wait for another stream's backlog.
Instant SimFabric::Line::Pass(uint64_t stream, Instant now, Duration alone) {
  std::erase_if(streams, [now](const auto& each) { return each.second <= now; });
  Instant& own = streams.try_emplace(stream, now).first->second;
  busy_until = std::max(busy_until, now) + alone;
  own = std::min(busy_until, own + alone * static_cast<int64_t>(streams.size()));
  return own;
}

Instant SimFabric::Transmit(const std::string& from, const std::string& to, uint64_t stream,
                            size_t bytes) {
  Duration delay(0);
  return Transmit(from, to, stream, bytes, &delay);
}

Instant SimFabric::Transmit(const std::string& from, const std::string& to, uint64_t stream,
                            size_t bytes, Duration* delay) {
  Port& sender = ports_[from];
  Port& receiver = ports_[to];
  sender.traffic.sent += bytes;
  receiver.traffic.received += bytes;
  Instant passed = world_.now();
  if (bandwidth_ > 0) {
    Duration alone(static_cast<int64_t>(bytes * 1'000'000'000 / bandwidth_));
    passed =
        std::max(sender.out.Pass(stream, passed, alone), receiver.in.Pass(stream, passed, alone));
  }
  *delay = DrawDelay(from, to);
  return passed + *delay;
}

// ---- connections ----

std::vector<std::shared_ptr<SimLink>> SimFabric::Links() {
  std::vector<std::shared_ptr<SimLink>> links;
  for (auto it = links_.begin(); it != links_.end();) {
    if (std::shared_ptr<SimLink> link = it->second.lock()) {
      links.push_back(std::move(link));
      ++it;
    } else {
      it = links_.erase(it);
    }
  }
  return links;
}

size_t SimFabric::connections() { return Links().size(); }

void SimFabric::ResetConnections(const std::string& a, const std::string& b) {
  for (const std::shared_ptr<SimLink>& link : Links()) {
    const auto begins_at = [&](int side) {
      return IsOn(link->owner(side).host, a) && IsOn(link->owner(1 - side).host, b);
    };
    if (!begins_at(0) && !begins_at(1)) continue;
    Count("connection reset");
    link->Tear();
  }
}

void SimFabric::HostCrashed(const std::string& host, LifeId life) {
  auto it = hosts_.find(host);
  if (it != hosts_.end() && it->second == life) it->second = 0;
  for (const std::shared_ptr<SimLink>& link : Links()) {
    for (int side : {0, 1}) {
      if (link->owner(side).life != life) continue;
      bool silent = crash_news_ == CrashNews::kSilent ||
                    (crash_news_ == CrashNews::kRandom &&
                     RandomOf(host, link->owner(1 - side).host).Chance(0.5));
      Count(silent ? "silent crash of a peer" : "crash of a peer with a reset");
      link->Crash(side, silent);
    }
  }
}

std::shared_ptr<SimBacklog> SimFabric::Listen(Address at, LifeId life) {
  std::weak_ptr<SimBacklog>& place = listening_[at];
  std::shared_ptr<SimBacklog> existing = place.lock();
  bool taken = existing != nullptr && !existing->closed && hosts_[at.host] == existing->life;
  if (taken) return nullptr;
  auto backlog = std::make_shared<SimBacklog>();
  backlog->host = at.host;
  backlog->life = life;
  backlog->world = &world_;
  place = backlog;
  return backlog;
}

void SimFabric::Connect(std::shared_ptr<SimAttempt> attempt) {
  if (attempt->deadline != Instant::Max()) {
    At(attempt->deadline, [this, attempt] {
      Finish(*this, attempt,
             DisconnectError(Disconnect::kSilent, attempt->to.ToString() + ": no answer in time"));
    });
  }
  // Within one expression, the order of two draws would depend on the compiler.
  const Duration lost =
      DrawRetransmissions(attempt->from, attempt->to.host, std::chrono::seconds(1));
  const Instant arrival = world_.now() + lost + DrawDelay(attempt->from, attempt->to.host);
  At(arrival, [this, attempt] { Knock(attempt); });
}

void SimFabric::Knock(std::shared_ptr<SimAttempt> attempt) {
  const std::string& to = attempt->to.host;
  auto from_host = hosts_.find(attempt->from);
  bool gone = from_host == hosts_.end() || from_host->second != attempt->life;
  if (attempt->finished || gone) return;
  Instant answer = world_.now() + DrawDelay(to, attempt->from);
  if (!hosts_.contains(to)) {
    Finish(*this, attempt, DisconnectError(Disconnect::kUnreachable, to + ": no such host"));
    return;
  }
  const bool drops =
      firewalls_[MachineOf(to)] > 0 && (attempt->from == to || !IsOn(attempt->from, to));
  if (IsCut(attempt->from, to) || IsCut(to, attempt->from) || drops) {
    Count("connect into a cut");
    At(world_.now() + kKnockAgain, [this, attempt] { Knock(attempt); });
    return;
  }
  std::shared_ptr<SimBacklog> backlog = listening_[attempt->to].lock();
  bool listens = backlog != nullptr && !backlog->closed && hosts_[to] == backlog->life &&
                 !Blocks(refusals_, {attempt->from, to}) &&
                 (!backlog->loopback || attempt->from == to);
  if (!listens || backlog->links.size() >= kBacklog) {
    At(answer, [this, attempt] {
      Count("connection refused");
      Finish(*this, attempt,
             DisconnectError(Disconnect::kRefused, attempt->to.ToString() + ": refused"));
    });
    return;
  }
  uint64_t id = next_link_++;
  auto link = std::make_shared<SimLink>(*this, id, SimLink::Owner{attempt->from, attempt->life},
                                        SimLink::Owner{to, backlog->life});
  links_[id] = link;
  world_.Trace("connect", id);
  backlog->links.push_back(link);
  world_.Post(backlog->life, [backlog] { SimBacklog::Tell(backlog); });
  At(answer, [this, attempt, link] {
    // Too late for its caller: the server finds the connection reset.
    if (attempt->finished) link->Abandon(0);
    Finish(*this, attempt, link);
  });
}

void SimBacklog::Tell(const std::shared_ptr<SimBacklog>& backlog) {
  if (backlog->links.empty() || !std::exchange(backlog->waiting, false)) return;
  auto acceptor = std::move(backlog->acceptor);
  std::shared_ptr<SimLink> link = std::move(backlog->links.front());
  backlog->links.pop_front();
  acceptor(std::move(link));
}

std::optional<Instant> SimFabric::Compute(const std::string& host) {
  auto found = cpus_.find(host);
  if (found == cpus_.end()) return std::nullopt;
  Cpu& cpu = found->second;
  return cpu.busy_until = std::max(cpu.busy_until, world_.now()) + cpu.cost;
}

std::map<std::string, uint64_t> SimFabric::QueuedBytes() {
  std::map<std::string, uint64_t> bytes;
  for (const std::shared_ptr<SimLink>& link : Links()) {
    for (int side : {0, 1}) bytes[link->owner(side).host] += link->queued(side);
  }
  return bytes;
}

}  // namespace vlog::env
