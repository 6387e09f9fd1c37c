// Expiry, compaction and garbage collection of a table.
#include <algorithm>
#include <set>
#include <utility>

#include "archive/table_writer.h"

#include "archive/table_check.h"

namespace vlog::archive {
namespace {

// So that a commit, which passes through the chain, stays below 16 KiB.
constexpr int kMostRemovedAtOnce = 48;
// Expiry removes whole files, so merging must not tie old records to much newer ones.
constexpr int64_t kLongestMergeMillis = int64_t{24} * 3600 * 1000;

// Where the table may begin by now. Lowers `next` to the time when that will change.
uint64_t ExpiredEnd(const pb::State& state, Duration history, WallTime now, WallTime* next) {
  uint64_t end = state.begin();
  for (const pb::Trim& trim : state.trims()) {
    if (trim.floor() <= end) continue;
    // Until the trim's tail is archived, a state machine's newer snapshot may not be.
    if (trim.tail() > state.end()) break;
    WallTime due{trim.saved() + virtuallog::Millis(history)};
    if (due > now) {
      *next = std::min(*next, due);
      break;
    }
    end = trim.floor();
  }
  if (state.files_size() <= kMostRemovedAtOnce) return end;
  return std::min(end, std::max(state.begin(), state.files(kMostRemovedAtOnce - 1).end()));
}

// Neighbors that were merged equally often, so that a record is rewritten only a few times.
std::vector<pb::File> FilesToMerge(const pb::State& state, const Limits& limits,
                                   const std::set<std::string>& corrupt) {
  const auto& files = state.files();
  for (int first = 0, end = 1; first < files.size(); first = end++) {
    if (corrupt.contains(files[first].path())) continue;
    uint64_t bytes = files[first].raw_size();
    bool full = false;
    for (; end < files.size() && end - first < kMostRemovedAtOnce; ++end) {
      if (files[end].begin() != files[end - 1].end()) break;
      if (files[end].level() != files[first].level() || corrupt.contains(files[end].path())) break;
      bytes += files[end].raw_size();
      full = bytes > limits.file_bytes ||
             files[end].newest() - files[first].oldest() > kLongestMergeMillis;
      if (full) break;
    }
    if (end - first >= (full ? 2 : limits.merge_files)) {
      return {files.begin() + first, files.begin() + end};
    }
  }
  return {};
}

}  // namespace

Task<Status> TableWriter::Merge(std::vector<pb::File> files, std::set<std::string>* corrupt) {
  auto writer = std::make_shared<DataFileWriter>(Lsn(files.front().begin()));
  for (const pb::File& file : files) {
    StatusOr<Bytes> data = co_await table_->GetFile(file);
    auto copy = [writer, file, data] {
      return data.ok() ? writer->Copy(file, data->view(), kMaxLsn) : data.status();
    };
    Status copied = co_await table_->Compute<Status>(std::move(copy));
    if (absl::IsDataLoss(copied)) corrupt->insert(file.path());
    if (!data.ok()) co_return data.status();
    if (!copied.ok()) co_return table_->Corrupt(copied, file);
  }
  auto finish = [writer] { return std::move(*writer).Finish(); };
  StatusOr<DataFile> merged = co_await table_->Compute<StatusOr<DataFile>>(std::move(finish));
  VLOG_CO_RETURN_IF_ERROR(merged);
  merged->entry.set_level(files.front().level() + 1);
  StatusOr<pb::File> entry = co_await table_->PutFile(commit_.number(), *std::move(merged));
  VLOG_CO_RETURN_IF_ERROR(entry);
  *commit_.add_files() = *std::move(entry);
  co_return absl::OkStatus();
}

// What is unused follows from published commits alone, never from the age of an object.
Task<Status> TableWriter::Sweep() {
  // Files that were merged may be the only copies left.
  Status whole = co_await CheckFilesExist(table_, chain_->keeping()->floor);
  VLOG_CO_RETURN_IF_ERROR(whole);
  const pb::State& state = table_->state();
  uint64_t published = state.number();
  int64_t old = now_.unix_millis - kKeepRemovedMillis;
  std::set<std::string> used;
  for (const pb::File& file : state.files()) used.insert(file.path());
  for (const pb::Removed& file : state.removed()) {
    if (file.time() > old) used.insert(file.path());
  }
  bool two_old = state.checkpoints_size() > 1 && state.checkpoints(1).time() <= old;
  uint64_t first_needed = two_old ? state.checkpoints(0).number() : 0;
  for (std::string folder : kTableFolders) {
    if (folder != "data/" && !two_old) break;
    StatusOr<std::vector<std::string>> names = co_await table_->List(folder);
    VLOG_CO_RETURN_IF_ERROR(names);
    for (const std::string& name : *names) {
      std::optional<uint64_t> number = NumberOf(name);
      if (!number) continue;
      bool unused = folder == "data/" ? *number <= published && !used.contains(folder + name)
                                      : *number < first_needed;
      Status deleted;
      if (unused) deleted = co_await table_->Delete(folder + name);
      VLOG_CO_RETURN_IF_ERROR(deleted);
    }
  }
  co_return absl::OkStatus();
}

Task<StatusOr<WallTime>> TableWriter::Maintain(Swept* swept) {
  WallTime next{INT64_MAX};
  for (;;) {
    Status done = co_await Begin();
    VLOG_CO_RETURN_IF_ERROR(done);
    const pb::State& state = table_->state();
    commit_.set_begin(ExpiredEnd(state, chain_->archive()->options.history, now_, &next));
    if (commit_.begin() == state.begin()) {
      std::vector<pb::File> files = FilesToMerge(state, limits_, swept->corrupt);
      if (files.empty()) break;
      done = co_await Merge(std::move(files), &swept->corrupt);
    }
    if (done.ok()) done = co_await Commit();
    VLOG_CO_RETURN_IF_ERROR(done);
  }
  uint64_t commit = table_->state().number();
  if (!swept->commit || commit >= *swept->commit + limits_.checkpoint_every || now_ >= swept->due) {
    Status done = co_await Sweep();
    VLOG_CO_RETURN_IF_ERROR(done);
    swept->commit = commit;
    swept->due = WallTime{INT64_MAX};
  }
  // A sweep lists all files, so removed ones are collected for an hour.
  constexpr int64_t kCollectMillis = int64_t{3600} * 1000;
  for (const pb::Removed& file : table_->state().removed()) {
    WallTime due{file.time() + kKeepRemovedMillis};
    if (due > now_) swept->due = std::min(swept->due, WallTime{due.unix_millis + kCollectMillis});
  }
  co_return std::min(next, swept->due);
}

}  // namespace vlog::archive
