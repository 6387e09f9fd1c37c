// Judges replicas of a state machine: all apply the same commands at the same entries with the same
// effects, each command once, and what clients are told fits one order. Exact, and linear in time.
#ifndef VLOG_SIM_WORKLOADS_MACHINE_JUDGE_H_
#define VLOG_SIM_WORKLOADS_MACHINE_JUDGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/ids.h"

namespace vlog::testing {

class MachineJudge {
 public:
  // A replica applied `command`, and its state then is `state`.
  void Applied(Lsn at, const std::string& command, uint64_t state);

  // A call that begins now is given what Began() says. A write at entry l spans [l, l + 1], a read
  // at position q spans [q, q]: nothing may begin before what had ended at its call.
  Lsn Began() const { return ended_; }
  void Wrote(Lsn began, const std::string& command, Lsn at, uint64_t state);
  // `state`: the one right below `position`.
  void Read(Lsn began, Lsn position, uint64_t state);
  // The call said that it is applied nowhere.
  void Refused(const std::string& command);

  // A replica ran a timer at this entry.
  void Ticked(Lsn at) { ticks_.insert(at); }
  // The position after the last timer that any replica has run.
  Lsn ticks_end() const { return ticks_.empty() ? Lsn() : *ticks_.rbegin() + 1; }
  // A state that must show all timers below `position` shows those below `seen`.
  void SawTicks(Lsn position, Lsn seen);

  const std::string& violation() const { return violation_; }
  size_t commands() const { return entries_.size(); }

 private:
  void Fail(const std::string& what) {
    if (violation_.empty()) violation_ = what;
  }
  void Spanned(Lsn began, Lsn from, Lsn to, const std::string& what);

  struct Entry {
    std::string command;
    uint64_t state;
  };
  std::map<Lsn, Entry> entries_;
  std::map<std::string, Lsn> places_;  // of each command
  std::set<std::string> refused_;
  std::set<Lsn> ticks_;
  Lsn ended_;  // the highest end of a call that has ended
  std::string violation_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_MACHINE_JUDGE_H_
