#include "sim/scenario/event.h"

namespace vlog::scenario {

Event Turn(const Event& event, uint64_t n) {
  const auto* swap = std::get_if<Swap>(&event);
  if (swap == nullptr) return event;
  return Swap{{swap->kinds[n % swap->kinds.size()]}, swap->place};
}

bool NamesLeader(const Event& event) {
  return std::visit(
      [](const auto& each) {
        if constexpr (requires { each.who; })
          return std::optional<Process>(each.who) == Process{Process::Role::kLeader};
        return false;
      },
      event);
}

}  // namespace vlog::scenario
