#include "archive/restore.h"

#include <algorithm>
#include <utility>

#include "archive/digest.h"
#include "smr/record.h"

namespace vlog::archive {
namespace {

constexpr size_t kIdDigits = 16;
constexpr int64_t kFinestMarkMillis = 1000;

std::string RangeText(uint64_t begin, uint64_t end) {
  return absl::StrCat("[", begin, ", ", end, ")");
}

}  // namespace

bool Restoration::Continues(const virtuallog::KeepRequest& request) const {
  return IsOf(request) && request.from == Lsn(commit_.begin()) &&
         request.until == Lsn(commit_.end()) && request.force == request_.force;
}

bool Restoration::IsOf(const virtuallog::KeepRequest& request) const {
  return request.log == request_.log && request.table == request_.table &&
         request.archive.store == request_.archive.store;
}

Task<StatusOr<Lsn>> Restoration::FindCut() {
  const pb::State& state = source_->state();
  Lsn cut = request_.until.value_or(Lsn(state.end()));
  if (cut < Lsn(state.begin()) || cut > Lsn(state.end())) {
    co_return absl::InvalidArgumentError(absl::StrCat("the table has the records ",
                                                      RangeText(state.begin(), state.end()),
                                                      ", so a log cannot end at ", cut.value()));
  }
  if (request_.until || !request_.until_time) co_return cut;
  WallTime time = *request_.until_time;
  cut = Lsn(state.begin());
  for (const pb::File& file : state.files()) {
    if (file.oldest() >= time.unix_millis) break;
    cut = Lsn(file.end());
    if (file.newest() < time.unix_millis) continue;
    StatusOr<Bytes> data = co_await source_->GetFile(file);
    VLOG_CO_RETURN_IF_ERROR(data);
    auto find = [file, time, data = *std::move(data)] { return FindTime(file, data.view(), time); };
    StatusOr<Lsn> found = co_await source_->Compute<StatusOr<Lsn>>(std::move(find));
    if (!found.ok()) co_return source_->Corrupt(found.status(), file);
    cut = *found;
    break;
  }
  if (cut > Lsn(state.begin())) co_return cut;
  co_return absl::InvalidArgumentError(
      "the table has no record that is known to be that old; 'vlog archive list' shows its times");
}

Task<StatusOr<bool>> Restoration::IsOfMachine() {
  if (source_->state().files().empty()) co_return false;
  pb::File file = source_->state().files(0);
  StatusOr<Bytes> data = co_await source_->Get(file.path(), file.index_offset(), file.index_size());
  VLOG_CO_RETURN_IF_ERROR(data);
  StatusOr<pb::Index> index = DecodeIndex(file, data->view());
  if (!index.ok()) co_return source_->Corrupt(index.status(), file);
  data = co_await source_->Get(file.path(), index->groups(0).offset(), index->groups(0).size());
  VLOG_CO_RETURN_IF_ERROR(data);
  StatusOr<Rows> rows = DecodeRows(index->groups(0), data->view());
  if (!rows.ok()) co_return source_->Corrupt(rows.status(), file);
  RecordCursor cursor(rows->payloads);
  co_return cursor.Next() && smr::DecodeRecord(cursor.payload()).has_value();
}

// The newest trim before the cut, so that a state machine finds its snapshot.
Task<StatusOr<pb::Trim>> Restoration::FindFloor(Lsn cut) {
  const pb::State& state = source_->state();
  std::optional<pb::Trim> found;
  for (const pb::Trim& trim : state.trims()) {
    bool later = request_.until_time && trim.time() >= request_.until_time->unix_millis;
    bool fits = request_.from ? Lsn(trim.floor()) == *request_.from : !later || !found;
    if (Lsn(trim.tail()) <= cut && fits) found = trim;
  }
  if (found) co_return *found;
  Lsn floor = request_.from.value_or(Lsn(state.begin()));
  if (floor < Lsn(state.begin()) || floor > cut) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("--from must be between ", state.begin(), " and ", cut.value()));
  }
  StatusOr<bool> machine = false;
  if (!request_.from && floor != Lsn()) machine = co_await IsOfMachine();
  VLOG_CO_RETURN_IF_ERROR(machine);
  if (*machine) {
    uint64_t first = state.trims().empty() ? state.end() : state.trims(0).tail();
    co_return absl::InvalidArgumentError(
        absl::StrCat("the table has no snapshot of this state machine before LSN ", cut.value(),
                     "; the earliest LSN that it can be restored to is ", first));
  }
  pb::Trim trim;
  trim.set_floor(floor.value());
  trim.set_tail(cut.value());
  co_return trim;
}

Task<Status> Restoration::ChooseTarget() {
  for (uint64_t attempt = 0;; ++attempt) {
    std::string what =
        absl::StrCat(request_.table, RangeText(commit_.begin(), commit_.end()), attempt);
    target_ = open_(request_.log + "-" + Sha256(what).substr(0, kIdDigits));
    StatusOr<std::vector<std::string>> commits = co_await target_->List("_delta_log/");
    VLOG_CO_RETURN_IF_ERROR(commits);
    auto is_commit = [](const std::string& name) { return name.ends_with(".json"); };
    if (std::none_of(commits->begin(), commits->end(), is_commit)) break;
  }
  commit_.set_table(target_->name());
  StatusOr<std::vector<std::string>> files = co_await target_->List("data/");
  VLOG_CO_RETURN_IF_ERROR(files);
  for (const std::string& name : *files) present_.insert("data/" + name);
  co_return co_await target_->Mark();
}

