#include "sim/workloads/check_machine.h"

#include <optional>
#include <random>
#include <utility>

#include "smr/applier.h"

namespace vlog::testing {
namespace {

using smr::Applier;

constexpr uint64_t kImageEvery = 20;    // commands, about
constexpr uint64_t kMaxPauseMs = 1000;  // between two commands, by the log's clock

// Hands out the bytes of an image in pieces of other sizes than they came in.
class Recut final : public smr::Image {
 public:
  explicit Recut(std::string bytes) : rest_(std::move(bytes)) {}
  StatusOr<std::string> Next() override {
    std::string piece = rest_.substr(0, ++size_);
    rest_.erase(0, piece.size());
    return piece;
  }

 private:
  std::string rest_;
  size_t size_ = 0;
};

// Of one with a store of its own only what is committed can be frozen.
Status Commit(smr::Machine& machine) {
  auto* stored = dynamic_cast<smr::StoredMachine*>(&machine);
  return stored == nullptr ? absl::OkStatus() : stored->Commit(smr::Rows());
}

StatusOr<std::string> BytesOf(smr::Machine& machine) {
  Status committed = Commit(machine);
  VLOG_RETURN_IF_ERROR(committed);
  std::unique_ptr<smr::Image> image = machine.Freeze();
  std::string bytes;
  for (;;) {
    StatusOr<std::string> piece = image->Next();
    VLOG_RETURN_IF_ERROR(piece);
    if (piece->empty()) return bytes;
    bytes += *piece;
  }
}

struct Copy {
  explicit Copy(std::unique_ptr<smr::Machine> fresh, smr::Place place = smr::Place())
      : machine(std::move(fresh)), applier(*machine, place) {
    auto* stored = dynamic_cast<smr::StoredMachine*>(machine.get());
    if (stored != nullptr) opened = stored->Open().status();
  }
  std::unique_ptr<smr::Machine> machine;
  Applier applier;
  Status opened;
};

Status Differ(const Applier& applier, const std::string& what) {
  return absl::InternalError(absl::StrCat("at entry ", applier.position().value(), ": ", what));
}

}  // namespace

Status CheckMachine(const std::function<std::unique_ptr<smr::Machine>()>& make,
                    const std::function<std::string(uint64_t random)>& command,
                    CheckMachineOptions options) {
  std::mt19937_64 dice(options.seed);
  Copy steady(make());
  auto restarted = std::make_unique<Copy>(make());
  VLOG_RETURN_IF_ERROR(steady.opened);
  VLOG_RETURN_IF_ERROR(restarted->opened);
  WallTime time{1};
  for (int i = 0; i < options.commands; ++i) {
    time.unix_millis += static_cast<int64_t>(dice() % kMaxPauseMs);
    std::string record = smr::EncodeRecord(smr::RecordKind::kCommand, time, command(dice()));
    auto first = steady.applier.Apply(record);
    VLOG_RETURN_IF_ERROR(first);
    auto second = restarted->applier.Apply(record);
    VLOG_RETURN_IF_ERROR(second);
    if (first->result != second->result) {
      return Differ(steady.applier, "the results differ, '" + first->result.value_or("") +
                                        "' and, after "
                                        "a restart, '" +
                                        second->result.value_or("") + "'");
    }
    if (dice() % kImageEvery != 0 && i + 1 < options.commands) continue;
    StatusOr<std::string> image = BytesOf(*steady.machine);
    VLOG_RETURN_IF_ERROR(image);
    StatusOr<std::string> other = BytesOf(*restarted->machine);
    VLOG_RETURN_IF_ERROR(other);
    if (*image != *other) return Differ(steady.applier, "the snapshots of equal states differ");
    restarted = std::make_unique<Copy>(make(), steady.applier.place());
    VLOG_RETURN_IF_ERROR(restarted->opened);
    Recut pieces(*std::move(image));
    Status loaded = restarted->machine->Load(pieces);
    if (!loaded.ok())
      return Differ(steady.applier, "a snapshot failed to load: " + Message(loaded));
  }
  return absl::OkStatus();
}

}  // namespace vlog::testing
