// Runs the SQLite machine under a scenario file. Each replica has a real, temporary database.
#include <vlog/sim/runner/simulate.h>

#include "absl/strings/str_cat.h"
#include "bank.h"

struct Folder {
  Folder() {
    if (mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
  }
  ~Folder() { std::filesystem::remove_all(path); }
  std::string path = std::filesystem::temp_directory_path() / "bank-XXXXXX";
};

struct TemporaryBank final : Folder, Bank {
  TemporaryBank() : Bank(path + "/bank.db") {}
};

int main(int argc, char** argv) {
  vlog::testing::SimMachine machine;
  machine.make = [] { return std::make_unique<TemporaryBank>(); };
  machine.command = [](uint64_t random) {
    return absl::StrCat("client", random % 499, " ", random % 5, " account", random % 7, " ",
                        random % 101);
  };
  return vlog::testing::SimulateMachine(argc, argv, machine);
}