// Readers see it as data loss, because it lies above the trim point.
void Restoration::AddGap(uint64_t begin, uint64_t end) {
  pb::Gap* gap = commit_.add_gaps();
  gap->set_begin(std::max(begin, commit_.begin()));
  gap->set_end(std::min(end, commit_.end()));
  gap->set_lost(true);
  progress_.gaps.push_back({"", "", Lsn(gap->begin()), Lsn(gap->end())});
  auto before = [](const auto& a, const auto& b) { return a.begin() < b.begin(); };
  std::sort(commit_.mutable_gaps()->begin(), commit_.mutable_gaps()->end(), before);
  std::sort(progress_.gaps.begin(), progress_.gaps.end(),
            [](const auto& a, const auto& b) { return a.begin < b.begin; });
}

Task<Status> Restoration::Plan() {
  source_ = open_(request_.table);
  Status read = co_await source_->AdvanceToNewest();
  VLOG_CO_RETURN_IF_ERROR(read);
  StatusOr<Lsn> cut = co_await FindCut();
  VLOG_CO_RETURN_IF_ERROR(cut);
  StatusOr<pb::Trim> trim = co_await FindFloor(*cut);
  VLOG_CO_RETURN_IF_ERROR(trim);
  const pb::State& state = source_->state();
  commit_ = NextCommit("", pb::State(), env_.WallNow());
  commit_.set_begin(trim->floor());
  commit_.set_end(cut->value());
  commit_.set_nonce(env_.RandomId());
  *commit_.mutable_trim() = *trim;
  *commit_.mutable_settings() = state.settings();
  if (commit_.end() != state.end()) commit_.mutable_settings()->clear_sealed();
  auto inside = [this](const auto& range) {
    return std::max(range.begin(), commit_.begin()) < std::min(range.end(), commit_.end());
  };
  for (const pb::File& file : state.files()) {
    if (!inside(file)) continue;
    *commit_.add_files() = file;
    progress_.total += file.size();
  }
  for (const pb::Gap& gap : state.gaps()) {
    if (!inside(gap)) continue;
    if (!request_.force) {
      co_return absl::InvalidArgumentError(
          "the table lacks the records " + RangeText(gap.begin(), gap.end()) +
          (gap.lost() ? ", which were lost" : ", which were trimmed") +
          " before they were archived; --accept-gaps restores the rest");
    }
    AddGap(gap.begin(), gap.end());
  }
  co_return co_await ChooseTarget();
}

Task<Status> Restoration::Copy(pb::File* file) {
  Lsn cut(commit_.end());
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

Task<Status> Restoration::Finish(keep::Restored* restored) {
  StatusOr<std::vector<std::string>> names = co_await target_->List("data/");
  VLOG_CO_RETURN_IF_ERROR(names);
  for (const pb::File& file : commit_.files()) {
    if (std::ranges::binary_search(*names, file.path().substr(file.path().find('/') + 1))) continue;
    co_return absl::UnavailableError(target_->Url(file.path()) + " was deleted during the restore");
  }
  std::string text = CommitText(pb::State(), commit_);
  Status done = co_await target_->Publish(0, text);
  if (absl::IsAlreadyExists(done)) {
    co_return absl::UnavailableError("the same restore has just ended elsewhere; run it again");
  }
  if (done.ok()) done = co_await target_->Advance(0, Sha256(text));
  VLOG_CO_RETURN_IF_ERROR(done);
  restored->reply.ranges.assign(1, target_->Describe());

  const pb::Settings& settings = commit_.settings();
  restored->policy = {settings.kind(), settings.copies(), settings.write_quorum(),
                      settings.least_copies()};
  restored->policy.options = settings.options();
  restored->policy.strict_zones = settings.strict_zones();
  if (settings.has_sealed()) restored->origin.sealed = settings.sealed();
  restored->origin.base = Lsn(commit_.end());
  restored->origin.born = SegmentIndex(settings.born());
  virtuallog::Keeping& keeping = restored->origin.keeping;
  keeping.floor = Lsn(commit_.begin());
  keeping.floor_tail = Lsn(commit_.trim().tail());
  keeping.evicted = Lsn(commit_.end());
  keeping.floor_at = WallTime{commit_.trim().time()};
  for (const pb::File& file : commit_.files()) keeping.times.Add({file.newest(), Lsn(file.end())});
  keeping.times.Thin(kFinestMarkMillis);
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

Task<StatusOr<keep::Restored>> Restoration::Step(Instant until) {
  // The first step only plans, so that the caller can name the same range in every later one.
  bool plans = target_ == nullptr;
  Status done;
  if (plans) done = co_await Plan();
  while (done.ok() && !plans && copied_ < commit_.files_size()) {
    progress_.worked += commit_.files(copied_).size();
    done = co_await Copy(commit_.mutable_files(copied_));
    if (absl::IsDataLoss(done) && request_.force) {
      AddGap(commit_.files(copied_).begin(), commit_.files(copied_).end());
      commit_.mutable_files()->DeleteSubrange(copied_, 1);
      done = absl::OkStatus();
    } else {
      ++copied_;
    }
    if (env_.scheduler().Now() >= until) break;
  }
  VLOG_CO_RETURN_IF_ERROR(done);
  keep::Restored restored;
  restored.reply = progress_;
  restored.reply.ranges.push_back({target_->name(), "", Lsn(commit_.begin()), Lsn(commit_.end())});
  restored.reply.ranges.back().born = SegmentIndex(commit_.settings().born());
  restored.reply.done = !plans && copied_ == commit_.files_size();
  if (restored.reply.done) done = co_await Finish(&restored);
  VLOG_CO_RETURN_IF_ERROR(done);
  co_return restored;
}

}  // namespace vlog::archive
