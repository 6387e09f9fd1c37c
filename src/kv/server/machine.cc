#include "kv/server/machine.h"

#include "kv/run.h"
#include "kv/snapshot.h"

namespace vlog::kv {
namespace {

// Keys that are deleted at once, so that no entry takes long.
constexpr size_t kDueAtTick = 1000;
constexpr size_t kDueAtEntry = 20;

class FrozenData final : public smr::Image {
 public:
  explicit FrozenData(Database& data) : snapshot_(data) {}
  StatusOr<std::string> Next() override {
    std::optional<std::string> piece = snapshot_.Next();
    if (!piece)
      return absl::AbortedError("the dataset was replaced while its snapshot was being taken");
    return *std::move(piece);
  }

 private:
  Snapshot snapshot_;
};

}  // namespace

void Machine::Advance(const smr::Entry& entry, size_t most_due) {
  data_.Advance(entry.time.unix_millis, entry.lsn.value() + 1);
  data_.set_rules(version());
  expired_ += data_.DeleteDue(most_due);
}

std::string Machine::Apply(const smr::Entry& entry) {
  if (data_.seed() == 0 && !IsSeedRecord(entry.command)) foreign_ = true;
  applying_.Begin(entry.lsn.value());
  Advance(entry, kDueAtEntry);
  std::string answer = ApplyRecord(entry.command, data_);
  applying_.End();
  return answer;
}

void Machine::Tick(const smr::Entry& entry) { Advance(entry, kDueAtTick); }

std::unique_ptr<smr::Image> Machine::Freeze() { return std::make_unique<FrozenData>(data_); }

Status Machine::Load(smr::Image& image) {
  data_.Drop();
  Restoring restoring(data_);
  for (;;) {
    StatusOr<std::string> piece = image.Next();
    VLOG_RETURN_IF_ERROR(piece);
    bool valid = piece->empty() ? restoring.whole() : restoring.Add(*piece);
    if (!valid)
      return absl::DataLossError("the log's snapshot was not written by vlog-kv; use another log");
    if (piece->empty()) break;
  }
  if (data_.observer() != nullptr) data_.observer()->Replaced();
  return absl::OkStatus();
}

}  // namespace vlog::kv
