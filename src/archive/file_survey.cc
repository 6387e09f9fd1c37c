#include "archive/file_survey.h"

#include <algorithm>
#include <set>
#include <utility>

namespace vlog::archive {
namespace {

constexpr uint64_t kMostFileBytes = 3 * kMostRecordBytes;

// Extends `joined` to `end`. A missing file keeps its entry, so that reading it names the object.
void CoverHole(const pb::State& known, uint64_t end, pb::State* joined) {
  while (joined->end() < end) {
    const pb::File* file = FileAt(known, Lsn(joined->end()));
    if (file != nullptr && file->begin() == joined->end() && file->end() <= end) {
      joined->set_end((*joined->add_files() = *file).end());
      continue;
    }
    const pb::Gap* old = GapAt(known, Lsn(joined->end()));
    pb::Gap* gap = joined->add_gaps();
    gap->set_begin(joined->end());
    gap->set_end(old == nullptr ? end : std::min(old->end(), end));
    gap->set_lost(old == nullptr || old->lost());
    joined->set_end(gap->end());
  }
}

}  // namespace

Task<Status> FileSurvey::List() {
  StatusOr<std::vector<std::string>> names = co_await table_->List("data/");
  VLOG_CO_RETURN_IF_ERROR(names);
  std::set<std::string> others(names->begin(), names->end());
  for (const pb::File& file : state_.files()) {
    if (others.erase(file.path().substr(file.path().find('/') + 1)) > 0) {
      found_.push_back(file);
    } else {
      missing_.insert(file.path());
    }
  }

  for (const std::string& name : others) {
    std::optional<uint64_t> begin = BeginOf(name);
    if (!begin || Lsn(*begin) >= limit_) continue;
    bool lost_race = !state_.digest().empty() && NumberOf(name) <= state_.number();
    if (*begin < state_.end() ? missing_.empty() : lost_race) continue;
    unknown_.push_back(name);
    lowest_ = std::min(lowest_, *begin);
  }
  co_return absl::OkStatus();
}

Task<StatusOr<bool>> FileSurvey::Step() {
  if (read_ == unknown_.size()) {
    Status joined;
    if (read_ > 0) joined = co_await Join();
    VLOG_CO_RETURN_IF_ERROR(joined);
    co_return false;
  }
  const uint64_t begin = *BeginOf(unknown_[read_]);
  std::string path = "data/" + unknown_[read_++];
  pb::File unknown;
  unknown.set_path(path);
  unknown.set_size(kMostFileBytes - 1);
  StatusOr<Bytes> data = co_await table_->GetFile(unknown);
  if (absl::IsDataLoss(data.status())) co_return true;  // a sweep has deleted it
  VLOG_CO_RETURN_IF_ERROR(data);
  auto describe = [path, file = *std::move(data)] { return DescribeFile(path, file.view()); };
  StatusOr<pb::File> file = co_await table_->Compute<StatusOr<pb::File>>(std::move(describe));
  if (file.ok()) {
    found_.push_back(*std::move(file));
  } else if (!absl::IsDataLoss(file.status())) {
    co_return file.status();
  } else if (begin >= corrupt_from_) {
    corrupt_from_ = begin;
    lost_end_ = WithCauses(Annotate(table_->Corrupt(file.status(), path),
                                    absl::StrCat("records from LSN ", begin, " on")),
                           kCauseArchivedRecords);
  }
  co_return true;
}

// Two histories that have diverged differ in their last common position too.
Task<Status> FileSurvey::CheckAgree(pb::File a, pb::File b) {
  Lsn last(std::min({a.end(), b.end(), limit_.value()}) - 1);
  if (last < Lsn(b.begin())) co_return absl::OkStatus();
  auto one = co_await reader_.Read(table_, a, last, 1);
  auto other = co_await reader_.Read(table_, b, last, 1);
  Status read = one.ok() ? other.status() : one.status();
  if (!read.ok()) co_return absl::IsDataLoss(read) ? absl::OkStatus() : read;
  if (one->front().writer == other->front().writer && one->front().first == other->front().first)
    co_return absl::OkStatus();
  co_return absl::InvalidArgumentError(absl::StrCat(
      table_->Url(a.path()), " and ", b.path(), " have different records at LSN ", last.value(),
      ", because a copy of the log wrote to the same archive table; move the copy's file away"));
}

Task<Status> FileSurvey::Join() {
  std::ranges::stable_sort(
      found_, {}, [](const pb::File& file) { return std::pair(file.begin(), ~file.end()); });
  pb::State joined = state_;
  joined.clear_files();
  joined.clear_gaps();
  if (state_.digest().empty()) joined.set_begin(lowest_);
  joined.set_end(joined.begin());
  const pb::File* last = nullptr;
  for (const pb::File& file : found_) {
    Status agree;
    if (last != nullptr) agree = co_await CheckAgree(*last, file);
    VLOG_CO_RETURN_IF_ERROR(agree);
    if (file.end() <= joined.end()) continue;
    if (file.begin() <= joined.begin()) joined.clear_files();
    CoverHole(state_, file.begin(), &joined);
    joined.set_end((*joined.add_files() = file).end());
    last = &file;
  }
  CoverHole(state_, state_.end(), &joined);
  if (corrupt_from_ < joined.end()) lost_end_ = absl::OkStatus();
  state_ = std::move(joined);
  co_return absl::OkStatus();
}

}  // namespace vlog::archive
