// The network as one life of a simulated process sees it.
#ifndef VLOG_ENV_SIM_SIM_NETWORK_H_
#define VLOG_ENV_SIM_SIM_NETWORK_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "async/scheduler.h"
#include "env/network.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_fabric.h"
#include "env/trust.h"

namespace vlog::env {

// How a process judges the certificates of others (env/trust.h). Nothing is encrypted.
struct SimTls {
  bool allows_plain = false;  // also connections on which either side has none
  Duration node_grace{0};
};

class SimNetwork final : public Network {
 public:
  // `now`: the process' wall clock.
  SimNetwork(SimFabric& fabric, async::Scheduler& scheduler, std::string host, LifeId life,
             const SimClock& clock, std::function<WallTime()> now);

  Task<StatusOr<std::shared_ptr<Connection>>> Connect(Address to, Instant deadline) override;
  Task<StatusOr<std::shared_ptr<Listener>>> Listen(Address at) override;
  std::shared_ptr<const Certificate> certificate() const override {
    return fabric_.CertificateOf(host_);
  }
  bool allows_plain() const override { return !rules_ || rules_->allows_plain; }
  void SetTls(SimTls rules) { rules_ = rules; }
  // The process is gone.
  void Crash() { fabric_.HostCrashed(host_, life_); }

 private:
  // OK if the process takes who shows this; null: a plain connection.
  Status Judge(const std::shared_ptr<const Certificate>& peer, bool called) const;
  std::string HostOf(const std::string& name) const;

  SimFabric& fabric_;
  async::Scheduler& scheduler_;
  const std::string host_;
  const LifeId life_;
  const SimClock& clock_;
  std::optional<SimTls> rules_;  // none: it takes whoever comes
  const std::function<WallTime()> now_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_NETWORK_H_
