#include "lab/sim_main.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "base/user_text.h"
#include "lab/arguments.h"

namespace vlog::testing {

void AddArguments(CLI::App& app, LabArguments* arguments) {
  PlayOptions& play = arguments->play;
  app.add_option("FILE", play.files, "Scenario files (see docs/experiment/scenarios.md)");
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
    return absl::InvalidArgumentError(output + " is a scenario; name another file for the figures");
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
        "--seeds is a number, as 20, or the first and the last, as 7..30");
  }
  play.seeds = last - play.first + 1;
  return play;
}

int SimMain(int argc, char** argv, LabKinds kinds) {
  CLI::App app{
      "Run scenarios on simulated nodes. The same file and seed always produce the same run."};
  LabArguments arguments;
  AddArguments(app, &arguments);
  app.get_option("FILE")->required();
  if (Status fits = CheckArgumentLengths(argc, argv); !fits.ok()) {
    std::fprintf(stderr, "%s\n", Message(fits).c_str());
    return 2;
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  StatusOr<PlayOptions> options = ReadArguments(arguments);
  if (!options.ok()) {
    std::fprintf(stderr, "%s\n", Message(options.status()).c_str());
    return 2;
  }
  options->program = argv[0];
  return Play(std::move(kinds), *std::move(options)).Run();
}

}  // namespace vlog::testing
