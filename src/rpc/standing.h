// What the detector concludes about one node.
#ifndef VLOG_RPC_STANDING_H_
#define VLOG_RPC_STANDING_H_

#include <string>

#include "base/time.h"

namespace vlog::rpc {

struct Standing {
  bool other_disk = false;
  bool heard_by_others = false;  // only set if this process does not hear it
  bool starting = false;
  bool stuck_in_start = false;
  bool full = false;
  bool hung = false;
  bool cut_off = false;  // it hears no majority of the group
  bool unusable = false;
  std::string impairment;
  Duration write_latency{0};  // 0 if it is usual
  bool overloaded = false;    // it has replaced a late leader, so the load may be what delays it
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_STANDING_H_
