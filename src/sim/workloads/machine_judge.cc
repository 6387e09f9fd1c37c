#include "sim/workloads/machine_judge.h"

#include <algorithm>
#include <iterator>

namespace vlog::testing {

void MachineJudge::Applied(Lsn at, const std::string& command, uint64_t state) {
  auto [entry, first] = entries_.try_emplace(at, Entry{command, state});
  if (!first && (entry->second.command != command || entry->second.state != state)) {
    Fail("replicas differ at entry " + std::to_string(at.value()) + ": '" + command + "' and '" +
         entry->second.command + "'");
  }
  auto [place, once] = places_.try_emplace(command, at);
  if (!once && place->second != at) Fail("'" + command + "' was applied twice");
  if (refused_.contains(command)) Fail("'" + command + "' was applied after it was rejected");
}

void MachineJudge::Spanned(Lsn began, Lsn from, Lsn to, const std::string& what) {
  if (from < began) {
    Fail(what + " at " + std::to_string(from.value()) +
         " is ordered before an earlier operation that completed at " +
         std::to_string(began.value()));
  }
  ended_ = std::max(ended_, to);
}

void MachineJudge::Wrote(Lsn began, const std::string& command, Lsn at, uint64_t state) {
  auto entry = entries_.find(at);
  bool same =
      entry != entries_.end() && entry->second.command == command && entry->second.state == state;
  if (!same) Fail("the result of '" + command + "' does not match its log entry");
  Spanned(began, at, at + 1, "the write '" + command + "'");
}

void MachineJudge::Read(Lsn began, Lsn position, uint64_t state) {
  auto behind = entries_.lower_bound(position);
  uint64_t expected = behind == entries_.begin() ? 0 : std::prev(behind)->second.state;
  if (state != expected) {
    Fail("a read at " + std::to_string(position.value()) +
         " saw a state that does not match the log");
  }
  Spanned(began, position, position, "a read");
}

void MachineJudge::SawTicks(Lsn position, Lsn seen) {
  const auto missed = ticks_.lower_bound(seen);
  if (missed != ticks_.end() && *missed < position)
    Fail("a read missed the timer that ran at entry " + std::to_string(missed->value()));
}

void MachineJudge::Refused(const std::string& command) {
  if (places_.contains(command)) Fail("'" + command + "' was rejected after it was applied");
  refused_.insert(command);
}

}  // namespace vlog::testing
