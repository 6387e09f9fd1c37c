#include "sim/workloads/replica_machines.h"

#include <stdexcept>
#include "base/coding.h"
#include "base/crc64.h"

namespace vlog::testing {
namespace {

constexpr size_t kBallast = 100'000;  // so that an image has several chunks
constexpr uint64_t kCommandsKept = 300;
constexpr char kState[] = "state";

std::string Encode(const JudgedState& state) {
  std::string encoded;
  PutFixed(&encoded, state.end.value());
  PutFixed(&encoded, state.sum);
  PutFixed(&encoded, state.version);
  PutFixed(&encoded, state.unjudged);
  PutFixed(&encoded, state.wakes.unix_millis);
  PutFixed(&encoded, state.ticks_end.value());
  return encoded;
}

StatusOr<JudgedState> Decode(std::string_view encoded) {
  Decoder in(encoded);
  JudgedState state;
  state.end = Lsn(in.Fixed<uint64_t>());
  state.sum = in.Fixed<uint64_t>();
  state.version = in.Fixed<uint32_t>();
  state.unjudged = in.Fixed<uint64_t>();
  state.wakes.unix_millis = in.Fixed<int64_t>();
  state.ticks_end = Lsn(in.Fixed<uint64_t>());
  if (!in.ok()) return absl::DataLossError("the snapshot is truncated");
  return state;
}

}  // namespace

std::string JudgedMachine::Judge(const smr::Entry& entry, uint32_t version, JudgedState* state) {
  Delay(Call::kApply);
  std::string command(entry.command);
  if (command == kNondeterministicCommand || command == kPoisonCommand) {
    state->unjudged += command == kPoisonCommand ? 1 : quirks_.noise;
    if (command != kPoisonCommand || !quirks_.throws) return "";
    threw_at_ = entry.lsn;
    throw std::runtime_error("poison");
  }
  std::string result;
  PutFixed(&result, entry.lsn.value());
  state->end = entry.lsn + 1;
  state->sum = Crc64(command, Crc64(result, state->sum + version + state->ticks_end.value()));
  // Most timers are due at once, so they run at the next record, whatever its type.
  if (quirks_.timers && state->sum % 4 != 0)
    state->wakes.unix_millis = entry.time.unix_millis + (state->sum % 4 == 1 ? 50 : 0);
  state->version = version;
  judge_.Applied(entry.lsn, command, state->sum);
  PutFixed(&result, state->sum);
  return result;
}

void JudgedMachine::JudgeTick(const smr::Entry& entry, JudgedState* state) {
  state->wakes = {INT64_MAX};
  state->ticks_end = entry.lsn + 1;
  judge_.Ticked(entry.lsn);
}

Status JudgedMachine::CheckLoaded(const StatusOr<JudgedState>& state, uint32_t version) {
  VLOG_RETURN_IF_ERROR(state);
  if (state->version > version)
    return absl::DataLossError(
        "a snapshot's state is newer than its declared state machine version");
  Delay(Call::kRestore);
  ++loaded_;
  return absl::OkStatus();
}

std::string MachineInMemory::Save() const {
  Delay(Call::kSave);
  return Encode(state_) + std::string(state_.sum % kBallast, 'b');
}

Status MachineInMemory::Restore(std::string_view saved) {
  StatusOr<JudgedState> state = Decode(saved);
  if (state.ok()) state_ = *state;
  return CheckLoaded(state, version());
}

JudgedState MachineWithStore::applied() const {
  auto held = map_.values().find(kState);
  return held == map_.values().end() ? JudgedState() : Decode(held->second).value();
}

void MachineWithStore::Put(const smr::Entry& entry, const std::string& key,
                           std::string_view value) {
  std::string command = key + " " + std::string(value);
  map_.Apply({entry.lsn, entry.time, command});
}

std::string MachineWithStore::Apply(const smr::Entry& entry) {
  JudgedState now = applied();
  std::string result = Judge(entry, version(), &now);
  Put(entry, kState, Encode(now));
  Put(entry, std::to_string(now.sum % kCommandsKept), entry.command);
  return result;
}

void MachineWithStore::Tick(const smr::Entry& entry) {
  JudgedState now = applied();
  JudgeTick(entry, &now);
  Put(entry, kState, Encode(now));
}

StatusOr<smr::Rows> MachineWithStore::Open() {
  StatusOr<smr::Rows> rows = map_.Open();
  if (rows.ok()) committed_ = applied();
  return rows;
}

Status MachineWithStore::Commit(const smr::Rows& changed) {
  Status written = OrFail(absl::OkStatus());
  if (written.ok()) written = OrFail(map_.Commit(changed));
  if (written.ok()) committed_ = applied();
  return written;
}

Status MachineWithStore::Load(smr::Image& image) {
  Status loaded = OrFail(map_.Load(image));
  VLOG_RETURN_IF_ERROR(loaded);
  return CheckLoaded(applied(), version());
}

}  // namespace vlog::testing
