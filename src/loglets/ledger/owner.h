// The sequencer of a ledger inside the client that owns it.
#ifndef VLOG_LOGLETS_LEDGER_OWNER_H_
#define VLOG_LOGLETS_LEDGER_OWNER_H_

#include <functional>
#include <memory>
#include <vector>

#include "loglets/sequencer/sequencer_life.h"

namespace vlog::loglets::ledger {

// The log servers hear it at least every 100 ms, until it has had no append for a minute. Monitors
// then let a node order the next segment. It stays while that would stop the log.
//
// Thread rule: the Env's executor. Env and peers outlive it.
class Owner final : public sequencer::SequencerOwner, public std::enable_shared_from_this<Owner> {
 public:
  // REQUIRES: no other one is ever made for this loglet.
  static std::shared_ptr<Owner> Start(env::Env& env, rpc::Peers& peers, LogletId id,
                                      sequencer::Params params);
  explicit Owner(async::Scheduler& scheduler) : scheduler_(scheduler), used_at_(scheduler.Now()) {}
  Owner(const Owner&) = delete;
  Owner& operator=(const Owner&) = delete;
  ~Owner() override { End(); }

  // Answers as a sequencer on a node does, but without a message. `done` runs later.
  void Append(std::vector<Batch> batches, rpc::CallDone done);
  // Later appends are refused.
  void End();
  bool ended() const { return life_ == nullptr; }

 private:
  // The appender that finds the loglet stopped has it sealed, or else a monitor does.
  void SealWanted(const LogletId& /*id*/) override {}
  void Over(const LogletId& /*id*/) override { End(); }
  void WatchIdleness();

  async::Scheduler& scheduler_;
  std::shared_ptr<sequencer::SequencerLife> life_;  // null once it has ended
  Instant used_at_;
  std::function<bool()> can_be_sealed_;
};

}  // namespace vlog::loglets::ledger

#endif  // VLOG_LOGLETS_LEDGER_OWNER_H_
