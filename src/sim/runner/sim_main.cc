#include "sim/runner/sim_main.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "base/units.h"
#include "base/user_text.h"
#include "env/real/child_runs.h"
#include "registry/registry.h"
#include "sim/runner/arguments.h"
#include "sim/runner/enumeration.h"
#include "sim/runner/play.h"
#include "sim/runner/service_run.h"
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
  bool trace = false;
  std::string scenario;
  bool enumerate = false;
  std::vector<uint32_t> nodes = {3, 4, 5};
};

void AddSeedArguments(CLI::App& app, LabArguments* arguments) {
  PlayOptions& play = arguments->play;
  app.add_option("--seed", arguments->seed, "Run only this seed")->excludes("--seeds");
  app.add_flag("--trace", arguments->trace, "With --seed: print the history, one event per line");
  app.add_option("--seconds", play.seconds, "Time limit for each simulation, in real seconds")
      ->transform(InUnit("s"));
  app.add_option("--first", play.first, "First seed to run")->capture_default_str();
  app.add_flag("--stop-at-failure", play.stop_at_failure,
               "Print each seed before running it, and stop a simulation at its first\n"
               "failure; the default of --jobs is then 1");
  app.add_option("--swaps-a-pair", play.swaps_a_pair,
                 "Stop after this many swaps under load for every pair of loglet types;\n"
                 "fail if the seeds run out first");
  app.add_option("--scenario", arguments->scenario,
                 "Without FILE: run only this built-in simulation, with brief output");
  app.add_flag("--list", arguments->list, "List the built-in simulations");
  CLI::Option* enumerate =
      app.add_flag("--enumerate", arguments->enumerate,
                   "Check that every operation ends in time, for each loglet type and quorum,\n"
                   "while the tolerated nodes are dead, frozen or distant")
          ->excludes("FILE");
  app.add_option("--nodes", arguments->nodes,
                 "With --enumerate: the cluster sizes (default: 3,4,5)")
      ->delimiter(',')
      ->check(CLI::Range(3, 7))
      ->needs(enumerate);
}

void AddArguments(CLI::App& app, LabArguments* arguments) {
  PlayOptions& play = arguments->play;
  app.add_option("FILE", play.files,
                 "Scenario files (see docs/experiment/scenarios.md), or names of built-in\n"
                 "simulations");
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
  play.first = std::clamp<uint64_t>(play.first, 1, UINT64_MAX - play.seeds);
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
    play.first = std::max<uint64_t>(arguments.play.first, 1);
  if (play.seeds > UINT64_MAX - play.first)
    return absl::InvalidArgumentError(absl::StrCat("seeds must be from 1 to ", UINT64_MAX - 1));
  return play;
}

// Those that depend on the simulation get their warnings from Play.
void WarnOfUnusedFlags(const CLI::App& app, const LabArguments& lab) {
  const auto unused = [&app](bool holds, const std::vector<std::string>& flags, const char* when) {
    for (const std::string& flag : flags) {
      if (holds && app.count(flag) > 0)
        std::fprintf(stderr, "%s: warning: %s has no effect %s\n", app.get_name().c_str(),
                     flag.c_str(), when);
    }
  };
  for (const CLI::Option* option : app.get_options())
    unused(lab.list && option->get_name() != "--list", {option->get_name()}, "with --list");
  if (lab.list) return;
  for (const CLI::Option* option : app.get_options()) {
    const std::string flag = option->get_name();
    const bool applies = flag == "--enumerate" || flag == "--nodes" || flag == "--jobs" ||
                         flag == "--loglet" || flag.starts_with("--allow-");
    unused(lab.enumerate && !applies, {flag}, "with --enumerate");
  }
  if (lab.enumerate) return;
  const bool files = !lab.play.files.empty();
  const bool range = lab.seeds.find("..") != std::string::npos && !lab.seeds.starts_with("1..");
  const auto built_in = [](const std::string& name) { return FindSimScenario(name) != nullptr; };
  unused(std::ranges::all_of(lab.play.files, built_in), {"--set"}, "in a built-in simulation");
  unused(files, {"--scenario"}, "with a FILE");
  unused(!files && lab.seed == 0, {"--trace"}, "without --seed");
  unused(lab.trace && (files || lab.seed != 0), {"--history"}, "with --trace");
  unused(lab.seed == 0, {"--seed"}, "with 0, because seeds begin at 1");
  unused(range, {"--first"}, "with a range of seeds");
  unused(lab.seed != 0, {"--first", "--seconds", "--swaps-a-pair"}, "with --seed");
  unused(!lab.play.replay.empty(), {"--seed", "--seeds", "--first", "--seconds"}, "with --replay");
  unused(lab.shrink_minutes == 0, {"--smallest"}, "with --shrink 0");
}

