#include "archive/table_check.h"

#include <algorithm>
#include <string>
#include <vector>

namespace vlog::archive {
namespace {

constexpr int kFilesPerCheck = 32;

bool IsListed(const std::vector<std::string>& names, const std::string& path) {
  return std::ranges::binary_search(names, path.substr(path.find('/') + 1));
}

}  // namespace

Task<Status> CheckCommits(std::shared_ptr<Table> table, virtuallog::Archive archive) {
  StatusOr<pb::Commit> newest = co_await table->ReadCommit(archive.commit, &archive.digest);
  VLOG_CO_RETURN_IF_ERROR(newest);
  StatusOr<std::vector<std::string>> states = co_await table->List("_vlog/");
  VLOG_CO_RETURN_IF_ERROR(states);
  if (!IsListed(*states, kTableMarker)) co_return table->Missing(kTableMarker);
  StatusOr<std::vector<std::string>> commits = co_await table->List("_delta_log/");
  VLOG_CO_RETURN_IF_ERROR(commits);
  for (uint64_t number = archive.commit; number-- > 0 && !IsListed(*states, StateName(number));) {
    if (!IsListed(*commits, CommitName(number))) co_return table->Missing(CommitName(number));
  }
  co_return absl::OkStatus();
}

Task<Status> CheckFilesExist(std::shared_ptr<Table> table, Lsn from) {
  // A file that is committed during the listing may not be in it.
  const uint64_t published = table->state().number();
  StatusOr<Listing> names = co_await table->ListSizes("data/");
  VLOG_CO_RETURN_IF_ERROR(names);
  for (const pb::File& file : table->state().files()) {
    const std::string name = file.path().substr(file.path().find('/') + 1);
    if (Lsn(file.end()) <= from || NumberOf(name) > published) continue;
    if (auto listed = names->find(name); listed != names->end()) {
      const uint64_t size = listed->second.value_or(file.size());
      if (size == file.size()) continue;
      co_return table->Corrupt(
          absl::DataLossError(absl::StrCat("it has ", size, " bytes instead of ", file.size())),
          file);
    }
    co_return WithCauses(Annotate(table->Missing(file.path()),
                                  absl::StrCat("records [", file.begin(), ", ", file.end(), ")")),
                         kCauseArchivedRecords);
  }
  co_return absl::OkStatus();
}

Task<StatusOr<Lsn>> CheckStoredRecords(std::shared_ptr<Table> table, Lsn from, Lsn to,
                                       uint64_t most_bytes) {
  uint64_t bytes = 0;
  for (int files = 0; from < to && files < kFilesPerCheck && bytes < most_bytes; ++files) {
    if (const pb::Gap* gap = GapAt(table->state(), from)) {
      from = Lsn(gap->end());
      continue;
    }
    const pb::File* file = FileAt(table->state(), from);
    if (file == nullptr)
      co_return absl::AbortedError("the records were trimmed while the archive was being checked");
    // Many small evictions may lie in one file, and only the first reads all of it.
    Task<Status> check =
        from == Lsn(file->begin()) ? table->CheckFile(*file) : table->CheckRows(*file, from, to);
    from = Lsn(file->end());
    bytes += file->size();
    Status intact = co_await std::move(check);
    VLOG_CO_RETURN_IF_ERROR(intact);
  }
  co_return std::min(from, to);
}

}  // namespace vlog::archive
