#include "sim/workloads/workload.h"

namespace vlog::testing {

void Workload::RestartClients() {
  for (uint32_t number = 0; number < context_.run.clients; ++number) RestartClient(number);
}

bool Workload::Happens(const char* fault, double chance) {
  if (healing_ || !world().Chance(chance)) return false;
  world().TellFault(fault);
  return true;
}

Task<Status> Workload::Nap(LabClient* process, uint64_t most_millis) {
  return process->env().scheduler().Sleep(
      std::chrono::milliseconds(1 + world().RandomBelow(most_millis)));
}

std::string Workload::NewLifeName(LabClient* process) {
  return absl::StrCat(process->env().ProcessName(), ".", ++lives_);
}

}  // namespace vlog::testing
