// How the settings and expectations of a scenario stand in their lines.
#ifndef VLOG_SIM_SCENARIO_SETTINGS_H_
#define VLOG_SIM_SCENARIO_SETTINGS_H_

#include <cstdint>
#include <string>

#include "sim/scenario/line_reader.h"
#include "sim/scenario/scenario.h"

namespace vlog::scenario {

// Each reads what stands behind its first word: `nodes`, `log`, `write`, `read`, `expect`.
uint32_t ReadNodeCount(LineReader& in);
Log ReadLog(LineReader& in);
Writers ReadWriters(LineReader& in);
Load ReadLoad(LineReader& in);
Run ReadRun(LineReader& in);
uint32_t ReadReaders(LineReader& in);
void ReadDelays(LineReader& in, Scenario* scenario);
std::vector<Zone> ReadZones(LineReader& in);
uint64_t ReadBandwidth(LineReader& in);
uint64_t ReadBatchSize(LineReader& in);
Disks ReadDisks(LineReader& in);
std::set<Aspect> ReadAspects(LineReader& in);  // none for `all`
ProtocolLimits ReadLimits(LineReader& in);
Expectation ReadExpectation(LineReader& in);

std::string Text(const Writers& writers);
std::string Text(const Load& load);
std::string Text(const std::vector<Zone>& zones);
std::string Text(const Disks& disks);
std::string Text(const Run& run);
std::string Text(const std::set<Aspect>& aspects);
std::string Text(const ProtocolLimits& limits);
std::string BandwidthText(uint64_t bytes_per_second);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_SETTINGS_H_
