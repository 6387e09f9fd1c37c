// vlog-sim: logs and their clients in the simulated world, from a seed.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <string>

#include "base/user_text.h"
#include "help/layout.h"
#include "lab/arguments.h"
#include "vlog_sim/runner.h"

namespace {

using vlog::testing::LabArguments;
using vlog::testing::Play;
using vlog::testing::PlayOptions;
using vlog::testing::SimScenario;
using vlog::testing::SimScenarios;
using vlog::tools::RunOneSeed;
using vlog::tools::ScenarioRunner;
using vlog::tools::SimRun;

int Refuse(const std::string& why) {
  std::fprintf(stderr, "vlog-sim: %s\n", vlog::PrintableLines(why).c_str());
  return 2;
}

void PrintScenarios() {
  for (const SimScenario& scenario : SimScenarios()) {
    std::printf("%-14s %s\n", scenario.name.c_str(), scenario.about.c_str());
  }
}

// `name`: one scenario, or "" for all. False if one fails.
bool RunScenarios(const std::string& name, const SimRun& run) {
  auto start = std::chrono::steady_clock::now();
  bool ok = true;
  uint64_t seeds = 0;
  for (const SimScenario& scenario : SimScenarios()) {
    if (!name.empty() && scenario.name != name) continue;
    ScenarioRunner runner(scenario, run);
    ok &= runner.Run();
    seeds += runner.seeds_run();
  }
  std::chrono::duration<double> spent = std::chrono::steady_clock::now() - start;
  std::printf("simulated %" PRIu64 " seeds in %.0f s: %.1f seeds a second\n", seeds, spent.count(),
              static_cast<double>(seeds) / spent.count());
  return ok;
}

bool RunSeed(const std::string& name, uint64_t seed, bool trace) {
  bool ok = true;
  for (const SimScenario& scenario : SimScenarios()) {
    if (name.empty() || scenario.name == name) ok &= RunOneSeed(scenario, seed, trace);
  }
  return ok;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app{
      "Run scenario files or built-in simulations (--list) in a deterministic simulator with\n"
      "fault injection and virtual time. The same scenario and seed always produce the same run."};
  app.formatter(std::make_shared<vlog::tools::HelpLayout>());
  app.name("vlog-sim")->set_version_flag("--version", VLOG_VERSION);
  uint64_t seed = 0;
  SimRun run;
  std::string name;
  bool trace = false;
  bool list = false;
  LabArguments lab;
  AddArguments(app, &lab);
  app.add_option("--seed", seed, "Run only this seed")->excludes("--seeds");
  app.add_flag("--trace", trace, "With --seed: print the history, one event per line");
  std::string built_in = "Built-in simulations";
  app.add_option("--scenario", name, "Run only this simulation (see --list)")->group(built_in);
  app.add_option("--seconds", run.seconds,
                 "With --seeds: time limit for each simulation, in real seconds")
      ->group(built_in);
  app.add_option("--first", run.first, "With --seeds: first seed to run")
      ->capture_default_str()
      ->group(built_in);
  app.add_flag("--stop-at-failure", run.stop_at_failure,
               "With --seeds: print each seed before running it, and stop at the first\n"
               "failure")
      ->group(built_in);
  app.add_option("--swaps-a-pair", run.swaps_a_pair,
                 "With --seeds: stop after this many swaps under load for every pair of\n"
                 "loglet types; fail if the seeds run out first (cluster-kinds)")
      ->group(built_in);
  app.add_flag("--list", list, "List the built-in simulations")->group(built_in);
  app.footer(
      "Examples:\n  vlog-sim race.vlog --seeds 100\n  vlog-sim --seeds 200\n"
      "  vlog-sim --scenario crashes --seed 17 --trace");
  vlog::Status fits = vlog::CheckArgumentLengths(argc, argv);
  if (!fits.ok()) return Refuse(vlog::Message(fits));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (list) {
    PrintScenarios();
    return 0;
  }
  if (seed != 0) lab.seeds = std::to_string(seed) + ".." + std::to_string(seed);
  vlog::StatusOr<PlayOptions> play = ReadArguments(lab);
  if (!play.ok()) return Refuse(vlog::Message(play.status()));
  if (!play->files.empty()) {
    if (trace) play->history = "-";
    play->program = argv[0];
    return Play({}, *std::move(play)).Run();
  }
  if (!name.empty() && vlog::testing::FindSimScenario(name) == nullptr) {
    return Refuse("there is no scenario '" + name + "'; --list names them");
  }
  if (lab.seeds.empty()) {
    return Refuse("say which scenario file, or --seed S or --seeds N; --help has examples");
  }
  run.seeds = play->seeds;
  if (play->first > 1) run.first = play->first;
  run.jobs = std::max(play->jobs, 1);
  return (seed != 0 ? RunSeed(name, seed, trace) : RunScenarios(name, run)) ? 0 : 4;
}
