#include "sim/runner/replica_agreement.h"

#include "absl/strings/str_cat.h"
#include "sim/workloads/machine_driver.h"

namespace vlog::testing {
namespace {

// A state is sampled after one entry for each so many of its bytes.
constexpr size_t kStateBytesAnEntry = 256;

}  // namespace

std::string ReplicaAgreement::Compare(const env::AppliedEntry& entry) {
  Machine& machine = machines_[entry.machine];
  const auto differs = [&entry](const char* what, std::map<Lsn, Seen>& all,
                                const std::string& own) {
    const Seen& first = all.try_emplace(entry.lsn, Seen{entry.process, own}).first->second;
    if (first.value == own) return std::string();
    return absl::StrCat("for ", entry.machine, ", ", entry.process, " has the ", what, " ",
                        DifferenceText(own, first.value), ", which ", first.process, " had at LSN ",
                        entry.lsn.value());
  };
  std::string found = entry.result ? differs("result", machine.results, *entry.result) : "";
  const bool is_new = entry.lsn >= machine.next_state;
  if (!found.empty() || !entry.save || (!is_new && !machine.states.contains(entry.lsn)))
    return found;
  const std::string state = entry.save();
  if (is_new) machine.next_state = entry.lsn + 1 + state.size() / kStateBytesAnEntry;
  return differs("state", machine.states, state);
}

}  // namespace vlog::testing
