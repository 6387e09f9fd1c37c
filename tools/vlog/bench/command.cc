#include "vlog/bench/command.h"

#include <algorithm>
#include <set>

#include "env/real/process_stats.h"
#include "env/real/text_file.h"
#include "sim/measure/swap_event.h"
#include "sim/measure/tables.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/beside/floor_server.h"
#include "vlog/bench/beside/processes.h"
#include "vlog/bench/director.h"
#include "vlog/bench/one_run.h"
#include "vlog/bench/plan_file.h"
#include "vlog/bench/result_json.h"
#include "vlog/bench/result_text.h"
#include "vlog/bench/run_files.h"
#include "vlog/bench/verdict.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {
namespace {

// Whatever else went wrong: damage is what has to be heard of.
int WorseCode(int a, int b) { return a == kDamage || b == kDamage ? kDamage : std::max(a, b); }

// Runs all variants in turn, and then all again, so that a busy minute does not hit only one.
class Sweep {
 public:
  Sweep(Shell& shell, std::vector<Arguments> variants)
      : shell_(shell), variants_(std::move(variants)) {
    for (const Arguments& each : variants_) {
      measure::Variant own{each.scenario.choices, each.scenario.log.kind,
                           each.setup.time - each.setup.warmup, each.left_out};
      own.left_out.insert(own.left_out.end(), each.not_checked.begin(), each.not_checked.end());
      own.mode = each.setup.ModeName();
      if (!each.beside.empty()) own.choices.push_back({"system", "vlog"});
      compared_.variants.push_back(own);
      for (const std::string& peer : each.beside) {
        own.choices.back().value = own.kind = peer;
        compared_.variants.push_back(own);
      }
    }
  }

  int Run() {
    bool goes_on = true;
    for (size_t i = 0; goes_on && i < first_.runs * variants_.size(); ++i)
      goes_on = RunVariant(i % variants_.size(), i / variants_.size() + 1);
    if (single_) return code_;
    shell_.out().Write(first_.json == "-" ? measure::ComparisonJson({compared_})
                                          : Tables(compared_, /*detailed=*/true));
    shell_.out().Flush();
    if (written_ && !first_.report.empty())
      Say("wrote " + first_.report + "; open it in a browser");
    return code_;
  }

 private:
  // False: no other run follows.
  bool RunVariant(size_t index, uint64_t round) {
    measure::Variant* variant = &compared_.variants[index * (1 + first_.beside.size())];
    const uint64_t seed = variants_[index].setup.seed = first_seed_ + round - 1;
    if (!single_)
      Tell(absl::StrCat(variant->Label(), ", run ", round, " of ", first_.runs, ", seed ", seed,
                        "\n"));
    RunOutcome outcome;
    const int failed = RunOnce(shell_.arguments(), variants_[index], &outcome);
    code_ = WorseCode(code_, failed);
    if (failed != kDone) return false;
    const Result& result = outcome.result;
    for (size_t i = 0; i <= first_.beside.size(); ++i)
      variant[i].scenario = result.setup.planned ? result.setup.scenario : result.setup.command;
    // Later runs keep the rate that the first has chosen.
    variants_[index].setup.rate = result.setup.rate;
    variants_[index].rate_given = true;
    const ExitCode code = ExitCodeOf(result, result.expectations);
    code_ = WorseCode(WorseCode(code_, code), outcome.interrupted ? kInterrupted : kDone);
    if (!outcome.interrupted)
      variant->Add({seed, code == kDone, result.failed, result.figures, result.started});
    for (const PeerResult& peer : result.beside) (++variant)->Add({seed, true, 0, peer.figures});
    if (!single_) Tell(ShortResultText(result) + "\n");
    Status written = single_ ? TellAll(outcome) : absl::OkStatus();
    if (written.ok()) written = WriteComparison(first_, compared_, /*as_result=*/!single_);
    written_ = written.ok();
    if (!written_) code_ = WorseCode(code_, Fail(written));
    return written_ && !outcome.interrupted;
  }

  Status TellAll(const RunOutcome& outcome) {
    const bool files = !first_.json.empty() || !first_.report.empty();
    const std::string json = files ? ResultJson(outcome.result) : "";
    if (first_.json == "-") shell_.out().Line(json);
    Tell(first_.json == "-" ? ShortResultText(outcome.result) : ResultText(outcome.result));
    return WriteRunFiles(first_, json, outcome.messages);
  }

  void Tell(const std::string& text) {
    if (first_.json == "-") std::fputs(text.c_str(), stderr);
    if (first_.json != "-") shell_.out().Write(text);
    shell_.out().Flush();
  }

