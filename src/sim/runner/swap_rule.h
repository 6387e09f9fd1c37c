// Judges the rule that a planned swap changes only what it names.
#ifndef VLOG_SIM_RUNNER_SWAP_RULE_H_
#define VLOG_SIM_RUNNER_SWAP_RULE_H_

#include <string>

#include "loglets/copies.h"
#include "sim/scenario/event.h"

namespace vlog::testing {

inline constexpr char kSwapRule[] = "placement";

// What a swap among healthy nodes has moved although `place` does not name it; "" if nothing.
// `leader` led the old segment when the swap began; 0: no node did.
std::string FindUnnamedChange(const scenario::Place& place, const loglets::Needs& before,
                              NodeId leader, const loglets::Needs& after);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SWAP_RULE_H_
