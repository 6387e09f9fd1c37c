#include "lab/sim_main.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "absl/strings/numbers.h"
#include "lab/arguments.h"

namespace vlog::testing {

void AddArguments(CLI::App& app, LabArguments* arguments) {
  PlayOptions& play = arguments->play;
  app.add_option("FILE", play.files,
                 "scenario files, as docs/experiment/scenarios.md describes them");
  app.add_option("--seeds", arguments->seeds,
                 "run so many seeds of each scenario, or those from A..B");
  app.add_option("--set", play.set, "NAME=VALUE: of a line 'each NAME', only this value")
      ->take_all()
      ->expected(1);
  app.add_option("--jobs", play.jobs, "so many runs at once (default: one a processor)")
      ->check(CLI::Range(1, 64));
  app.add_option("--replay", play.replay, "run again what a failure named so");
  app.add_option("--json", play.trace,
                 "the first run that fails, else the first one, for 'vlog report'");
  app.add_option("--history", play.history, "the history of that run, for 'vlog verify'");
  app.add_option("--shrink", arguments->shrink_minutes,
                 "look so many minutes for a smaller scenario that fails; 0: not at all")
      ->capture_default_str()
      ->check(CLI::Range(0.0, 1e6));
  app.add_option("--smallest", play.smallest, "write the smallest one to this file as well");
  app.add_flag("--coverage", play.coverage,
               "tell how often each kind of fault fired; fail if one never did");
}

StatusOr<PlayOptions> ReadArguments(const LabArguments& arguments) {
  PlayOptions play = arguments.play;
  play.shrink_for = std::chrono::duration_cast<Duration>(
      std::chrono::duration<double, std::ratio<60>>(arguments.shrink_minutes));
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
  CLI::App app{"Plays scenarios on simulated nodes: the same file and seed give the same run."};
  LabArguments arguments;
  AddArguments(app, &arguments);
  app.get_option("FILE")->required();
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
