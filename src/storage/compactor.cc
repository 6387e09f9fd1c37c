#include "storage/compactor.h"

#include <algorithm>

#include "storage/checkpoint.h"

namespace vlog::storage {
namespace {

// After an error, and after a survey that found nothing to do.
constexpr Duration kCompactionRest = std::chrono::seconds(1);
// Smaller journals have too little to compact to need a reserve.
constexpr size_t kFilesWithoutReserve = 4;

}  // namespace

Instant Compactor::due() const {
  bool busy = woken_ || survey_from_ > 0 || pack_ != nullptr || ReserveDue();
  return busy ? paused_until_ : Instant::Max();
}

bool Compactor::Reads(uint64_t segment) const {
  return pack_ != nullptr && segment >= pack_->name().first && segment <= pack_->name().last;
}

Task<std::vector<uint64_t>> Compactor::Step(uint64_t below, bool disk_full) {
  Instant began = scheduler_.Now();
  std::vector<uint64_t> replaced;
  Status done;
  if (pack_ != nullptr) {
    done = co_await Copy(&replaced);
  } else if (reserve_in_use_ || (ReserveDue() && status_.ok() && survey_from_ == 0)) {
    done = co_await GrowReserve();
  } else {
    done = co_await Survey(below, disk_full);
  }
  // Half of the disk's time is left to appends, unless they are waiting for room.
  Instant now = scheduler_.Now();
  if (!disk_full) paused_until_ = std::max(paused_until_, now + (now - began));
  status_ = done;
  if (!done.ok()) {
    co_await Abandon();
    woken_ = true;
    paused_until_ = now + kCompactionRest;
  }
  co_return replaced;
}

Task<void> Compactor::Abandon() {
  if (pack_ == nullptr) co_return;
  std::unique_ptr<PackWriter> pack = std::move(pack_);
  co_await contents_.files.DropPack(pack->name());
}

bool Compactor::IsCurrent(const Usage& usage) const {
  auto holds = [this](const std::pair<StreamId, uint64_t>& until) {
    const Stream* stream = contents_.streams.Find(until.first);
    return stream != nullptr && stream->state->trim() <= until.second;
  };
  return usage.corrupt || std::all_of(usage.holds_until.begin(), usage.holds_until.end(), holds);
}

// Measures one file per step. Once all are current, it chooses the next run.
Task<Status> Compactor::Survey(uint64_t below, bool disk_full) {
  if (survey_from_ == 0) woken_ = false;
  const std::vector<uint64_t>& segments = contents_.segments;
  auto end = std::lower_bound(segments.begin(), segments.end(), below);
  for (auto it = std::lower_bound(segments.begin(), end, survey_from_); it != end; ++it) {
    auto known = usage_.find(*it);
    if (known != usage_.end() && IsCurrent(known->second)) continue;
    uint64_t segment = *it;
    survey_from_ = segment + 1;
    co_return co_await Measure(segment);
  }
  survey_from_ = 0;
  std::erase_if(usage_, [&segments](const auto& entry) {
    return !std::binary_search(segments.begin(), segments.end(), entry.first);
  });
  std::vector<FileUse> files;
  for (auto it = segments.begin(); it != end; ++it) {
    auto known = usage_.find(*it);
    bool usable = known != usage_.end() && !known->second.corrupt;
    // A file that cannot be copied counts as too large to join a run.
    files.push_back(usable ? known->second.use : FileUse{*it, 0, UINT64_MAX / 4});
  }
  uint64_t file_bytes = contents_.files.segment_bytes();
  bool tight = disk_full || lacked_room_;
  std::vector<uint64_t> run =
      ChooseRun(files, disk_full ? 0 : file_bytes, file_bytes / (tight ? 4 : 2));
  if (run.empty()) {
    paused_until_ = scheduler_.Now() + kCompactionRest;
    co_return absl::OkStatus();
  }
  pack_ = std::make_unique<PackWriter>(contents_, reader_, std::move(run));
  if (!tight) co_return absl::OkStatus();
  co_return co_await UseReserve();
}

Task<Status> Compactor::UseReserve() {
  reserve_in_use_ = true;
  reserve_complete_ = false;
  return contents_.files.DropReserve();
}

Task<Status> Compactor::TopUpReserve() {
  if (reserve_complete_ || pack_ != nullptr) co_return absl::OkStatus();
  co_return co_await GrowReserve();
}

Task<Status> Compactor::Measure(uint64_t segment) {
  usage_.erase(segment);
  StatusOr<std::shared_ptr<SegmentIndex>> index = co_await reader_.SizedIndexOf(segment);
  if (absl::IsDataLoss(index.status())) usage_[segment].corrupt = true;
  VLOG_CO_RETURN_IF_ERROR(index);
  StatusOr<std::shared_ptr<env::File>> file =
      co_await contents_.files.Open(segment, env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<uint64_t> size = co_await (*file)->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  Usage& usage = usage_[segment];
  usage.use = {segment, *size, 0};
  for (const auto& [id, end] : (*index)->ends()) {
    const Stream* stream = contents_.streams.Find(id);
    if (stream == nullptr || stream->state->trim() >= end) continue;
    uint64_t trim = stream->state->trim();
    usage.use.live += (*index)->BytesFrom(id, trim);
    usage.holds_until.emplace_back(id, std::max(trim, (*index)->StartOf(id).value_or(0)));
  }
  co_return absl::OkStatus();
}

Task<Status> Compactor::Copy(std::vector<uint64_t>* replaced) {
  SegmentFiles& files = contents_.files;
  StatusOr<bool> complete = co_await pack_->Step();
  Status done = complete.status();
  if (absl::IsDataLoss(done)) usage_[pack_->current_input()].corrupt = true;
  if (done.ok() && !*complete) co_return done;
  if (done.ok()) {
    std::string index = EncodeIndexFile(contents_.id, pack_->index());
    done = co_await files.PublishPack(pack_->name(), std::move(index));
  }
  lacked_room_ = absl::IsResourceExhausted(done);
  VLOG_CO_RETURN_IF_ERROR(done);

  // From the rename on, the pack supersedes its inputs, whatever else fails.
  std::unique_ptr<PackWriter> pack = std::move(pack_);
  *replaced = pack->inputs();
  std::vector<std::string> superseded = files.AdoptPack(pack->name(), *replaced);
  std::erase_if(contents_.segments, [&name = pack->name()](uint64_t segment) {
    return segment > name.first && segment <= name.last;
  });
  reader_.FilesChanged(*replaced);
  usage_.erase(pack->name().first);
  woken_ = true;
  co_return co_await files.RemoveSuperseded(std::move(superseded));
}

bool Compactor::ReserveDue() const {
  return reserve_in_use_ ||
         (!reserve_complete_ && contents_.segments.size() > kFilesWithoutReserve);
}

Task<Status> Compactor::GrowReserve() {
  StatusOr<bool> complete = co_await contents_.files.GrowReserve();
  reserve_complete_ = complete.value_or(false);
  if (!complete.ok() || reserve_complete_) reserve_in_use_ = false;
  co_return complete.status();
}

}  // namespace vlog::storage
