// Whether a run went as it should: what --expect asked for, and the exit code. Pure.
#ifndef VLOG_TOOLS_VLOG_BENCH_JUDGE_H_
#define VLOG_TOOLS_VLOG_BENCH_JUDGE_H_

#include <string>
#include <vector>

#include "sim/scenario/scenario.h"
#include "vlog/bench/result.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {

// kInvalidArgument: only a simulation can tell.
Status CheckExpectation(const scenario::Expectation& expectation);
// REQUIRES: CheckExpectation() was OK.
Judgement Judge(const scenario::Expectation& expectation, const Result& result);

// kDamage: a record was lost, doubled or reordered. kUnknownOutcome: of an append or a swap.
// kNotDone: a swap failed, an append did, or something was not as expected.
ExitCode ExitCodeOf(const Result& result, const std::vector<Judgement>& judgements);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_JUDGE_H_
