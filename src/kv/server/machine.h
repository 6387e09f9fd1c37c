// The data as a state machine on a log (smr/machine.h).
#ifndef VLOG_KV_SERVER_MACHINE_H_
#define VLOG_KV_SERVER_MACHINE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/database.h"
#include "smr/log_clock.h"
#include "smr/machine.h"

namespace vlog::kv {

class Machine final : public smr::Machine {
 public:
  uint32_t known_version() const override { return kNewestRules; }

  Database& data() {
    data_.set_rules(version());  // no machine is told when it changes
    return data_;
  }
  uint64_t expired() const { return expired_; }
  // Is told the time of each entry; it outlives this.
  void set_clock(smr::LogClock* clock) { clock_ = clock; }

  std::string Apply(const smr::Entry& entry) override;
  std::unique_ptr<smr::Image> Freeze() override;
  Status Load(smr::Image& image) override;
  WallTime wakes() const override { return {data_.next_due()}; }
  void Tick(const smr::Entry& entry) override;

 private:
  void Advance(const smr::Entry& entry, size_t most_due);

  Database data_;
  smr::LogClock* clock_ = nullptr;
  uint64_t expired_ = 0;  // keys whose time came, since the start
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_MACHINE_H_
