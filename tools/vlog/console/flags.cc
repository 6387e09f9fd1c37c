// The flags of 'vlog console'.
#include <memory>

#include "vlog/command_line.h"
#include "vlog/console/beside.h"
#include "vlog/console/command.h"
#include "vlog/console/order.h"

namespace vlog::cli {

void AddConsoleFlags(CLI::App* command, ConsoleWish* wish) {
  CLI::Option* open = command->add_flag("--console", wish->open,
                                        "Serve a live web console for the run on this machine");
  command
      ->add_option_function<std::vector<std::string>>(
          "--allow",
          [wish](const std::vector<std::string>& groups) {
            wish->allow.insert(groups.begin(), groups.end());
          },
          "Actions to enable in the console: swap, drain, strike (kill or pause\n"
          "the nodes that this run started)")
      ->needs(open)
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({console::kMaySwap, console::kMayDrain, console::kMayStrike}));
}

void AddConsoleCommand(CommandLine& line) {
  auto arguments = std::make_shared<ConsoleArguments>();
  CLI::App* command =
      line.Add("console", "Serve a local web console for a log and its cluster",
               "  vlog --cluster localhost:7400 console\n"
               "  vlog --cluster localhost:7400 --log orders console --allow swap,drain\n\n"
               "Prints the console's URL and runs until interrupted. The console is read-only by\n"
               "default. With --allow, the URL contains a secret key, and anyone who has the key\n"
               "can perform the allowed actions. See docs/experiment/console.md.\n",
               [arguments](Shell& shell) { return RunConsole(shell, *arguments); });
  command
      ->add_option_function<std::vector<std::string>>(
          "--allow",
          [arguments](const std::vector<std::string>& groups) {
            arguments->allow.insert(groups.begin(), groups.end());
          },
          "Actions to enable: swap (change the log's protocol), drain (drain and\n"
          "undrain nodes)")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({console::kMaySwap, console::kMayDrain}));
  command
      ->add_option("--listen", arguments->listen,
                   "Address to listen on (default: a free port on 127.0.0.1)")
      ->type_name("HOST:PORT");
  line.AddFormat(command);
}

}  // namespace vlog::cli
