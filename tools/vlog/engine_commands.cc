// The flags of 'vlog engine'.
#include <memory>
#include <string>

#include "command_line.h"
#include "commands.h"

namespace vlog::cli {

void AddEngineCommand(CommandLine& line) {
  auto action = std::make_shared<std::string>();
  auto nodes = std::make_shared<std::string>();
  CLI::App* engine = line.Add(
      "engine", "Keep logs on etcd or ZooKeeper, and move them to nodes",
      "  export VLOG_ENGINE=etcd://localhost:2379/vlog\n"
      "  vlog engine init\n"
      "  vlog engine status\n"
      "  vlog engine attach localhost:7400\n"
      "  vlog engine detach\n\n"
      "init prepares a new prefix; all other commands refuse one that is not initialized.\n"
      "status exits with status 1 if the engine has no quorum or is full.\n"
      "attach lets a new cluster, whose nodes have engine.url, serve the engine's logs.\n"
      "detach moves the chains to those nodes, once no log has a segment on the engine.\n"
      "If attach or detach is interrupted, run it again. See docs/operate/engines.md.\n",
      [action, nodes](Shell& shell) {
        return shell.Run(RunEngineCommand(shell, *action, *nodes));
      });
  engine->add_option("WHAT", *action, "Action to perform")
      ->required()
      ->check(CLI::IsMember({"init", "status", "attach", "detach"}));
  engine->add_option("NODES", *nodes, "For attach: addresses of one or more nodes")
      ->type_name("HOST:PORT,...");
  line.AddFormat(engine);
}

}  // namespace vlog::cli
