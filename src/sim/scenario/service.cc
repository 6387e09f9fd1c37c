#include "sim/scenario/service.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "sim/scenario/line_reader.h"

namespace vlog::scenario {
namespace {

constexpr uint32_t kMostOfAKind = 100;

constexpr std::string_view kNodeFaults = R"(vary       all
draw       60 %
log        any

sometimes  swap to any, 0.5/s
sometimes  crash any for 20..600ms, 0.2/s
sometimes  kill leader for 20..600ms, 0.2/s
sometimes  pause any for 0.7..3s, 0.2/s
sometimes  cut any for 0.7..3s, 0.3/s
sometimes  cut leader > 1 2 3 for 0.1..1s, 0.1/s
sometimes  slow any by 10..100ms for 0.5..2s, 0.2/s
sometimes  lose 2 % for 0.1..0.5s, 0.3/s
)";

constexpr const char* kKindFaults = R"(
sometimes  kill $0 any for 1..500ms, 0.2/s
sometimes  pause $0 any for 0.7..3s, 0.2/s
sometimes  cut $0 any for 0.7..3s, 0.2/s
sometimes  refuse $0 any for 1..20ms, 1/s
sometimes  clock $0 any +1h, 0.05/s
sometimes  clock $0 any -1h, 0.05/s
)";

}  // namespace

std::vector<ServiceProcess> Service::Processes(uint32_t nodes) const {
  std::vector<ServiceProcess> all;
  for (const ProcessKind& kind : kinds) {
    for (uint32_t number = 1; number <= (kind.count == 0 ? nodes : kind.count); ++number)
      all.push_back({kind.name, number, kind.count == 0 ? number : 0});
  }
  return all;
}

Status Service::CheckKinds() const {
  // The words of events, and the names of the simulator's own hosts.
  std::set<std::string> taken = {"all",  "any",      "follower", "leader", "n",
                                 "node", "operator", "reader",   "writer", "zone"};
  for (const auto& [name, count] : kinds) {
    const auto fits = [](char c) { return absl::ascii_isalpha(c) || c == '_'; };
    if (NameLength(name) == 0 || !std::ranges::all_of(name, fits)) {
      return absl::InvalidArgumentError("the kind " + Quoted(name) +
                                        " needs a name of letters and underscores");
    }
    if (!taken.insert(name).second) {
      return absl::InvalidArgumentError("the name " + Quoted(name) +
                                        " is taken by the simulator or by another kind; rename it");
    }
    if (count > kMostOfAKind) {
      return absl::InvalidArgumentError(
          absl::StrCat("the kind ", Quoted(name), " can have up to ", kMostOfAKind, " processes"));
    }
  }
  return absl::OkStatus();
}

std::string Service::RandomSchedule() const {
  std::string text(kNodeFaults);
  for (const ProcessKind& kind : kinds) absl::SubstituteAndAppend(&text, kKindFaults, kind.name);
  return text + "\n10s        end\n";
}

}  // namespace vlog::scenario
