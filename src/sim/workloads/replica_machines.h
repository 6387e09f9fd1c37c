// The state machines of simulated replicas, in memory and with a store. A result is where its
// command stands and what the state is then, for the judge.
#ifndef VLOG_SIM_WORKLOADS_REPLICA_MACHINES_H_
#define VLOG_SIM_WORKLOADS_REPLICA_MACHINES_H_

#include <functional>
#include <memory>
#include <string>

#include "env/blocking_file.h"
#include "sim/workloads/machine_judge.h"
#include "sim/workloads/stored_map.h"

namespace vlog::testing {

struct JudgedState {
  Lsn end;               // right behind the last command
  uint64_t sum = 0;      // of all commands, their places, and the rules that were in force
  uint32_t version = 0;  // of the rules at the last command
  // What the two commands below have done. The judge does not see it, but images hold it.
  uint64_t unjudged = 0;
  WallTime wakes = {INT64_MAX};
  Lsn ticks_end = {};  // right after the entry at which the last timer ran
};

inline constexpr char kNondeterministicCommand[] = "depends on the replica";
inline constexpr char kPoisonCommand[] = "throws in some programs";

// How one program differs from the others.
struct MachineQuirks {
  std::string name = "judged";
  uint64_t noise = 0;   // what kNondeterministicCommand adds
  bool throws = false;  // at kPoisonCommand
  bool timers = false;  // some commands set one
  // Of a machine with a store.
  bool digest = false;               // replicas compare that instead of the snapshots
  std::function<bool()> fails = {};  // this call of the store
};

class JudgedMachine {
 public:
  // Knows rules up to this version.
  JudgedMachine(MachineJudge& judge, uint32_t knows) : judge_(judge), knows_(knows) {}
  virtual ~JudgedMachine() = default;
  virtual smr::Machine& machine() = 0;
  // Of a machine with a store: what it has committed.
  virtual JudgedState state() const = 0;

  uint32_t knows() const { return knows_; }
  void set_quirks(MachineQuirks quirks) { quirks_ = std::move(quirks); }
  const MachineQuirks& quirks() const { return quirks_; }
  enum class Call { kApply, kSave, kRestore };
  // It runs inside each of these calls, and may let simulated time pass.
  void set_delay(std::function<void(Call)> delay) { delay_ = std::move(delay); }
  std::optional<Lsn> threw_at() const { return threw_at_; }
  uint64_t loaded() const { return loaded_; }  // images

 protected:
  void Delay(Call call) const {
    if (delay_) delay_(call);
  }
  // The command's result, and `state` behind it.
  std::string Judge(const smr::Entry& entry, uint32_t version, JudgedState* state);
  void JudgeTick(const smr::Entry& entry, JudgedState* state);
  // An image that had `state` was loaded.
  Status CheckLoaded(const StatusOr<JudgedState>& state, uint32_t version);

 private:
  MachineJudge& judge_;
  const uint32_t knows_;
  MachineQuirks quirks_;
  std::function<void(Call)> delay_;
  std::optional<Lsn> threw_at_;
  uint64_t loaded_ = 0;
};

class MachineInMemory final : public JudgedMachine, public smr::SmallMachine {
 public:
  using JudgedMachine::JudgedMachine;
  smr::Machine& machine() override { return *this; }
  JudgedState state() const override { return state_; }

  std::string Apply(const smr::Entry& entry) override { return Judge(entry, version(), &state_); }
  WallTime wakes() const override { return state_.wakes; }
  void Tick(const smr::Entry& entry) override { JudgeTick(entry, &state_); }
  std::string Save() const override;
  Status Restore(std::string_view saved) override;
  uint32_t known_version() const override { return knows(); }
  std::string name() const override { return quirks().name; }

 private:
  JudgedState state_;
};

// Keeps the last commands as well.
class MachineWithStore final : public JudgedMachine, public smr::StoredMachine {
 public:
  MachineWithStore(MachineJudge& judge, uint32_t knows, std::unique_ptr<env::BlockingFile> file)
      : JudgedMachine(judge, knows), map_(std::move(file)) {}
  smr::Machine& machine() override { return *this; }
  JudgedState state() const override { return committed_; }

  WallTime wakes() const override { return applied().wakes; }
  void Tick(const smr::Entry& entry) override;
  std::string Apply(const smr::Entry& entry) override;
  std::unique_ptr<smr::Image> Freeze() override {
    Delay(Call::kSave);
    return map_.Freeze();
  }
  Status Load(smr::Image& image) override;
  uint32_t known_version() const override { return knows(); }
  std::string name() const override { return quirks().name; }
  StatusOr<smr::Rows> Open() override;
  Status Commit(const smr::Rows& changed) override;
  Status Persist() override { return OrFail(map_.Persist()); }
  bool has_comparable_images() const override { return !quirks().digest; }
  std::unique_ptr<smr::Image> FreezeDigest() override { return map_.Freeze(); }

 private:
  Status OrFail(const Status& result) const {
    return quirks().fails && quirks().fails() ? absl::AbortedError("an injected failure") : result;
  }
  void Put(const smr::Entry& entry, const std::string& key, std::string_view value);
  JudgedState applied() const;

  StoredMap map_;
  JudgedState committed_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_REPLICA_MACHINES_H_
