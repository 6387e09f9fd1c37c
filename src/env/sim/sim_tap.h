// An observer of the simulated network.
#ifndef VLOG_ENV_SIM_SIM_TAP_H_
#define VLOG_ENV_SIM_SIM_TAP_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace vlog::env {

// Sees what goes through the network, for whoever draws it or waits for it. Changes nothing.
class SimTap {
 public:
  virtual ~SimTap() = default;
  // A process hands bytes over. `stream`: one direction of one connection; what goes through it
  // arrives in this order, or from some byte on not at all.
  virtual void OnSent(uint64_t stream, const std::string& from, const std::string& to,
                      std::string_view bytes) = 0;
  // The next `bytes` of a stream lie where the receiving process reads them, which it has not done.
  virtual void OnArrived(uint64_t stream, size_t bytes) = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_TAP_H_
