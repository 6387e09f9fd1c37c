// The part of a scenario that one seed runs.
#ifndef VLOG_SIM_SCENARIO_DRAW_H_
#define VLOG_SIM_SCENARIO_DRAW_H_

#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vlog::scenario {

// In `kept`, this number and the higher ones stand for events that `vary` has added.
inline constexpr size_t kDrawnEvent = SIZE_MAX / 2;

// Resolves `log any` among `kinds`. With `draw`, it keeps that share of the workloads and repeating
// events, and the archive and the certificates as often. It never keeps both lifecycle events and
// faults that destroy data, because together they can destroy the last copy. `vary` becomes
// the settings and events that it draws, in the mode that the scenario had before. `kept` receives
// the numbers that the remaining events had.
Scenario Drawn(Scenario scenario, uint64_t seed, const std::vector<std::string>& kinds,
               std::vector<size_t>* kept);

// The log starts on this loglet type, and every other swap of a repeated line returns to it.
void Prefer(const std::string& kind, Scenario* scenario);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_DRAW_H_
