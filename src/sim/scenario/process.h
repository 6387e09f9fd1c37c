// Whom an event of a scenario strikes.
#ifndef VLOG_SIM_SCENARIO_PROCESS_H_
#define VLOG_SIM_SCENARIO_PROCESS_H_

#include <cstdint>
#include <string>

namespace vlog::scenario {

struct Process {
  enum class Role : uint8_t {
    kNode,
    kLeader,    // the node that leads the last segment at that moment
    kOperator,  // who swaps
    kClient,
    kAny,       // a member of the cluster, chosen at random each time
    kFollower,  // a replica of the last segment that does not lead, chosen at random
    kZone,      // all nodes of a zone
    kAll,       // all members of the cluster; only for Kill and Disk
  };
  Role role = Role::kNode;
  uint32_t number = 0;  // from 1, of a node or client; else 0, also for `client any`
  std::string zone = {};
  // `server2`, `server any`, `server all`: a kClient of a service, numbered within its kind.
  std::string kind = {};
  static constexpr uint32_t kEvery = UINT32_MAX;
  friend bool operator==(const Process&, const Process&) = default;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_PROCESS_H_