StatusOr<int> RunArguments(const CLI::App& app, LabArguments lab, LabKinds kinds) {
  if (kinds.service != nullptr && lab.play.files.empty())
    lab.play.files.push_back(lab.scenario.empty() ? kServiceSchedule
                                                  : std::exchange(lab.scenario, ""));
  WarnOfUnusedFlags(app, lab);
  if (lab.list && kinds.service != nullptr) {
    std::printf("# The built-in simulation '%s'\n%s", kServiceSchedule,
                Declared(*kinds.service).RandomSchedule().c_str());
    return 0;
  }
  if (lab.list) {
    for (const SimScenario& scenario : SimScenarios())
      std::printf("%-14s %s\n", scenario.name.c_str(), scenario.about.c_str());
    return 0;
  }
  if (lab.enumerate) return Enumerate(kinds, lab.nodes, lab.play.jobs);
  if (lab.seed != 0) lab.seeds = absl::StrCat(lab.seed, "..", lab.seed);
  StatusOr<PlayOptions> play = ReadArguments(lab);
  VLOG_RETURN_IF_ERROR(play);
  play->brief = play->files.empty();
  play->one_seed = lab.seed != 0;
  if (lab.trace && (play->one_seed || !play->brief)) play->history = "-";
  for (const char* flag : {"--coverage", "--replay", "--json", "--csv", "--results", "--by-host",
                           "--shrink", "--smallest", "--loglet", "--allow-stalls"}) {
    if (app.count(flag) > 0) play->cluster_flags.emplace_back(flag);
  }
  if (play->brief) {
    play->all = lab.scenario.empty();
    if (!play->one_seed && play->first == 1) play->first = lab.play.first;  // which may be 0
    play->program = app.get_name();
    if (app.count("--shrink") + app.count("--smallest") == 0) play->shrink_for = Duration(0);
    for (const SimScenario& each : SimScenarios()) {
      if (play->all) play->files.push_back(each.name);
    }
    if (FindSimScenario(lab.scenario) != nullptr) play->files.push_back(lab.scenario);
    if (play->files.empty())
      return absl::InvalidArgumentError("there is no scenario '" + lab.scenario +
                                        "'; --list names them");
    if (lab.seeds.empty() && (play->all || play->replay.empty()))
      return absl::InvalidArgumentError(
          "specify a scenario file, --seed S or --seeds N; --help has examples");
  }
  return Play(std::move(kinds), *std::move(play)).Run();
}

}  // namespace

int RunSimProgram(CLI::App& app, int argc, char** argv, LabKinds kinds) {
  const std::string name = app.get_name();
  app.description(
      "Run scenario files or built-in simulations (--list) in a deterministic simulator with\n"
      "fault injection and virtual time. The same version, scenario and seed produce the same "
      "run.");
  app.footer(absl::StrCat(
      "Examples:\n  ", name, " race.vlog --seeds 100\n  ", name, " --seeds 200\n  ", name,
      kinds.service == nullptr ? " --scenario cluster" : "", " --seed 17 --trace"));
  LabArguments lab;
  lab.play.program = argv[0];
  AddArguments(app, &lab);
  app.add_option("--loglet", kinds.loglet,
                 "Start each log on this loglet type, and make every other swap\n"
                 "return to it; with --enumerate, check only this type")
      ->check(CLI::IsMember(server::NamesOf(kinds.hosted())));
  app.add_flag("--allow-stalls", kinds.allow_stalls,
               "Do not fail a run in which a registered protocol stalls without a fault");
  app.add_flag("--allow-protocol-errors", kinds.allow_protocol_errors,
               "Do not fail a run in which a registered protocol throws an exception or makes an "
               "invalid send");
  for (const registry::LogletType& type : registry::Types())
    kinds.messages.insert(type.messages.begin(), type.messages.end());
  AddSeedArguments(app, &lab);
  Status fits = CheckArgumentLengths(argc, argv);
  try {
    if (fits.ok()) app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  StatusOr<int> code = fits.ok() ? RunArguments(app, std::move(lab), std::move(kinds)) : fits;
  if (!code.ok())
    std::fprintf(stderr, "%s: %s\n", name.c_str(), PrintableLines(Message(code.status())).c_str());
  return code.value_or(2);
}

int SimMain(int argc, char** argv, LabKinds kinds) {
  CLI::App app("", argv[0]);
  return RunSimProgram(app, argc, argv, std::move(kinds));
}

}  // namespace vlog::testing
