#include "sim/scenario/event.h"

namespace vlog::scenario {

Event Turn(const Event& event, uint64_t n) {
  const auto* swap = std::get_if<Swap>(&event);
  if (swap == nullptr) return event;
  return Swap{{swap->kinds[n % swap->kinds.size()]}, swap->place};
}

}  // namespace vlog::scenario
