// `WHEN E`, printed.
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/scenario/events.h"
#include "sim/scenario/parse.h"
#include "sim/scenario/settings.h"
#include "sim/scenario/values.h"

namespace vlog::scenario {
namespace {

std::string Lasts(const std::optional<Span>& lasts) { return lasts ? " for " + Text(*lasts) : ""; }

std::string Text(const Process& who) {
  switch (who.role) {
    case Process::Role::kLeader:
      return "leader";
    case Process::Role::kOperator:
      return "operator";
    case Process::Role::kAny:
      return "any";
    case Process::Role::kFollower:
      return "follower";
    case Process::Role::kAll:
      return "all";
    case Process::Role::kZone:
      return "zone " + who.zone;
    case Process::Role::kClient:
      if (who.number == Process::kEvery) return who.kind + " all";
      if (!who.kind.empty())
        return who.kind + (who.number == 0 ? " any" : absl::StrCat(who.number));
      return who.number == 0 ? "client any" : absl::StrCat("client ", who.number);
    case Process::Role::kNode:
      break;
  }
  return std::to_string(who.number);
}

std::string Text(Disk::State state) {
  switch (state) {
    case Disk::State::kSlow:
      return "slow";
    case Disk::State::kFull:
      return "full";
    case Disk::State::kFails:
      return "fails";
    case Disk::State::kRots:
      return "rots";
    case Disk::State::kWiped:
      return "wiped";
    case Disk::State::kTruncated:
      return "truncated";
    case Disk::State::kMisdirects:
      return "misdirects";
    case Disk::State::kHangs:
      return "hangs";
    case Disk::State::kStale:
      return "stale";
    case Disk::State::kCloned:
      return "cloned";
    case Disk::State::kLies:
      return "lies";
    case Disk::State::kOld:
      break;
  }
  return "old";
}

struct EventPrinter {
  std::string operator()(const Swap& e) const {
    return "swap to " + absl::StrJoin(e.kinds, " ") + scenario::Text(e.place);
  }
  std::string operator()(const Kill& e) const {
    return (e.power ? "crash " : "kill ") + Text(e.who) + Lasts(e.lasts);
  }
  std::string operator()(const Pause& e) const { return "pause " + Text(e.who) + Lasts(e.lasts); }
  std::string operator()(const Cut& e) const {
    std::string who = e.who ? Text(*e.who) : e.from.empty() ? "any" : scenario::Text(e.from);
    who.insert(0, e.refuses ? "refuse " : "cut ");
    if (e.to.empty()) return who + (e.with_clients ? " with clients" : "") + Lasts(e.lasts);
    return absl::StrCat(who, e.one_way ? " > " : " | ", scenario::Text(e.to), Lasts(e.lasts));
  }
  std::string operator()(const Lose& e) const {
    return "lose " + scenario::Text(e.percent) + " %" +
           (e.node == NodeId() ? "" : absl::StrCat(" at ", e.node.value())) + Lasts(e.lasts);
  }
  std::string operator()(const Disk& e) const {
    const std::string node = e.node == NodeId() ? "any" : std::to_string(e.node.value());
    return absl::StrCat("disk ", e.who ? Text(*e.who) : node, " ", Text(e.state),
                        e.by ? " by " + scenario::Text(*e.by) : "", Lasts(e.lasts));
  }
  std::string operator()(const Clock& e) const {
    const bool back = e.by < Duration(0) || e.percent.value_or(0) < 0;
    return absl::StrCat(
        "clock ", e.who ? Text(*e.who) : std::to_string(e.node.value()), back ? " -" : " +",
        e.percent ? absl::StrCat(std::abs(*e.percent), " %") : scenario::Text(back ? -e.by : e.by));
  }
  std::string operator()(const Restart& e) const {
    return absl::StrCat("restart ", e.who ? Text(*e.who) : std::to_string(e.node.value()),
                        e.older ? " as older" : "",
                        e.version ? absl::StrCat(" as version ", *e.version) : "");
  }
  std::string operator()(const Slow& e) const {
    return absl::StrCat("slow ", Text(e.who), e.to.empty() ? "" : " | " + scenario::Text(e.to),
                        " by ", scenario::Text(e.by), Lasts(e.lasts));
  }
  std::string operator()(const Admin& e) const {
    std::string text(kAdminVerbs[static_cast<size_t>(e.verb)]);
    if (e.names_node()) return text + " " + Text(e.who) + Lasts(e.lasts);
    if (e.verb != Admin::Verb::kPolicy) return text;
    absl::StrAppend(&text, " ", e.replicas.least);
    if (e.replicas.most != e.replicas.least) absl::StrAppend(&text, "..", e.replicas.most);
    return text + (e.replicas.most == 1 ? " replica" : " replicas");
  }
  std::string operator()(const Load& e) const { return "load " + scenario::Text(e); }
  std::string operator()(const Outage& e) const { return "outage" + Lasts(e.lasts); }
  std::string operator()(const Secure&) const { return "secure"; }
  std::string operator()(const Throttle& e) const {
    return "throttle " + BandwidthText(e.bytes_per_second) + Lasts(e.lasts);
  }
  std::string operator()(const Firewall& e) const {
    return "firewall " + Text(e.who) + Lasts(e.lasts);
  }
  std::string operator()(const Trim&) const { return "trim"; }
  std::string operator()(const Phase& e) const { return "phase " + e.name; }
  std::string operator()(const Heal&) const { return "heal"; }
  std::string operator()(const End&) const { return "end"; }
};

struct WhenPrinter {
  std::string operator()(const At& when) const { return scenario::Text(when.time); }
  std::string operator()(const Every& when) const { return "every " + scenario::Text(when.period); }
  std::string operator()(const WhenReaches& when) const {
    return absl::StrCat("when ", when.message, " reaches ", when.node.value());
  }
  std::string operator()(const Sometimes&) const { return "sometimes"; }
};

}  // namespace

std::string Text(const Place& place) {
  std::string text;
  if (place.led_by != NodeId()) absl::StrAppend(&text, ", led by ", place.led_by.value());
  if (!place.on.empty()) text += ", on " + Text(place.on);
  if (place.replicas > 0) absl::StrAppend(&text, ", ", place.write_quorum, "/", place.replicas);
  if (place.least_copies > 0) absl::StrAppend(&text, ", least copies ", place.least_copies);
  if (place.stripes > 0) absl::StrAppend(&text, ", stripes ", place.stripes);
  if (!place.acceptors.empty()) text += ", acceptors " + Text(place.acceptors);
  if (!place.learners.empty()) text += ", learners " + Text(place.learners);
  if (place.strict_zones) text += ", strict zones";
  return text;
}

std::string Print(const Event& event) { return std::visit(EventPrinter(), event); }

std::string Print(const TimedEvent& event) {
  std::string text = std::visit(WhenPrinter(), event.when) + " " + Print(event.event);
  const auto* sometimes = std::get_if<Sometimes>(&event.when);
  return sometimes == nullptr ? text : text + ", " + Text(sometimes->a_second) + "/s";
}

}  // namespace vlog::scenario
