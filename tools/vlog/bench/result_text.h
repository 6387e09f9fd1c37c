// A run for people: the answer as a sentence, then what it rests on. Pure.
#ifndef VLOG_TOOLS_VLOG_BENCH_RESULT_TEXT_H_
#define VLOG_TOOLS_VLOG_BENCH_RESULT_TEXT_H_

#include <string>

#include "vlog/bench/result.h"

namespace vlog::cli::bench {

// Several lines. Where the generator was late, or the rate was not reached, that comes first.
std::string ResultText(const Result& result);
// Without its figures, for one of several runs, or beside JSON on standard output.
std::string ShortResultText(const Result& result);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_RESULT_TEXT_H_
