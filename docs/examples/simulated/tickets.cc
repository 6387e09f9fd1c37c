// A state machine in the simulator. Its snapshot has a bug, which the tutorial finds.
#include "absl/strings/numbers.h"
#include "sim/runner/simulate.h"

// Hands out numbered tickets, and counts those that are not served yet.
struct Tickets final : vlog::smr::SmallMachine {
  std::string Apply(const vlog::smr::Entry& entry) override {
    if (entry.command == "serve") return std::to_string(waiting -= waiting > 0 ? 1 : 0);
    ++waiting;
    return std::to_string(++issued);
  }
  std::string Save() const override { return std::to_string(waiting) + " 0"; }
  vlog::Status Restore(std::string_view saved) override {
    const std::string text(saved);
    bool read = absl::SimpleAtoi(text.substr(0, text.find(' ')), &waiting) &&
                absl::SimpleAtoi(text.substr(text.find(' ')), &issued);
    return read ? absl::OkStatus() : absl::DataLossError("not two numbers");
  }
  int64_t waiting = 0;
  int64_t issued = 0;
};

int main(int argc, char** argv) {
  vlog::testing::SimMachine machine;
  machine.make = [] { return std::make_unique<Tickets>(); };
  machine.command = [](uint64_t random) { return random % 2 == 0 ? "take" : "serve"; };
  machine.invariant = [](const vlog::smr::Machine& any) {
    return static_cast<const Tickets&>(any).waiting >= 0;
  };
  return vlog::testing::SimulateMachine(argc, argv, machine);
}
