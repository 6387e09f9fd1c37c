// The flags of the commands that need no log of anybody's.
#include <memory>
#include <string>

#include "command_line.h"
#include "commands.h"
#include "completion.h"
#include "console/beside.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

void AddCheck(CommandLine& line) {
  auto arguments = std::make_shared<CheckArguments>();
  CLI::App* check =
      line.Add("check", "judge a history (docs/reference/history.md); needs no directory",
               "  vlog check history.jsonl\n",
               [arguments](Shell& shell) { return Check(shell, *arguments); });
  check->add_option("HISTORY", arguments->history, "one JSON object a line")->required();
  check->add_flag("--allow-data-loss", arguments->allow_data_loss,
                  "damage was injected beyond what the log tolerates");
  line.AddFormat(check);
}

int RunDemo(Shell& shell, const DemoArguments& arguments) {
  if (arguments.writers < 1 || arguments.writers > 1000 || arguments.swaps > 100'000) {
    return Fail(absl::InvalidArgumentError("1 to 1000 writers, at most 100000 swaps"));
  }
  return shell.Run(Demo(shell, arguments));
}

void AddDemo(CommandLine& line) {
  auto arguments = std::make_shared<DemoArguments>();
  CLI::App* demo =
      line.Add("demo",
               "many writers on three nodes, swaps under load, the sequencer killed, a "
               "live reader, exact comparison",
               "  vlog demo words.txt --writers 8 --swaps 50\n"
               "  vlog demo words.txt --keep result\n"
               "  vlog demo words.txt --embedded\n",
               [arguments](Shell& shell) { return RunDemo(shell, *arguments); });
  demo->add_option("FILE", arguments->file, "the text")->required();
  AddNumber(demo, "--writers", &arguments->writers, "append handles (default: 8)");
  AddNumber(demo, "--swaps", &arguments->swaps, "reconfigurations under load (default: 50)");
  demo->add_option("--keep", arguments->keep,
                   "leave input.txt, read.txt, chain.json, summary.json and the nodes' logs in "
                   "this folder");
  demo->add_flag("--embedded", arguments->embedded,
                 "in this process instead of on nodes of its own; --dir and --cluster name a "
                 "log that is used as it is");
  AddConsoleFlags(demo, &arguments->console);
  line.AddFormat(demo);
}

void AddCert(CommandLine& line) {
  auto arguments = std::make_shared<CertArguments>();
  CLI::App* cert = line.Add(
      "cert", "make and show the certificates by which nodes and clients know each other",
      "  vlog cert make v/certs --nodes 3     # a new cluster: authority, nodes, and you as "
      "operator\n"
      "  vlog cert make v/certs               # again: renews what has less than a third left\n"
      "  vlog --certs v/certs cert client billing\n"
      "  vlog cert show v/certs/node-1.crt\n"
      "  vlog cert show db1:7400              # what the node shows now\n"
      "  vlog cert request billing            # where the key is to stay; writes "
      "client-billing.csr\n"
      "  vlog cert sign client-billing.csr    # where ca.key is\n\n"
      "A name is CLIENT, client/NAME, operator/NAME or node/NUMBER. A node needs ca.crt and its "
      "own\n"
      "pair, node-NUMBER.crt and .key; a client the same with its name. ca.key stays where\n"
      "certificates are made. A running cluster gets certificates with --cluster-id.\n",
      [arguments](Shell& shell) { return Cert(shell, *arguments); });
  cert->add_option("ACTION", arguments->action, "what to do")
      ->required()
      ->check(CLI::IsMember({"make", "client", "show", "request", "sign"}));
  cert->add_option("WHAT", arguments->what, "a folder, a name, a file, or HOST:PORT")->required();
  AddNumber(cert, "--nodes", &arguments->nodes, "make: certificates for nodes 1 to NUMBER");
  cert->add_option("--cluster-id", arguments->cluster, "make, request: of a cluster that exists")
      ->type_name("ID");
  line.AddFormat(cert);
}

void AddReport(CommandLine& line) {
  auto arguments = std::make_shared<ReportArguments>();
  CLI::App* report = line.Add(
      "report",
      "draw what a run measured as a page for a browser (docs/experiment/report.md); needs no "
      "directory",
      "  vlog report run.json                 # writes run.html, and prints its name\n"
      "  vlog report new.json old.json -o difference.html\n"
      "  vlog demo words.txt --keep result && vlog report result\n",
      [arguments](Shell& shell) { return Report(shell, *arguments); });
  report
      ->add_option("RUN", arguments->run,
                   "what 'vlog bench --json' wrote, or the folder of 'vlog demo --keep'")
      ->required();
  report->add_option("OLDER", arguments->older, "another one, to compare with");
  report
      ->add_option("-o,--output", arguments->output,
                   "the page; - is standard output (default: beside RUN)")
      ->type_name("FILE");
  line.AddFormat(report);
}

void AddCompletion(CommandLine& line) {
  auto shell_name = std::make_shared<std::string>();  // there is only one
  CLI::App* completion =
      line.Add("completion", "print what makes a shell complete the words of vlog",
               "  . <(vlog completion bash)      # for this shell; or in ~/.bashrc\n",
               [shell_name](Shell& shell) {
                 shell.out().Write(BashCompletion());
                 shell.out().Flush();
                 return shell.out().status().ok() ? kDone : kNotDone;
               });
  completion->add_option("SHELL", *shell_name, "bash")->required()->check(CLI::IsMember({"bash"}));
}

}  // namespace

void AddOtherCommands(CommandLine& line) {
  AddCert(line);
  AddCheck(line);
  AddDemo(line);
  AddReport(line);
  AddCompletion(line);
}

}  // namespace vlog::cli
