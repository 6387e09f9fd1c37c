// The logs of a scenario, and what happens to them before its start and after its end.
#ifndef VLOG_SIM_RUNNER_OTHER_LOGS_H_
#define VLOG_SIM_RUNNER_OTHER_LOGS_H_

#include <string>
#include <vector>

#include "sim/world/history_recorder.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

// The log that `leader`, the diagram and the expectations are about: that of the first workload if
// there are no writers and readers.
std::string WatchedLog(const scenario::Scenario& scenario);
// Of a writer or reader, from 1. They are spread evenly over `logs`.
std::string LogOfClient(const scenario::Scenario& scenario, uint32_t number);
// Those of all writers and readers, and kLabLog.
std::vector<std::string> PlainLogs(const scenario::Scenario& scenario);

// Creates the logs, with their archives.
Task<Status> CreateLogs(LabClient* client, const scenario::Scenario* scenario,
                        std::vector<std::string> logs);
// Each log that no client uses must hold `count` records, and gets one more.
Task<Status> ExtendIdleLogs(LabClient* client, const scenario::Scenario* scenario, uint64_t count);
// Each archive reaches its log's tail, and all of its objects are intact.
Task<Status> CheckArchives(LabClient* client, std::vector<std::string> logs);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_OTHER_LOGS_H_
