#include "archive/restore.h"

#include <algorithm>
#include <utility>

#include "archive/digest.h"

namespace vlog::archive {

constexpr size_t kIdDigits = 16;
// Precedes the first commit. A write of that commit may arrive late, so no other attempt follows
// it.
constexpr char kClaim[] = "claimed";
constexpr uint64_t kRestoreReadBytes = 2 << 20;

std::string RangeText(uint64_t begin, uint64_t end) {
  return absl::StrCat("[", begin, ", ", end, ")");
}

Task<StatusOr<keep::LogSource::Extent>> Restoration::Measure() {
  const virtuallog::Origin& origin = restored_.origin;
  Extent extent{origin.base, origin.base, restored_.policy, origin.sealed,
                origin.keeping.retention};
  co_return extent;
}

Task<StatusOr<virtuallog::ReadItem>> Restoration::Next() {
  const pb::State& state = survey_->state();
  virtuallog::ReadItem item;
  const pb::Gap* gap = GapAt(state, next_);
  Lsn lost_end(gap == nullptr ? state.begin() : gap->end());
  if (const pb::File* file = FileAt(state, next_)) {
    auto runs = co_await tools_.reader.Read(source_, *file, next_, kRestoreReadBytes);
    if (!runs.ok() && !(absl::IsDataLoss(runs.status()) && request_.force)) co_return runs.status();
    for (size_t i = 0; runs.ok() && i < runs->size(); ++i) {
      virtuallog::ArchivedRun& run = (*runs)[i];
      item.runs.push_back({next_, next_ + run.count, {run.writer, run.first}, std::move(run.body)});
      next_ += run.count;
    }
    lost_end = Lsn(file->end());
  }
  if (item.runs.empty())
    item.gap = {std::exchange(next_, lost_end), lost_end, virtuallog::Gap::Why::kDataLoss};
  co_return item;
}

Task<Status> Restoration::ChooseTarget() {
  for (uint64_t attempt = 0;; ++attempt) {
    std::string what =
        absl::StrCat(request_.table, RangeText(commit_.begin(), commit_.end()), attempt);
    target_ = tools_.open(request_.log + "-" + Sha256(what).substr(0, kIdDigits));
    StatusOr<std::vector<std::string>> commits = co_await target_->List("_delta_log/");
    VLOG_CO_RETURN_IF_ERROR(commits);
    auto is_commit = [](const std::string& name) { return name.ends_with(".json"); };
    if (std::any_of(commits->begin(), commits->end(), is_commit)) continue;
    StatusOr<Listing> markers = co_await target_->ListSizes("_vlog/");
    VLOG_CO_RETURN_IF_ERROR(markers);
    if (!markers->contains(kClaim)) break;
  }
  commit_.set_table(target_->name());
  StatusOr<std::vector<std::string>> files = co_await target_->List("data/");
  VLOG_CO_RETURN_IF_ERROR(files);
  for (const std::string& name : *files) present_.insert("data/" + name);
  Status marked = co_await target_->Mark();
  if (marked.ok()) marked = co_await target_->Put(kUnfinishedMarker, Bytes::CopyOf(request_.table));
  if (marked.ok() || repairs() || !request_.more.reads_notes || request_.more.leave_evicted)
    co_return marked;
  bool read_only = co_await target_->IsReadOnly();
  if (!read_only) co_return marked;
  target_ = nullptr;
  Note(
      "the object store refuses writes, so the records are copied to the nodes and the log has no "
      "archive");
  co_return absl::OkStatus();
}

// Readers see it as data loss, because it lies above the trim point.
void Restoration::AddGap(uint64_t begin, uint64_t end) {
  pb::Gap* gap = commit_.add_gaps();
  gap->set_begin(std::max(begin, commit_.begin()));
  gap->set_end(std::min(end, commit_.end()));
  gap->set_lost(true);
  restored_.reply.gaps.push_back({"", "", Lsn(gap->begin()), Lsn(gap->end())});
  auto before = [](const auto& a, const auto& b) { return a.begin() < b.begin(); };
  std::sort(commit_.mutable_gaps()->begin(), commit_.mutable_gaps()->end(), before);
  std::sort(restored_.reply.gaps.begin(), restored_.reply.gaps.end(),
            [](const auto& a, const auto& b) { return a.begin < b.begin; });
}

Task<Status> Restoration::CopyFile(pb::File* file, Lsn cut) {
  std::string digest = file->path().substr(file->path().rfind('-') + 1);
  digest.resize(digest.find('.') == std::string::npos ? 0 : digest.find('.'));
  std::string path = DataName(0, file->begin(), digest);
  if (Lsn(file->end()) <= cut && present_.contains(path)) {
    // It may be there because its read-back failed.
    pb::File copied = *file;
    copied.set_path(path);
    Status whole = co_await target_->CheckFile(copied);
    if (whole.ok()) *file = copied;
    if (!absl::IsDataLoss(whole)) co_return whole;
  }
  StatusOr<Bytes> data = co_await source_->GetFile(*file);
  VLOG_CO_RETURN_IF_ERROR(data);
  auto check = [entry = *file, digest, cut, data = *std::move(data)]() -> StatusOr<DataFile> {
    DataFileWriter writer(Lsn(entry.begin()));
    bool whole = Lsn(entry.end()) <= cut;
    Status fine = whole ? CheckDigest(entry, data.view()) : writer.Copy(entry, data.view(), cut);
    VLOG_RETURN_IF_ERROR(fine);
    return whole ? DataFile{entry, digest, data} : std::move(writer).Finish();
  };
  StatusOr<DataFile> copy = co_await source_->Compute<StatusOr<DataFile>>(std::move(check));
  if (!copy.ok()) co_return source_->Corrupt(copy.status(), *file);
  StatusOr<pb::File> entry = co_await target_->PutFile(0, *std::move(copy));
  VLOG_CO_RETURN_IF_ERROR(entry);
  *file = *std::move(entry);
  co_return absl::OkStatus();
}

Task<Status> Restoration::Finish() {
  StatusOr<std::vector<std::string>> names = co_await target_->List("data/");
  VLOG_CO_RETURN_IF_ERROR(names);
  for (const pb::File& file : commit_.files()) {
    if (std::ranges::binary_search(*names, file.path().substr(file.path().find('/') + 1))) continue;
    co_return absl::UnavailableError(target_->Url(file.path()) + " was deleted during the restore");
  }
  std::string text = CommitText(pb::State(), commit_);
  Status done =
      co_await target_->Put(absl::StrCat("_vlog/", kClaim), Bytes::CopyOf(request_.table));
  if (done.ok()) done = co_await target_->Publish(0, text);
  if (absl::IsAlreadyExists(done)) {
    co_return absl::UnavailableError(
        "another process has just finished the same restore; run the command again");
  }
  if (done.ok()) done = co_await target_->Delete(kUnfinishedMarker);
  if (done.ok()) done = co_await target_->Advance(0, Sha256(text));
  VLOG_CO_RETURN_IF_ERROR(done);
  restored_.reply.ranges.assign(1, target_->Describe());

  const pb::Settings& settings = commit_.settings();
  virtuallog::Keeping& keeping = restored_.origin.keeping;
  virtuallog::Archive archive;
  archive.options = {request_.archive.store, Duration(settings.every_ns()),
                     Duration(settings.local_for_ns()), settings.local_bytes(),
                     Duration(settings.history_ns())};
  archive.table = target_->name();
  archive.digest = target_->state().digest();
  archive.end = Lsn(commit_.end());
  archive.saved_floor = keeping.floor;
  archive.saved_seal = settings.has_sealed();
  archive.uploaded_at = WallTime{commit_.time()};
  keeping.archive = std::move(archive);
  co_return absl::OkStatus();
}

Task<StatusOr<bool>> Restoration::Copy() {
  if (target_ == nullptr) co_return true;
  for (Instant until = Now() + tools_.limits.step; copied_ < commit_.files_size();) {
    pb::File* file = commit_.mutable_files(copied_);
    uint64_t cut =
        copied_ + 1 < commit_.files_size() ? commit_.files(copied_ + 1).begin() : commit_.end();
    restored_.reply.worked += file->end() - file->begin();
    Status done = co_await CopyFile(file, Lsn(cut));
    if (absl::IsDataLoss(done) && request_.force) {
      AddGap(file->begin(), std::min(file->end(), cut));
      commit_.mutable_files()->DeleteSubrange(copied_, 1);
    } else {
      VLOG_CO_RETURN_IF_ERROR(done);
      ++copied_;
    }
    if (Now() >= until) co_return false;
  }
  Status finished = co_await Finish();
  VLOG_CO_RETURN_IF_ERROR(finished);
  co_return true;
}

}  // namespace vlog::archive
