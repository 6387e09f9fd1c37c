// The entry point of service.h.
#include <algorithm>
#include <cstdio>
#include <set>

#include "base/user_text.h"
#include "sim/runner/service_run.h"
#include "sim/runner/sim_main.h"
#include "sim/runner/simulate.h"

namespace vlog::testing {
namespace {

Status CheckService(const SimService& service) {
  if (service.kinds.empty() || service.logs.empty())
    return absl::InvalidArgumentError("a SimService needs at least one log and one kind");
  for (const SimKind& kind : service.kinds) {
    if (!kind.run) return absl::InvalidArgumentError("the kind '" + kind.name + "' needs `run`");
  }
  std::set<std::string> logs = {kLabLog};
  for (const std::string& log : service.logs) {
    if (logs.insert(log).second) continue;
    return absl::InvalidArgumentError("the log '" + log +
                                      "' is the simulator's own, or is listed twice; rename it");
  }
  return Declared(service).CheckKinds();
}

}  // namespace

int SimulateService(int argc, char** argv, SimService service) {
  if (const Status valid = CheckService(service); !valid.ok()) {
    std::fprintf(stderr, "%s: %s\n", argv[0], PrintableLines(Message(valid)).c_str());
    return 2;
  }
  LabKinds kinds = WithArchives({});
  kinds.service = &service;
  return SimMain(argc, argv, std::move(kinds));
}

}  // namespace vlog::testing
