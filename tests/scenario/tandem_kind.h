// The kind "tandem": opens, proposes and drops the two parts of a tandem loglet through the
// factory, and never learns what they are. Thread rule: as LogletKind.
#ifndef VLOG_TESTS_SCENARIO_TANDEM_KIND_H_
#define VLOG_TESTS_SCENARIO_TANDEM_KIND_H_

#include <array>
#include <memory>
#include <string>

#include "env/env.h"
#include "loglets/factory.h"
#include "scenario/tandem_loglet.h"

namespace vlog::testing {

inline constexpr char kTandemKind[] = "tandem";

struct TandemOptions {
  std::array<std::string, kParts> kinds;               // of the parts, in the factory
  uint64_t limit = 4;                                  // as TandemParts
  size_t seals_first = 0;                              // by this process
  std::array<std::vector<NodeId>, kParts> nodes = {};  // of the parts; none: as requested
};

// The Env, the factory and the parts' kinds outlive it.
std::unique_ptr<loglets::LogletKind> NewTandemKind(env::Env& env, loglets::LogletFactory& factory,
                                                   TandemOptions options);

// The loglet that is part `number` of the tandem loglet `id`.
LogletId PartId(const LogletId& id, size_t number);
// Its parameters, from those of the tandem loglet.
std::string PartParams(const std::string& params, size_t number);

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_TANDEM_KIND_H_
