#include "virtuallog/monitor_core.h"

#include <algorithm>
#include <array>
#include <set>

namespace vlog::virtuallog {
namespace {

// A segment that lived for so long ends a row of fail-overs.
constexpr int64_t kCalmMillis = 30'000;
constexpr std::array<int64_t, 5> kPauses = {0, 50, 200, 1000, 5000};
constexpr Duration kTurn = std::chrono::milliseconds(30);
// Of a node without a replica.
constexpr Duration kBystandersTurn = std::chrono::seconds(2);
// Times the patience is as long as anybody is waited for.
constexpr int64_t kMostPatience = 6;

// A leader without a replica counts too, because it may reach replicas that do not reach each
// other.
std::set<NodeId> ServersOf(const loglets::Needs& needs) {
  std::set<NodeId> nodes;
  for (const loglets::NodeLife& life : needs.some_of) nodes.insert(life.node);
  if (!nodes.empty() && !needs.all_of.empty()) nodes.insert(needs.all_of.front().node);
  return nodes;
}

std::string NameOf(const loglets::NodeLife& life) {
  return absl::StrCat("node ", life.node.value());
}

const char* StateText(Liveness state) {
  if (state == Liveness::kDead) return " is gone";
  return state == Liveness::kRefused ? " refuses connections" : " is silent";
}

// How long the last segment lives by now. Whoever made it wrote down the time, any time.
int64_t AgeMillis(const Chain& chain, WallTime now) {
  return now.unix_millis - std::max<int64_t>(0, chain.last().made_at.unix_millis);
}

constexpr int kPatienceDoublings = 6;

// How many segments since `since` were made as `counts` says, which sees the newest first. It stops
// once more of them would change no wait.
template <typename Counts>
int CountRecent(const Chain& chain, std::span<const Segment> trimmed, int64_t since,
                Counts counts) {
  int count = 0;
  for (const std::span<const Segment> part : {std::span(chain.segments()), trimmed}) {
    for (auto each = part.rbegin(); each != part.rend(); ++each) {
      if (each->made_at.unix_millis < since || count > kPatienceDoublings) return count;
      if (counts(each->made)) ++count;
    }
  }
  return count;
}

}  // namespace

Diagnosis Diagnose(const loglets::Needs& needs, const LivenessOf& of) {
  Diagnosis diagnosis;
  auto worsen = [&](Liveness state, std::string reason) {
    if (state <= diagnosis.state) return;
    diagnosis = {state, std::move(reason)};
  };
  for (const loglets::NodeLife& life : needs.all_of) {
    Liveness state = of(life);
    worsen(state, absl::StrCat("the sequencer on ", NameOf(life), StateText(state)));
  }
  for (const loglets::Needs& part : needs.parts) {
    Diagnosis of_part = Diagnose(part, of);
    worsen(of_part.state, std::move(of_part.reason));
  }
  size_t dead = 0;
  size_t refused = 0;
  size_t alive = 0;
  for (const loglets::NodeLife& life : needs.some_of) {
    dead += of(life) == Liveness::kDead;
    refused += of(life) == Liveness::kRefused;
    alive += of(life) == Liveness::kAlive;
  }
  std::string counts =
      absl::StrCat(" of ", needs.some_of.size(), " log servers, ", needs.least, " are needed");
  if (needs.some_of.size() - dead < needs.least) {
    worsen(Liveness::kDead, absl::StrCat("lost ", dead, counts));
  } else if (needs.some_of.size() - dead - refused < needs.least) {
    worsen(Liveness::kRefused, absl::StrCat("no connection to ", dead + refused, counts));
  } else if (alive < needs.least) {
    worsen(Liveness::kSuspected, absl::StrCat("replies from only ", alive, counts));
  }
  return diagnosis;
}

Diagnosis DiagnoseImpaired(const loglets::Needs& needs, NodeHealth& health) {
  for (const loglets::Needs& part : needs.parts) {
    Diagnosis diagnosis = DiagnoseImpaired(part, health);
    if (diagnosis.state != Liveness::kAlive) return diagnosis;
  }
  if (!needs.parts.empty()) return {};
  auto sound = [&health](const loglets::NodeLife& life) {
    return health.Of(life) == Liveness::kAlive && health.ImpairmentOf(life.node).empty();
  };
  for (const auto& [lives, least] : {std::pair(&needs.all_of, size_t{1}),
                                     std::pair(&needs.some_of, size_t{needs.min_in_sync})}) {
    for (const loglets::NodeLife& life : *lives) {
      std::string why = least > 0 ? health.ImpairmentOf(life.node) : "";
      if (why.empty() || std::cmp_less(std::ranges::count_if(needs.some_of, sound), least))
        continue;
      return {Liveness::kSuspected, NameOf(life) + " is impaired: " + why, /*works=*/true};
    }
  }
  return {};
}

std::vector<loglets::NodeLife> SuspectsOf(const loglets::Needs& needs, const LivenessOf& of) {
  std::set<loglets::NodeLife> suspects;
  for (const auto* lives : {&needs.all_of, &needs.some_of}) {
    for (const loglets::NodeLife& life : *lives) {
      if (IsDoubtful(of(life))) suspects.insert(life);
    }
  }
  return {suspects.begin(), suspects.end()};
}

std::vector<NodeId> WitnessesOf(NodeId self, const loglets::Needs& needs, const LivenessOf& of) {
  std::set<NodeId> nodes;
  for (const loglets::NodeLife& life : needs.some_of) {
    if (life.node != self && of(life) == Liveness::kAlive) nodes.insert(life.node);
  }
  if (!needs.some_of.empty() && !needs.all_of.empty()) {
    const loglets::NodeLife& leader = needs.all_of.front();
    if (leader.node != self && of(leader) == Liveness::kAlive) nodes.insert(leader.node);
  }
  return {nodes.begin(), nodes.end()};
}

LivenessOf ConfirmedBy(NodeId self, const loglets::Needs& needs, LivenessOf of,
                       std::vector<Testimony> testimonies) {
  std::set<NodeId> living;  // who could speak
  for (NodeId node : WitnessesOf(self, needs, of)) living.insert(node);
  std::set<NodeId> servers = ServersOf(needs);
  if (servers.contains(self)) living.insert(self);
  return [self, servers, living, to_seal = needs.to_seal, of = std::move(of),
          testimonies = std::move(testimonies)](const loglets::NodeLife& life) {
    Liveness own = of(life);
    if (!IsDoubtful(own)) return own;
    std::set<NodeId> against;
    if (servers.contains(self)) against.insert(self);
    for (const Testimony& testimony : testimonies) {
      const auto& silent = testimony.silent;
      bool hears = std::find(silent.begin(), silent.end(), life) == silent.end();
      if (!hears && servers.contains(testimony.witness)) against.insert(testimony.witness);
    }
    // Nobody testifies against itself.
    size_t others = servers.size() - servers.count(life.node);
    bool left_can_seal = to_seal > 0 && living.size() >= to_seal;
    bool shared =
        servers.empty() || against.size() > others / 2 || (left_can_seal && against == living);
    if (!shared) return Liveness::kAlive;
    return own == Liveness::kRefused ? Liveness::kDead : own;
  };
}

Diagnosis DiagnoseConfirmed(NodeId self, const loglets::Needs& needs, const LivenessOf& of,
                            const std::vector<Testimony>& testimonies) {
  return Diagnose(needs, ConfirmedBy(self, needs, of, testimonies));
}

void Absences::Note(const loglets::Needs& needs, const LivenessOf& of, Instant now) {
  std::map<loglets::NodeLife, Member> members;
  for (const loglets::NodeLife& life : needs.some_of) {
    auto known = members_.find(life);
    Member member = known == members_.end() ? Member() : known->second;
    bool away = of(life) != Liveness::kAlive;
    if (!away && member.since) member.longest = std::max(member.longest, now - *member.since);
    if (!away) member.since.reset();
    if (away && !member.since) member.since = now;
    members[life] = member;
  }
  members_ = std::move(members);
}

Duration Absences::MayBeAway(const Member& member) const {
  return std::clamp(2 * member.longest, patience_, kMostPatience * patience_);
}

std::vector<loglets::NodeLife> Absences::Overdue(Instant now) const {
  std::vector<loglets::NodeLife> overdue;
  for (const auto& [life, member] : members_) {
    if (member.since && now - *member.since >= MayBeAway(member)) overdue.push_back(life);
  }
  return overdue;
}

Duration Absences::TimeAway(const loglets::NodeLife& member, Instant now) const {
  auto known = members_.find(member);
  bool away = known != members_.end() && known->second.since;
  return away ? now - *known->second.since : Duration(0);
}

uint32_t NextFailOver(const Chain& chain, WallTime now) {
  uint32_t before = std::min(chain.last().made.fail_overs, UINT32_MAX - 1);
  return AgeMillis(chain, now) > kCalmMillis ? 1 : before + 1;
}

Duration PatienceToGrow(const Chain& chain, Duration patience, WallTime now,
                        std::span<const Segment> trimmed) {
  constexpr int64_t kHourMillis = 3'600'000;
  bool only_grown = true;  // since this segment
  const int count =
      CountRecent(chain, trimmed, now.unix_millis - kHourMillis, [&](const Proposal& made) {
        only_grown = only_grown && made.reason.starts_with(kGrowthReason);
        return made.fail_overs > 0 || only_grown;
      });
  return patience * (1 << std::clamp(count - 1, 0, kPatienceDoublings));
}

Duration PatienceToRepair(const Chain& chain, Duration patience, WallTime now,
                          std::span<const Segment> trimmed) {
  constexpr int64_t kDayMillis = 86'400'000;
  const int count =
      CountRecent(chain, trimmed, now.unix_millis - kDayMillis,
                  [](const Proposal& made) { return made.reason.starts_with(kRepairReason); });
  return patience * (1 << std::min(count, kPatienceDoublings));
}

void RememberTrimmed(const Chain& before, const Chain& after, std::vector<Segment>* trimmed) {
  const auto cause = [](const Segment& each) {
    return std::tuple(each.made.fail_overs > 0, each.made.reason.starts_with(kRepairReason),
                      each.made.reason.starts_with(kGrowthReason));
  };
  for (const Segment& each : before.segments()) {
    if (each.index >= after.segments().front().index) break;
    if (std::ranges::count(*trimmed, cause(each), cause) > kPatienceDoublings)
      trimmed->erase(std::ranges::find(*trimmed, cause(each), cause));
    trimmed->push_back(each);
  }
}

int64_t MillisToWait(const Chain& chain, Liveness state, WallTime now) {
  if (state >= Liveness::kRefused) return 0;
  size_t number = std::min<size_t>(NextFailOver(chain, now), kPauses.size());
  int64_t since = AgeMillis(chain, now);
  // A clock that went back must not make anybody wait for ever.
  return std::max<int64_t>(0, kPauses[number - 1] - std::max<int64_t>(0, since));
}

Duration TurnOf(NodeId self, const loglets::Needs& needs, const LivenessOf& of, RoundTrip trip) {
  int64_t before = 0;
  for (const loglets::NodeLife& life : needs.some_of) {
    if (life.node == self) return trip.Handover(kTurn) * before;
    before += of(life) == Liveness::kAlive;
  }
  if (needs.some_of.empty()) return Duration(0);
  return trip.Operation(kBystandersTurn) +
         trip.Handover(4 * kTurn) * static_cast<int64_t>(self.value() % 16);
}

}  // namespace vlog::virtuallog
