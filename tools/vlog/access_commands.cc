// The flags of 'vlog access' and 'vlog audit'.
#include <memory>

#include "command_line.h"
#include "commands.h"

namespace vlog::cli {
namespace {

void AddAccess(CommandLine& line) {
  auto arguments = std::make_shared<AccessArguments>();
  CLI::App* access =
      line.Add("access", "Show or change client permissions and rate limits",
               "  vlog access list\n"
               "  vlog access allow billing append orders        # append implies read\n"
               "  vlog access allow 'report*' read '*'\n"
               "  vlog access remove billing append orders\n"
               "  vlog access explain billing append orders\n"
               "  vlog access limit billing --append 50MiB/s --read 200MiB/s\n"
               "  vlog access revoke client-billing.crt\n\n"
               "WHO is the name in a client certificate, or a prefix followed by '*'. The\n"
               "permissions on a LOG are read, append, trim, reconfigure (create, swap and\n"
               "delete) and own (order a ledger; append with reconfigure implies it). The\n"
               "operate permission applies to the whole cluster. ACL entries only\n"
               "grant access; there are no deny entries. Operators have all permissions, as do\n"
               "unauthenticated clients if the cluster accepts them. Changes also apply to open\n"
               "connections. See docs/operate/security.md.\n",
               [arguments](Shell& shell) { return shell.Run(Access(shell, *arguments)); });
  access->add_option("ACTION", arguments->action, "Action to perform")
      ->default_val("list")
      ->check(CLI::IsMember({"list", "allow", "remove", "explain", "limit", "revoke"}));
  access->add_option("WHO", arguments->who,
                     "Client name; for revoke, a certificate file or its serial number in\n"
                     "hexadecimal");
  access->add_option("RIGHTS", arguments->rights, "Comma-separated permissions");
  access->add_option("LOG", arguments->log, "Log name, or a prefix followed by '*'");
  access
      ->add_option("--append", arguments->append,
                   "For limit: bytes appended per second and node (0: unlimited)")
      ->type_name("RATE");
  access
      ->add_option("--read", arguments->read,
                   "For limit: bytes read per second and node (0: unlimited)")
      ->type_name("RATE");
  access->add_flag("--force", arguments->force,
                   "For revoke: allow revoking the certificate in use");
  access->add_option("--why", arguments->why, "Reason of up to 200 bytes, shown by 'vlog audit'")
      ->type_name("TEXT");
  line.AddFormat(access);
}

}  // namespace

void AddAccessCommands(CommandLine& line) {
  AddAccess(line);
  CLI::App* audit =
      line.Add("audit", "Show who changed the cluster's nodes and permissions",
               "  vlog --cluster localhost:7400 audit\n\n"
               "Shows the last 200 changes. Use 'vlog chain' to see who reconfigured a log and\n"
               "why. Nodes log every admin request and its outcome with component=audit.\n",
               [](Shell& shell) { return shell.Run(ShowAudit(shell)); });
  line.AddFormat(audit, "table");
}

}  // namespace vlog::cli
