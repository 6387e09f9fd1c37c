// The flags of 'vlog bench'.
#include <memory>

#include "scenario/parse.h"
#include "vlog/bench/beside/peer.h"
#include "vlog/bench/command.h"
#include "vlog/command_line.h"
#include "vlog/console/beside.h"

namespace vlog::cli {
namespace {

template <typename T>
T OrThrow(const StatusOr<T>& parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(Message(parsed.status()));
  return *parsed;
}

void AddLoad(CLI::App* bench, bench::Setup* setup) {
  CLI::Option* rate = bench->add_option_function<std::string>(
      "--rate", [setup](const std::string& text) { setup->rate = OrThrow(bench::ParseRate(text)); },
      "records a second, each due at its time: an open loop (default: 5000)");
  rate->type_name("RATE");
  AddNumber(bench, "--outstanding", &setup->outstanding,
            "records under way at any time instead: a closed loop")
      ->excludes(rate)
      ->each([setup](const std::string&) { setup->rate = 0; });
  AddNumber(bench, "--writers", &setup->writers, "append handles (default: 8)");
  AddNumber(bench, "--readers", &setup->readers,
            "that follow and verify the log; 0: it is read after the run (default: 1)");
  bench
      ->add_option_function<std::string>(
          "--tails",
          [setup](const std::string& text) { setup->tails = OrThrow(bench::ParseRate(text)); },
          "tail checks a second (default: none)")
      ->type_name("RATE");
  bench
      ->add_option_function<std::string>(
          "--size", [setup](const std::string& text) { setup->record_bytes = ParseSize(text); },
          "of a record (default: 100B)")
      ->type_name("SIZE");
  bench
      ->add_option_function<std::string>(
          "--time",
          [setup](const std::string& text) { setup->time = OrThrow(bench::ParseTime(text)); },
          "how long records are due (default: 30s)")
      ->type_name("TIME");
}

void AddEvents(CLI::App* bench, bench::Arguments* arguments) {
  bench
      ->add_option_function<std::vector<std::string>>(
          "--at",
          [arguments](const std::vector<std::string>& texts) {
            for (const std::string& text : texts) {
              arguments->events.push_back(OrThrow(scenario::ParseTimedEvent(text)));
            }
          },
          "what happens, and when; again for more (default: swaps between all kinds,\nand on own "
          "nodes the leader is killed)")
      ->type_name("'TIME EVENT'")
      ->allow_extra_args(false);
  bench->add_flag("--calm", arguments->calm, "nothing happens but the load");
  bench
      ->add_option_function<std::vector<std::string>>(
          "--expect",
          [arguments](const std::vector<std::string>& texts) {
            for (const std::string& text : texts) {
              arguments->expect.push_back(OrThrow(scenario::ParseExpectation(text)));
            }
          },
          "ends with 1 if it is not so, as 'pause < 50ms'; again for more")
      ->type_name("WHAT")
      ->allow_extra_args(false);
}

void AddPlan(CLI::App* bench, bench::Arguments* arguments) {
  CLI::Option* plan = bench->add_option("--plan", arguments->plan,
                                        "a scenario file that says load, nodes and events");
  plan->type_name("FILE");
  for (const char* said : {"--rate", "--outstanding", "--writers", "--readers", "--size", "--time",
                           "--at", "--calm"}) {
    plan->excludes(bench->get_option(said));
  }
  bench->add_option("--set", arguments->set, "with --plan: a value of one of its 'each' lines")
      ->type_name("NAME=VALUE")
      ->needs(plan)
      ->allow_extra_args(false);
  bench
      ->add_option("--messages", arguments->messages,
                   "writes all that the processes said to each other, for 'vlog report'")
      ->type_name("FILE");
}

void AddPeers(CLI::App* bench, bench::Arguments* arguments) {
  std::vector<std::string> names;
  for (const bench::beside::Peer* peer : bench::beside::Peers()) names.push_back(peer->name());
  bench
      ->add_option("--beside", arguments->beside,
                   "then puts the same load on three servers of etcd, redis or zookeeper, or on\n"
                   "'floor': no log at all, only what the machine gives; again for more")
      ->type_name("NAME")
      ->check(CLI::IsMember(names))
      ->allow_extra_args(false);
  // For the floor's own processes.
  bench->add_option("--serve-floor", arguments->floor)->group("");
}

}  // namespace

void AddBenchCommand(CommandLine& line) {
  auto arguments = std::make_shared<bench::Arguments>();
  arguments->setup.rate = bench::kUsualRate;
  CLI::App* command = line.Add(
      "bench", "measure a log while it is swapped and its nodes die, and verify each record",
      "  vlog bench\n"
      "  vlog bench --rate 50k --time 60s --at '10s swap to raft' --at '20s kill leader for 2s'\n"
      "  vlog bench --plan docs/examples/scenarios/partition.vlog --set kind=raft\n"
      "  vlog bench --cluster localhost:7001 --outstanding 1024 --expect 'pause < 50ms'\n\n"
      "Without --cluster it starts three nodes of its own; without any flag it also writes\n"
      "bench.html. On a cluster that runs it uses a log of its own, does nothing to the nodes,\n"
      "and deletes the log afterwards. Ends with 1 if a swap failed or something was not as\n"
      "expected, with 4 if a record was lost, doubled or reordered. More: "
      "docs/experiment/bench.md\n",
      [arguments](Shell& shell) { return RunBench(shell, *arguments); });
  AddLoad(command, &arguments->setup);
  AddEvents(command, arguments.get());
  AddPlan(command, arguments.get());
  AddPeers(command, arguments.get());
  AddConsoleFlags(command, &arguments->console);
  command->add_option("--json", arguments->json, "writes what was measured; - is standard output")
      ->type_name("FILE");
  command->add_option("--report", arguments->report, "draws it as a page for a browser")
      ->type_name("FILE");
}

}  // namespace vlog::cli
