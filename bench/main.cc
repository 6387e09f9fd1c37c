// vlog-bench: the embedded log against the disk itself and against peers.
#include "groups.h"
#include "program.h"

int main(int argc, char** argv) {
  vlog::bench::ProgramText text;
  text.name = "vlog-bench";
  text.about =
      "Benchmark the embedded log. Each row alternates between VirtualLog and a baseline on the\n"
      "same disk, and reports the median ratio over the rounds. All appends are fsynced.";
  text.quick = "Use small sizes for a short run";
  text.examples =
      "Examples:\n  vlog-bench --quick\n  vlog-bench --only latency --only many --dir DIR";
  vlog::bench::Program program(std::move(text), vlog::bench::Groups());

  // What the groups startup, images and swaps run as processes of their own.
  std::string directory;
  uint64_t records = 0;
  bool close = false;
  CLI::App* probe = program.app().add_subcommand("startup-probe", "")->group("");
  probe->add_option("directory", directory)->required();
  CLI::App* fill = program.app().add_subcommand("startup-fill", "")->group("");
  fill->add_option("directory", directory)->required();
  fill->add_option("records", records)->required();
  fill->add_flag("--close", close);
  CLI::App* swap = program.app().add_subcommand("swaps-fill", "")->group("");
  swap->add_option("directory", directory)->required();
  swap->add_option("swaps", records)->required();
  CLI::App* replica_fill = program.app().add_subcommand("replica-fill", "")->group("");
  replica_fill->add_option("directory", directory)->required();
  replica_fill->add_option("commands", records)->required();
  CLI::App* replica_probe = program.app().add_subcommand("replica-probe", "")->group("");
  replica_probe->add_option("directory", directory)->required();
  if (!program.Parse(argc, argv)) return program.exit_code();
  if (probe->parsed()) return vlog::bench::ProbeStartup(directory);
  if (fill->parsed()) return vlog::bench::FillLog(directory, records, close);
  if (swap->parsed()) return vlog::bench::FillWithSwaps(directory, records);
  if (replica_fill->parsed()) return vlog::bench::FillReplica(directory, records);
  if (replica_probe->parsed()) return vlog::bench::ProbeReplica(directory);
  return program.Run();
}
