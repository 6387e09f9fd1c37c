// The data as a state machine on a log (smr/machine.h).
#ifndef VLOG_KV_SERVER_MACHINE_H_
#define VLOG_KV_SERVER_MACHINE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/step_watch.h"
#include "kv/database.h"
#include "smr/machine.h"

namespace vlog::kv {

class Machine final : public smr::Machine {
 public:
  std::string name() const override { return "vlog-kv"; }
  uint32_t known_version() const override { return kNewestRules; }

  Database& data() {
    data_.set_rules(version());  // no machine is told when it changes
    return data_;
  }
  uint64_t expired() const { return expired_; }
  // The entry that runs, or the one that threw. Also for signal handlers.
  const StepWatch& applying() const { return applying_; }
  // Outside of Apply(): an entry was left half done.
  bool broken() const { return applying_.step() != StepWatch::kIdle; }
  // The first command of the log was not written by vlog-kv.
  bool foreign() const { return foreign_; }

  std::string Apply(const smr::Entry& entry) override;
  std::unique_ptr<smr::Image> Freeze() override;
  Status Load(smr::Image& image) override;
  WallTime wakes() const override { return {data_.next_due()}; }
  void Tick(const smr::Entry& entry) override;
  void Rebased(Duration delta) override { data_.Rebase(delta / std::chrono::milliseconds(1)); }

 private:
  void Advance(const smr::Entry& entry, size_t most_due);

  Database data_;
  StepWatch applying_;
  bool foreign_ = false;
  uint64_t expired_ = 0;  // keys whose time came, since the start
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_MACHINE_H_
