// The machine's TCP.
#ifndef VLOG_ENV_REAL_REAL_NETWORK_H_
#define VLOG_ENV_REAL_REAL_NETWORK_H_

#include "async/scheduler.h"
#include "env/network.h"
#include "env/real/name_lookup.h"

namespace vlog::env {

class MemoryPipes;
class RunQueue;
class Security;
struct Protection;

class RealNetwork final : public Network {
 public:
  // `security`: null: connections are plain. `queue`: the scheduler's; null: one of its own.
  explicit RealNetwork(async::Scheduler& scheduler, SystemLookup look_up = LookUpName,
                       std::shared_ptr<Security> security = nullptr,
                       std::shared_ptr<RunQueue> queue = nullptr);
  ~RealNetwork() override;
  // Where there are certificates, the two have kHandshakeTime after `deadline` to show them.
  Task<StatusOr<std::shared_ptr<Connection>>> Connect(Address to, Instant deadline) override;
  Task<StatusOr<std::shared_ptr<Listener>>> Listen(Address at) override;
  std::shared_ptr<const Certificate> certificate() const override;
  bool allows_plain() const override;
  Status Admits(const Certificate& peer) override;
  void SetNodeGrace(Duration grace) override;
  RealNetwork* real() override { return this; }

  // The address with its host name replaced by the first IP address that it has.
  Task<StatusOr<Address>> Resolve(Address address);
  // Protects the listeners and connections that are created from now on.
  void Protect(std::shared_ptr<Security> security);

  // From now on, connections between the networks that share `pipes` carry their bytes in memory.
  void Share(std::shared_ptr<MemoryPipes> pipes) { pipes_ = std::move(pipes); }

  static constexpr Duration kHandshakeTime = std::chrono::seconds(3);

 private:
  async::Scheduler& scheduler_;
  const std::shared_ptr<RunQueue> queue_;
  NameLookup names_;
  std::shared_ptr<MemoryPipes> pipes_;
  std::shared_ptr<Protection> protection_;  // null: none
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_REAL_NETWORK_H_
