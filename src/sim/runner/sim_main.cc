#include "sim/runner/sim_main.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "base/units.h"
#include "base/user_text.h"
#include "env/real/child_runs.h"
#include "registry/registry.h"
#include "sim/runner/arguments.h"
#include "sim/runner/built_in_runs.h"
#include "sim/runner/play.h"
#include "sim/runner/sim.h"

namespace vlog::testing {

namespace {

// Turns a duration into the number of `unit` that the flag stores. Bare numbers pass.
CLI::Validator InUnit(const char* unit) {
  auto convert = [unit](std::string& text) {
    if (StatusOr<Duration> time = units::ParseDuration(text); time.ok()) {
      text = absl::StrFormat(
          "%.12g", static_cast<double>(time->count()) / static_cast<double>(units::TimeUnit(unit)));
    }
    return std::string();
  };
  return {convert, ""};
}

// What the command line fills; some of it still has to be read.
struct LabArguments {
  PlayOptions play;
  std::string seeds;  // "20" or "7..30"; "": as many as is usual
  double shrink_minutes = 10;
  uint64_t seed = 0;
  bool list = false;
  SimRun run;
};

void AddBuiltInArguments(CLI::App& app, LabArguments* arguments) {
  SimRun& run = arguments->run;
  app.add_option("--seed", arguments->seed, "Run only this seed")->excludes("--seeds");
  app.add_flag("--trace", run.trace, "With --seed: print the history, one event per line");
  std::string built_in = "Built-in simulations";
  app.add_option("--scenario", run.name, "Run only this simulation (see --list)")->group(built_in);
  app.add_option("--seconds", run.seconds,
                 "With --seeds: time limit for each simulation, in real seconds")
      ->transform(InUnit("s"))
      ->group(built_in);
  app.add_option("--first", run.first, "With --seeds: first seed to run")
      ->capture_default_str()
      ->group(built_in);
  app.add_flag("--stop-at-failure", run.stop_at_failure,
               "With --seeds: print each seed before running it, and stop at the first\n"
               "failure; the default of --jobs is then 1")
      ->group(built_in);
  app.add_option("--swaps-a-pair", run.swaps_a_pair,
                 "With --seeds: stop after this many swaps under load for every pair of\n"
                 "loglet types; fail if the seeds run out first (cluster-kinds)")
      ->group(built_in);
  app.add_flag("--list", arguments->list, "List the built-in simulations")->group(built_in);
}

void AddArguments(CLI::App& app, LabArguments* arguments) {
  PlayOptions& play = arguments->play;
  app.add_option("FILE", play.files,
                 "Scenario files (see docs/experiment/scenarios.md), or names of built-in\n"
                 "simulations of a cluster");
  app.add_option("--seeds", arguments->seeds,
                 "Number of seeds to run for each scenario, or a range A..B");
  app.add_option("--set", play.set,
                 "NAME=VALUE: run only this value of the variable in 'each NAME'")
      ->take_all()
      ->expected(1);
  app.add_option("--jobs", play.jobs, "Number of parallel runs (default: one per processor)")
      ->check(CLI::Range(1, 64));
  app.add_option("--replay", play.replay,
                 "Replay a failed run, using the key printed with the failure");
  app.add_option("--json", play.trace,
                 "Write a trace of the first failed run (or the first run, if none\n"
                 "fails) to this file, for 'vlog report'");
  app.add_option("--history", play.history,
                 "Write the history of the same run to this file, for 'vlog check'");
  app.add_option("--csv", play.csv, "Write the figures of every run to this file");
  app.add_option("--results", play.results,
                 "Write the figures of every run to this file, for 'vlog report'");
  app.add_flag("--by-host", play.by_host,
               "Also print the bytes that each host sent, received and wrote");
  app.add_option("--shrink", arguments->shrink_minutes,
                 "Minutes to spend minimizing a failing scenario (0 disables this)")
      ->transform(InUnit("min"))
      ->capture_default_str()
      ->check(CLI::Range(0.0, 1e6));
  app.add_option("--smallest", play.smallest, "Also write the minimized scenario to this file");
  app.add_flag("--coverage", play.coverage,
               "Count the injected faults by type, and fail if a type never occurred");
}

StatusOr<PlayOptions> ReadArguments(const LabArguments& arguments) {
  PlayOptions play = arguments.play;
  play.shrink_for = std::chrono::duration_cast<Duration>(
      std::chrono::duration<double, std::ratio<60>>(arguments.shrink_minutes));
  for (const std::string& output : {play.csv, play.results}) {
    if (output == "-") return absl::InvalidArgumentError("--csv and --results need a file");
    if (std::ranges::count(play.files, output) == 0) continue;
    return absl::InvalidArgumentError(output + " is a scenario; name another file for the results");
  }
  if (!play.csv.empty() && play.csv == play.results) {
    return absl::InvalidArgumentError("--csv and --results need different files");
  }
  if (arguments.seeds.empty()) return play;
  size_t dots = arguments.seeds.find("..");
  bool range = dots != std::string::npos;
  uint64_t last = 0;
  play.first = 1;
  bool read = absl::SimpleAtoi(arguments.seeds.substr(range ? dots + 2 : 0), &last) &&
              (!range || absl::SimpleAtoi(arguments.seeds.substr(0, dots), &play.first));
  if (!read || play.first == 0 || last < play.first) {
    return absl::InvalidArgumentError(
        "--seeds must be a count such as 20, or a range such as 7..30");
  }
  play.seeds = last - play.first + 1;
  if (play.first == 1 && arguments.seed == 0)
    play.first = std::max<uint64_t>(arguments.run.first, 1);
  if (play.seeds > UINT64_MAX - play.first)
    return absl::InvalidArgumentError(absl::StrCat("seeds must be from 1 to ", UINT64_MAX - 1));
  return play;
}

StatusOr<int> RunArguments(LabArguments lab, LabKinds kinds) {
  if (lab.list) {
    for (const SimScenario& scenario : SimScenarios())
      std::printf("%-14s %s\n", scenario.name.c_str(), scenario.about.c_str());
    return 0;
  }
  if (lab.seed != 0) lab.seeds = absl::StrCat(lab.seed, "..", lab.seed);
  StatusOr<PlayOptions> play = ReadArguments(lab);
  VLOG_RETURN_IF_ERROR(play);
  SimRun& run = lab.run;
  if (!play->files.empty()) {
    if (run.trace) play->history = "-";
    return Play(std::move(kinds), *std::move(play)).Run();
  }
  if (!run.name.empty() && FindSimScenario(run.name) == nullptr)
    return absl::InvalidArgumentError("there is no scenario '" + run.name + "'; --list names them");
  if (lab.seeds.empty())
    return absl::InvalidArgumentError(
        "specify a scenario file, --seed S or --seeds N; --help has examples");
  run.seeds = play->seeds;
  run.one_seed = lab.seed != 0;
  run.trace = run.trace && run.one_seed;
  if (play->first > 1 || run.one_seed) run.first = play->first;
  if (!run.stop_at_failure) run.jobs = env::Processors();
  if (play->jobs > 0) run.jobs = play->jobs;
  StatusOr<bool> ok = RunBuiltIn(run, kinds);
  VLOG_RETURN_IF_ERROR(ok);
  return *ok ? 0 : 4;
}

}  // namespace

int RunSimProgram(CLI::App& app, int argc, char** argv, LabKinds kinds) {
  const std::string name = app.get_name();
  app.description(
      "Run scenario files or built-in simulations (--list) in a deterministic simulator with\n"
      "fault injection and virtual time. The same scenario and seed always produce the same run.");
  app.footer(absl::StrCat("Examples:\n  ", name, " race.vlog --seeds 100\n  ", name,
                          " --seeds 200\n  ", name, " --scenario cluster --seed 17 --trace"));
  LabArguments lab;
  lab.play.program = argv[0];
  lab.run.program = name;
  AddArguments(app, &lab);
  app.add_option("--loglet", kinds.loglet,
                 "With FILE: start each log on this loglet type, and make every other swap\n"
                 "return to it")
      ->needs("FILE")
      ->check(CLI::IsMember(server::NamesOf(kinds.hosted())));
  app.add_flag("--allow-stalls", kinds.allow_stalls,
               "Do not fail a run in which a registered protocol stalls without a fault");
  for (const registry::LogletType& type : registry::Types())
    kinds.messages.insert(type.messages.begin(), type.messages.end());
  AddBuiltInArguments(app, &lab);
  Status fits = CheckArgumentLengths(argc, argv);
  try {
    if (fits.ok()) app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  StatusOr<int> code = fits.ok() ? RunArguments(std::move(lab), std::move(kinds)) : fits;
  if (!code.ok())
    std::fprintf(stderr, "%s: %s\n", name.c_str(), PrintableLines(Message(code.status())).c_str());
  return code.value_or(2);
}

int SimMain(int argc, char** argv, LabKinds kinds) {
  CLI::App app("", argv[0]);
  return RunSimProgram(app, argc, argv, std::move(kinds));
}

}  // namespace vlog::testing
