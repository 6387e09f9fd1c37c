#include "sim/trace/run_event.h"

#include <array>
#include <string_view>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/user_text.h"

namespace vlog::trace {
namespace {

template <typename... Kinds>
bool IsOneOf(const scenario::Event& event) {
  return (std::holds_alternative<Kinds>(event) || ...);
}

}  // namespace

const char* ToString(RunEvent::Type type) {
  constexpr std::array kNames = {"fault", "swap", "failover", "election", "other"};
  return kNames.at(static_cast<size_t>(type));
}

const char* ToString(RunEvent::Source source) {
  constexpr std::array kNames = {"plan", "console", "cluster", "client"};
  return kNames.at(static_cast<size_t>(source));
}

RunEvent::Type TypeOf(const scenario::Event& event) {
  if (IsOneOf<scenario::Swap>(event)) return RunEvent::Type::kSwap;
  return IsOneOf<scenario::Phase, scenario::Heal, scenario::End, scenario::Trim, scenario::Load,
                 scenario::Admin, scenario::Secure>(event)
             ? RunEvent::Type::kOther
             : RunEvent::Type::kFault;
}

std::string LeaderName(NodeId node) {
  return node == NodeId() ? "" : absl::StrCat("node ", node.value());
}

void AddCause(const RunEvent& event, JsonObject* json) {
  json->Text("type", ToString(event.type)).Text("source", ToString(event.source));
  if (!event.leader.empty()) json->Text("new_leader", event.leader);
}

std::string EventLines(const std::vector<RunEvent>& events) {
  std::string text;
  for (const RunEvent& event : events) {
    absl::StrAppendFormat(&text, "  %8.3f s  %-7s  %s%s\n",
                          std::chrono::duration<double>(event.at).count(), ToString(event.source),
                          Printable(event.text),
                          event.leader.empty() ? "" : "; " + Printable(event.leader) + " leads");
  }
  return text;
}

EventTotals EventTotals::Of(const std::vector<RunEvent>& events) {
  std::array<uint64_t, 5> counts = {};
  for (const RunEvent& event : events) ++counts.at(static_cast<size_t>(event.type));
  return {counts[0], counts[1], counts[2], counts[3]};
}

void EventTotals::Add(const EventTotals& other) {
  faults += other.faults;
  swaps += other.swaps;
  failovers += other.failovers;
  elections += other.elections;
}

std::string EventTotals::Text() const {
  std::string text;
  for (const auto& [plural, count] : Values()) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", count, " ", plural);
    if (count == 1) text.pop_back();
  }
  return text;
}

}  // namespace vlog::trace
