// Damages each block and removes each file of one disk, and then restarts, shrinks or recovers.
// By default it runs a sample. DAMAGE_ONE_IN=1 runs every case, and DAMAGE_SEED changes the
// history, the victim and the sample. A failure prints the variables that repeat it alone.
#include <catch2/catch.hpp>
#include <cstdlib>
#include <iostream>
#include <random>

#include "scenario/damage_world.h"

namespace vlog::testing::damage_test {
namespace {

uint64_t NumberOf(const char* variable, uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

void Enumerate(const std::string& kind) {
  const uint64_t first_seed = NumberOf("DAMAGE_SEED", 1);
  const uint64_t one_in = NumberOf("DAMAGE_ONE_IN", 20);
  const char* only = std::getenv("DAMAGE_ONLY");
  const std::map<std::string, std::string (DamageWorld::*)()> sequels = {
      {"restart", &DamageWorld::Restart},
      {"shrink", &DamageWorld::Shrink},
      {"recover", &DamageWorld::Recover}};
  std::mt19937_64 sample(first_seed + static_cast<uint64_t>(kind[1]));
  std::map<std::string, int> tally;
  for (bool power_loss : {true, false}) {
    const uint64_t seed = first_seed + (power_loss ? 0 : 1);
    for (const DiskDamage& damage : DamageWorld(seed, kind, power_loss).ListDamage()) {
      for (const auto& [sequel, run] : sequels) {
        std::string name =
            absl::StrCat(power_loss ? "power loss, " : "stop, ", ToString(damage), ", ", sequel);
        if (only != nullptr ? name != only : sample() % one_in != 0) continue;
        INFO("DAMAGE_SEED=" << first_seed << " DAMAGE_ONLY='" << name << "'");
        DamageWorld world(seed, kind, power_loss);
        world.Inflict(damage);
        // A failure does not hide the cases after it.
        try {
          ++tally[sequel + ": " + (world.*run)()];
        } catch (const Catch::TestFailureException&) {
          ++tally["failures"];
        }
        if (only != nullptr) std::cout << world.node_log();
      }
    }
  }
  REQUIRE_FALSE(tally.empty());
  for (const auto& [outcome, count] : tally)
    std::cout << kind << ": " << outcome << ": " << count << "\n";
}

TEST_CASE("Damage: one bad disk under sequencer") { Enumerate("sequencer"); }
TEST_CASE("Damage: one bad disk under ledger") { Enumerate("ledger"); }
TEST_CASE("Damage: one bad disk under isr") { Enumerate("isr"); }
TEST_CASE("Damage: one bad disk under striped") { Enumerate("striped"); }
TEST_CASE("Damage: one bad disk under raft") { Enumerate("raft"); }
TEST_CASE("Damage: one bad disk under paxos") { Enumerate("paxos"); }

}  // namespace

}  // namespace vlog::testing::damage_test
