// `WHEN E`, read.
#include <algorithm>
#include <chrono>

#include "absl/strings/numbers.h"
#include "sim/scenario/events.h"
#include "sim/scenario/settings.h"
#include "sim/scenario/values.h"

namespace vlog::scenario {
namespace {

constexpr Limits kClients = {1, 100'000, "the number of a client, from 1"};
constexpr Limits kASecond = {1, 1'000'000, "a rate such as 2/s, from 0.001 to 1000"};
constexpr Limits kPercent = {1, 100'000, "a percentage from 0.001 to 100"};
// More often than that nothing else would happen.
constexpr Duration kShortestPeriod = std::chrono::milliseconds(1);

std::vector<std::string> ReadKinds(LineReader& in) {
  std::vector<std::string> kinds = {in.ExpectName("a loglet type")};
  for (;;) {
    std::string kind = in.AcceptName("another type");
    if (kind.empty()) return kinds;
    kinds.push_back(kind);
  }
}

Event ReadSwap(LineReader& in) {
  in.Expect("to");
  Swap swap;
  swap.kinds = ReadKinds(in);
  swap.place = ReadPlace(in);
  return swap;
}

// `server2`, `server 2`, `server any` or `server all`.
std::optional<Process> AcceptServiceProcess(LineReader& in) {
  for (const ProcessKind& kind : in.kinds()) {
    Process who{Process::Role::kClient, 0, "", kind.name};
    const std::string word(in.Peek());
    if (word.starts_with(kind.name) &&
        absl::SimpleAtoi(word.substr(kind.name.size()), &who.number) &&
        who.number >= kClients.least && who.number <= kClients.most && in.Accept(word))
      return who;
    if (!in.Accept(kind.name)) continue;
    if (in.Accept("all")) {
      who.number = Process::kEvery;
    } else if (!in.Accept("any")) {
      who.number = static_cast<uint32_t>(ReadWhole(in, {1, kClients.most, "a number from 1"}));
    }
    return who;
  }
  return std::nullopt;
}

// `leader`, `follower` or `zone NAME`.
std::optional<Process> AcceptNodeRole(LineReader& in) {
  using Role = Process::Role;
  if (in.Accept("leader")) return Process{Role::kLeader, 0};
  if (in.Accept("follower")) return Process{Role::kFollower, 0};
  if (in.Accept("zone")) return Process{Role::kZone, 0, in.ExpectName("the name of a zone")};
  return std::nullopt;
}

// One of those two, or `client N`.
std::optional<Process> AcceptRole(LineReader& in) {
  using Role = Process::Role;
  if (std::optional<Process> who = AcceptServiceProcess(in)) return who;
  if (std::optional<Process> who = AcceptNodeRole(in)) return who;
  if (!in.Accept("client")) return std::nullopt;
  if (in.Accept("any")) return Process{Role::kClient, 0};
  return Process{Role::kClient, static_cast<uint32_t>(ReadWhole(in, kClients))};
}

// One of those, `N` or `any`; of those that may be killed also `operator`.
Process ReadProcess(LineReader& in, bool killed) {
  using Role = Process::Role;
  if (std::optional<Process> who = AcceptRole(in)) return *who;
  if (in.Accept("any")) return {Role::kAny, 0};
  if (killed && in.Accept("all")) return {Role::kAll, 0};
  if (killed && in.Accept("operator")) return {Role::kOperator, 0};
  return {Role::kNode, static_cast<uint32_t>(ReadNode(in).value())};
}

Event ReadCut(LineReader& in, bool refuses) {
  Cut cut;
  cut.refuses = refuses;
  if (in.Accept("any")) {
    cut.lasts = ReadLasts(in);
    return cut;
  }
  cut.who = AcceptRole(in);
  if (!cut.who) cut.from = ReadNodes(in);
  if (cut.who && cut.who->role == Process::Role::kZone && in.Accept("with")) {
    in.Expect("clients");
    cut.with_clients = true;
    cut.lasts = ReadLasts(in);
    return cut;
  }
  cut.one_way = in.Accept(">");
  if (!cut.one_way && !in.Accept("|")) {
    if (!cut.who) in.Wrong();
    cut.lasts = ReadLasts(in);
    return cut;
  }
  size_t start = in.place();
  cut.to = ReadNodes(in);
  auto cut_off = [&](NodeId node) {
    return std::find(cut.from.begin(), cut.from.end(), node) != cut.from.end();
  };
  if (std::any_of(cut.to.begin(), cut.to.end(), cut_off)) {
    in.WrongSince(start, "nodes that are not on the other side as well");
  }
  cut.lasts = ReadLasts(in);
  return cut;
}

Event ReadLose(LineReader& in) {
  Lose lose;
  lose.percent = ReadDecimal(in, kPercent);
  in.Expect("%");
  if (in.Accept("at")) lose.node = ReadNode(in);
  lose.lasts = ReadLasts(in);
  return lose;
}

Disk::State ReadDiskState(LineReader& in) {
  using State = Disk::State;
  if (in.Accept("slow")) return State::kSlow;
  if (in.Accept("full")) return State::kFull;
  if (in.Accept("fails")) return State::kFails;
  if (in.Accept("rots")) return State::kRots;
  if (in.Accept("misdirects")) return State::kMisdirects;
  if (in.Accept("truncated")) return State::kTruncated;
  if (in.Accept("wiped")) return State::kWiped;
  if (in.Accept("hangs")) return State::kHangs;
  if (in.Accept("stale")) return State::kStale;
  if (in.Accept("cloned")) return State::kCloned;
  if (in.Accept("lies")) return State::kLies;
  in.Expect("old");
  return State::kOld;
}

Event ReadDisk(LineReader& in) {
  Disk disk;
  disk.who = in.Accept("all") ? Process{Process::Role::kAll} : AcceptNodeRole(in);
  if (!disk.who && !in.Accept("any")) disk.node = ReadNode(in);
  disk.state = ReadDiskState(in);
  if (disk.state == Disk::State::kSlow && in.Accept("by")) disk.by = ReadSpan(in, Duration(1));
  if (disk.passes()) disk.lasts = ReadLasts(in);
  return disk;
}

Event ReadClock(LineReader& in) {
  Clock clock;
  Process who = ReadProcess(in, false);
  if (who.role == Process::Role::kNode) {
    clock.node = NodeId(who.number);
  } else {
    clock.who = who;
  }
  bool back = in.Accept("-");
  if (!back) in.Expect("+");
  const size_t amount = in.place();
  const bool is_rate = !in.AcceptNumber("a number").empty() && in.Peek() == "%";
  in.GoBack(amount);
  if (is_rate) {
    clock.percent = (back ? -1 : 1) * static_cast<int>(ReadWhole(in, {0, 10, "0 to 10 %"}));
    in.Expect("%");
    return clock;
  }
  Duration by = ReadTime(in, Duration(1));
  clock.by = back ? -by : by;
  return clock;
}

Event ReadRestart(LineReader& in) {
  Restart restart;
  restart.who = AcceptServiceProcess(in);
  if (restart.who) {
    if (!in.Accept("as")) return restart;
    in.Expect("version");
    restart.version = static_cast<uint32_t>(ReadWhole(in, {0, UINT32_MAX, "a version"}));
    return restart;
  }
  restart.node = ReadNode(in);
  restart.older = in.Accept("as");
  if (restart.older) in.Expect("older");
  return restart;
}

Event ReadSlow(LineReader& in) {
  Slow slow;
  slow.who = ReadProcess(in, false);
  if (in.Accept("|")) slow.to = ReadNodes(in);
  in.Expect("by");
  slow.by = ReadSpan(in, Duration(1));
  slow.lasts = ReadLasts(in);
  return slow;
}

Event ReadAdmin(LineReader& in, Admin::Verb verb) {
  using Role = Process::Role;
  Admin admin{verb};
  if (admin.names_node()) {
    if (in.Accept("leader")) {
      admin.who.role = Role::kLeader;
    } else if (in.Accept("any")) {
      admin.who.role = Role::kAny;
    } else {
      admin.who.number = static_cast<uint32_t>(ReadNode(in).value());
    }
  }
  if (verb == Admin::Verb::kDrain) admin.lasts = ReadLasts(in);
  if (verb != Admin::Verb::kPolicy) return admin;
  Limits limits{1, 15, "1 to 15 replicas, the smaller number first"};
  limits.least = admin.replicas.least = static_cast<uint32_t>(ReadWhole(in, limits));
  admin.replicas.most =
      static_cast<uint32_t>(in.Accept("..") ? ReadWhole(in, limits) : limits.least);
  if (!in.Accept("replica")) in.Expect("replicas");
  return admin;
}

Event ReadEvent(LineReader& in) {
  if (in.Accept("swap")) return ReadSwap(in);
  if (in.Accept("kill")) {
    Process who = ReadProcess(in, true);
    return Kill{who, ReadLasts(in)};
  }
  if (in.Accept("crash")) {
    Process who = ReadProcess(in, true);
    return Kill{who, ReadLasts(in), /*power=*/true};
  }
  if (in.Accept("pause")) {
    Process who = ReadProcess(in, false);
    return Pause{who, ReadLasts(in)};
  }
  if (in.Accept("cut")) return ReadCut(in, /*refuses=*/false);
  if (in.Accept("lose")) return ReadLose(in);
  if (in.Accept("disk")) return ReadDisk(in);
  if (in.Accept("clock")) return ReadClock(in);
  if (in.Accept("restart")) return ReadRestart(in);
  if (in.Accept("trim")) return Trim{};
  if (in.Accept("slow")) return ReadSlow(in);
  for (size_t verb = 0; verb < kAdminVerbs.size(); ++verb) {
    if (in.Accept(kAdminVerbs[verb])) return ReadAdmin(in, static_cast<Admin::Verb>(verb));
  }
  if (in.Accept("refuse")) return ReadCut(in, /*refuses=*/true);
  if (in.Accept("load")) return ReadLoad(in);
  if (in.Accept("outage")) return Outage{ReadLasts(in)};
  if (in.Accept("secure")) return Secure{};
  if (in.Accept("throttle")) return Throttle{ReadBandwidth(in), ReadLasts(in)};
  if (in.Accept("firewall")) return Firewall{ReadProcess(in, false), ReadLasts(in)};
  if (in.Accept("phase")) return Phase{in.ExpectName("a name for the phase")};
  if (in.Accept("heal")) return Heal{};
  in.Expect("end");
  return End{};
}

// `2/3`. False: what follows is how often an event happens, as `2/s`, or no number at all.
bool AcceptReplication(LineReader& in, Place* place) {
  size_t start = in.place();
  if (in.AcceptNumber("a quorum such as 2/3").empty()) return false;
  bool is = in.Accept("/") && !in.Accept("s");
  in.GoBack(start);
  if (!is) return false;
  place->write_quorum = static_cast<uint32_t>(ReadWhole(in, {1, 15, "a write quorum of 1 to 15"}));
  in.Expect("/");
  Limits replicas{place->write_quorum, 15, "up to 15 replicas, and no fewer than the write quorum"};
  place->replicas = static_cast<uint32_t>(ReadWhole(in, replicas));
  return true;
}

// False: no option of the policy follows that `place` does not have yet.
bool AcceptPolicy(LineReader& in, Place* place) {
  if (place->least_copies == 0 && in.Accept("least")) {
    in.Expect("copies");
    place->least_copies = static_cast<uint32_t>(ReadWhole(in, {1, 15, "1 to 15 copies"}));
  } else if (place->stripes == 0 && in.Accept("stripes")) {
    place->stripes = static_cast<uint32_t>(ReadWhole(in, {1, 16, "1 to 16 stripes"}));
  } else if (place->acceptors.empty() && in.Accept("acceptors")) {
    place->acceptors = ReadNodes(in);
  } else if (place->learners.empty() && in.Accept("learners")) {
    place->learners = ReadNodes(in);
  } else if (!place->strict_zones && in.Accept("strict")) {
    in.Expect("zones");
    place->strict_zones = true;
  } else {
    return place->replicas == 0 && AcceptReplication(in, place);
  }
  return true;
}

When ReadWhen(LineReader& in) {
  if (in.Accept("every")) return Every{ReadTime(in, kShortestPeriod)};
  if (in.Accept("when")) {
    WhenReaches when;
    when.message = in.ExpectName("a message type such as seal");
    in.Expect("reaches");
    when.node = ReadNode(in);
    return when;
  }
  if (in.Accept("sometimes")) return Sometimes{};
  return At{ReadTime(in)};
}

}  // namespace

Place ReadPlace(LineReader& in) {
  Place place;
  for (;;) {
    size_t comma = in.place();
    if (!in.Accept(",")) return place;
    if (place.led_by == NodeId() && in.Accept("led")) {
      in.Expect("by");
      place.led_by = ReadNode(in);
    } else if (place.on.empty() && in.Accept("on")) {
      place.on = ReadNodes(in);
    } else if (AcceptPolicy(in, &place)) {
      continue;
    } else if (!in.AcceptNumber("how often").empty()) {
      in.GoBack(comma);  // that is not about the place
      return place;
    } else {
      in.Wrong();
    }
  }
}

TimedEvent ReadTimedEvent(LineReader& in) {
  TimedEvent event;
  event.when = ReadWhen(in);
  size_t what = in.place();
  event.event = ReadEvent(in);
  bool once = std::holds_alternative<Phase>(event.event);
  bool at_a_time = std::holds_alternative<End>(event.event);
  if (at_a_time && !std::holds_alternative<At>(event.when)) {
    in.WrongSince(what, "'end' at a fixed time, such as 10s end");
  }
  if (once && Repeats(event.when)) in.WrongSince(what, "an event that can repeat");
  if (auto* sometimes = std::get_if<Sometimes>(&event.when)) {
    in.Expect(",");
    sometimes->a_second = ReadDecimal(in, kASecond);
    in.Expect("/");
    in.Expect("s");
  }
  return event;
}

}  // namespace vlog::scenario
