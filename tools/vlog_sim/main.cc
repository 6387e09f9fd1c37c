// vlog-sim: logs and their clients in the simulated world, from a seed.
#include <CLI/CLI.hpp>

#include "help/layout.h"
#include "registry/programs.h"
#include "sim/runner/all_features.h"
#include "sim/runner/arguments.h"
#include "stop_signals/stop_signals.h"

int vlog::VlogSimMain(int argc, char** argv) {
  vlog::tools::LeavePidOne();
  CLI::App app;
  app.formatter(std::make_shared<vlog::tools::HelpLayout>());
  app.name("vlog-sim")->set_version_flag("--version", VLOG_VERSION);
  return vlog::testing::RunSimProgram(app, argc, argv, vlog::testing::WithAllFeatures({}));
}
