// What an operator has to do after a restore from a backup or an archive. Pure.
#ifndef VLOG_VIRTUALLOG_RESTORE_STEPS_H_
#define VLOG_VIRTUALLOG_RESTORE_STEPS_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"

namespace vlog::virtuallog {

struct RestoreSteps {
  // Adding nodes comes first, because a seek is an append. `how` follows the word "run".
  [[nodiscard]] std::vector<std::string> Sentences(const std::string& how = "") const;

  std::set<std::string> waiting;       // logs that lack their write quorum
  std::map<std::string, Lsn> cursors;  // that wait for a seek, by the log that stores each
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_RESTORE_STEPS_H_
