// A simulated process that opens a directory only to read it, while nobody writes.
#ifndef VLOG_SIM_WORKLOADS_READER_PROCESS_H_
#define VLOG_SIM_WORKLOADS_READER_PROCESS_H_

#include <string>
#include <vector>

#include "embedded/directory.h"
#include "env/sim/sim_env.h"
#include "sim/world/history_recorder.h"

namespace vlog::testing {

// Checks the tail of each log and reads all of it, written down under `name`, which is used once.
// kNotFound: there is no directory or no such log. kInternal: it does not end, or it has changed
// the disk.
Status ReadInOtherProcess(env::SimWorld& world, env::SimDiskImage& image,
                          embedded::DirectoryOptions options, const std::vector<std::string>& logs,
                          const std::string& name, HistoryRecorder& history);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_READER_PROCESS_H_