  Shell& shell_;
  std::vector<Arguments> variants_;
  const Arguments& first_ = variants_.front();
  const uint64_t first_seed_ = first_.setup.seed;
  const bool single_ = variants_.size() * first_.runs == 1;
  measure::ComparedFile compared_{first_.plan.empty() ? "vlog bench" : first_.plan,
                                  /*simulated=*/false,
                                  {},
                                  env::ThisVersion(),
                                  env::ThisMachine().Text()};
  int code_ = kDone;
  bool written_ = false;
};

// Whoever waits for a run learns at its start that a figure will be missing.
Status CheckPeers(const GlobalArguments& global, const Arguments& arguments) {
  if (!arguments.beside.empty() && !global.cluster.empty()) {
    return absl::InvalidArgumentError(
        "--beside starts servers on this machine, and compares them with three nodes here: leave "
        "out --cluster");
  }
  for (const std::string& name : arguments.beside) {
    StatusOr<std::string> program = beside::FindProgram(beside::PeerNamed(name));
    if (!program.ok()) Say("left out: " + Message(program.status()));
  }
  return absl::OkStatus();
}

// All that is wrong with any variant shows before the first one runs.
StatusOr<std::vector<Arguments>> VariantsOf(const GlobalArguments& global, const Arguments& given) {
  const bool own = global.cluster.empty();
  StatusOr<std::vector<Arguments>> variants = std::vector<Arguments>{given};
  if (!given.plan.empty()) {
    StatusOr<std::string> text = env::ReadUserFile(given.plan, scenario::kMostFileMib);
    variants = text.ok() ? ReadPlan(*text, given, own) : text.status();
  }
  VLOG_RETURN_IF_ERROR(variants);
  if (!given.messages.empty() && !own)
    return absl::InvalidArgumentError(
        "--messages needs nodes that the bench starts itself: leave out --cluster");
  if (!given.messages.empty() && variants->size() * given.runs > 1)
    return absl::InvalidArgumentError(
        "--messages traces one run: choose one variant with --set, and leave out --runs");
  std::set<std::string> said;
  for (Arguments& each : *variants) {
    // A fresh read is what an engine makes slowest.
    if (!global.engine.empty() && each.setup.tails == 0 && !given.calm && !each.scenario.Measures())
      each.setup.tails = kEngineTails;
    Status good = Check(each, own);
    if (good.ok() && own) good = CheckEvents(global, each);
    if (!good.ok()) return given.plan.empty() ? good : Annotate(good, given.plan);
    for (const std::string& line : each.left_out) said.insert("left out (simulator only): " + line);
    for (const std::string& line : each.not_checked) said.insert("not checked: " + line);
  }
  for (const std::string& line : said) Say(line);
  return variants;
}

Status CheckWhere(const GlobalArguments& arguments) {
  if (!arguments.directory.empty()) {
    return absl::InvalidArgumentError(
        "'vlog bench' needs a cluster: use --cluster HOST:PORT, or omit --dir to start three local "
        "nodes");
  }
  if (!arguments.log_named) return absl::OkStatus();
  return absl::InvalidArgumentError("'vlog bench' creates its own log: leave out --log");
}

Task<int> RunOneSwap(Shell& shell, std::string text) {
  const StatusOr<scenario::TimedEvent> timed = scenario::ParseTimedEvent(text);
  const auto* swap = timed.ok() ? std::get_if<scenario::Swap>(&timed->event) : nullptr;
  if (swap == nullptr) co_return Fail(absl::InvalidArgumentError("--run-swap needs a swap event"));
  const StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  measure::SwapEvent event{*swap, Means().reason};
  const Status done = co_await measure::RunSwap(*log, std::move(event));
  co_return done.ok() ? kDone : Fail(done);
}

}  // namespace
}  // namespace vlog::cli::bench

namespace vlog::cli {

int RunBench(Shell& shell, bench::Arguments arguments) {
  if (!arguments.floor.empty()) return Fail(bench::beside::ServeFloor(arguments.floor));
  if (!arguments.swap.empty()) return shell.Run(bench::RunOneSwap(shell, arguments.swap));
  env::RaiseOpenFileLimit();  // each reader may have connections of its own
  if (shell.arguments().words == std::vector<std::string>{"bench"}) {
    arguments.report = bench::kUsualReport;
    Status writable = bench::CheckRunFiles(arguments);
    if (!writable.ok()) {
      Say("no HTML report will be written: " + Message(writable));
      arguments.report.clear();
    }
  }
  if (Status here = bench::CheckWhere(shell.arguments()); !here.ok()) return Fail(here);
  StatusOr<std::vector<bench::Arguments>> variants =
      bench::VariantsOf(shell.arguments(), arguments);
  Status good = variants.status();
  if (good.ok()) good = bench::CheckPeers(shell.arguments(), arguments);
  if (good.ok()) good = bench::CheckRunFiles(arguments);
  if (!good.ok()) return Fail(good);
  const int code = bench::Sweep(shell, *std::move(variants)).Run();
  if (shell.out().status().ok() || shell.out().closed()) return code;
  return bench::WorseCode(code, Fail(shell.out().status()));
}

}  // namespace vlog::cli
