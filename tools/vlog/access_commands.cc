// The flags of 'vlog access' and 'vlog audit'.
#include <memory>

#include "command_line.h"
#include "commands.h"

namespace vlog::cli {
namespace {

void AddAccess(CommandLine& line) {
  auto arguments = std::make_shared<AccessArguments>();
  CLI::App* access = line.Add(
      "access", "show and change which client may do what",
      "  vlog access list\n"
      "  vlog access allow billing append orders        # reads too\n"
      "  vlog access allow 'report*' read '*'\n"
      "  vlog access remove '*' append,trim,reconfigure '*'   # the rule of a new cluster\n"
      "  vlog access explain billing append orders\n"
      "  vlog access limit billing --append 50MiB/s --read 200MiB/s\n"
      "  vlog access revoke client-billing.crt\n\n"
      "WHO is the name in a client's certificate, or its beginning and '*'. Rights on a LOG: "
      "read,\n"
      "append, trim, and reconfigure, to create, swap and delete it; on the cluster: operate.\n"
      "Rules only add. Operators may do everything, and clients without certificates too, where a\n"
      "cluster takes them. A change counts at once, on open connections as well.\n",
      [arguments](Shell& shell) { return shell.Run(Access(shell, *arguments)); });
  access->add_option("ACTION", arguments->action, "what to do")
      ->default_val("list")
      ->check(CLI::IsMember({"list", "allow", "remove", "explain", "limit", "revoke"}));
  access->add_option("WHO", arguments->who, "a client; revoke: a certificate, or its serial");
  access->add_option("RIGHTS", arguments->rights, "with commas between them");
  access->add_option("LOG", arguments->log, "a log, or the beginning of its name and '*'");
  access->add_option("--append", arguments->append, "limit: bytes a second to each node; 0: none")
      ->type_name("RATE");
  access->add_option("--read", arguments->read, "limit: the same from each node")
      ->type_name("RATE");
  access->add_option("--why", arguments->why, "for 'vlog audit'")->type_name("TEXT");
  line.AddFormat(access);
}

}  // namespace

void AddAccessCommands(CommandLine& line) {
  AddAccess(line);
  CLI::App* audit = line.Add(
      "audit", "show who changed the nodes and the rules of a cluster",
      "  vlog --cluster localhost:7001 audit\n\n"
      "The last 200 changes; who changed a log, and why, 'vlog chain' shows. What was refused is\n"
      "in the logs of the nodes: component=audit.\n",
      [](Shell& shell) { return shell.Run(ShowAudit(shell)); });
  line.AddFormat(audit, "table");
}

}  // namespace vlog::cli
