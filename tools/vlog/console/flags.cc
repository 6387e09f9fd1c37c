// The flags of 'vlog console'.
#include <memory>

#include "vlog/command_line.h"
#include "vlog/console/beside.h"
#include "vlog/console/command.h"
#include "vlog/console/order.h"

namespace vlog::cli {

void AddConsoleFlags(CLI::App* command, ConsoleWish* wish) {
  CLI::Option* open =
      command->add_flag("--console", wish->open, "serves a live page of the run to browsers here");
  command
      ->add_option_function<std::vector<std::string>>(
          "--allow",
          [wish](const std::vector<std::string>& groups) {
            wish->allow.insert(groups.begin(), groups.end());
          },
          "what the page may do: swap, drain, and strike nodes of this run")
      ->needs(open)
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({console::kMaySwap, console::kMayDrain, console::kMayStrike}));
}

void AddConsoleCommand(CommandLine& line) {
  auto arguments = std::make_shared<ConsoleArguments>();
  CLI::App* command = line.Add(
      "console", "serve a live page of a log and its cluster to browsers on this machine",
      "  vlog --cluster localhost:7001 console\n"
      "  vlog --cluster localhost:7001 --log orders console --allow swap,drain\n\n"
      "Prints the address for a browser and serves it until it is interrupted. It only shows,\n"
      "unless --allow says more: then the address holds a key, and whoever has it may do that.\n"
      "More: docs/experiment/console.md\n",
      [arguments](Shell& shell) { return RunConsole(shell, *arguments); });
  command
      ->add_option_function<std::vector<std::string>>(
          "--allow",
          [arguments](const std::vector<std::string>& groups) {
            arguments->allow.insert(groups.begin(), groups.end());
          },
          "what the page may do: swap the log's protocol, drain nodes and take them back")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({console::kMaySwap, console::kMayDrain}));
  command->add_option("--listen", arguments->listen, "default: any free port of 127.0.0.1")
      ->type_name("HOST:PORT");
  line.AddFormat(command);
}

}  // namespace vlog::cli
