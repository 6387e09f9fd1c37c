// Changes the table of a living log. A commit takes four steps, and any keeper may repeat each:
//
//   1. Store a data file that is named for the next commit, and read it back.
//   2. Write the commit's text into the chain, if that is still at the commit before. This decides.
//   3. Store that text as the commit.
//   4. Advance the chain to it. Only now may its records be evicted.
//
// A keeper that loses step 2 never uses its file again, so a file that its own commit did not add
// can be deleted.
#ifndef VLOG_ARCHIVE_TABLE_WRITER_H_
#define VLOG_ARCHIVE_TABLE_WRITER_H_

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/archiver.h"
#include "archive/table.h"

namespace vlog::archive {

// Lives for one call. Errors as keep::Archiver.
class TableWriter {
 public:
  TableWriter(virtuallog::SharedLog& log, std::shared_ptr<Table> table, Limits limits, WallTime now)
      : log_(log), table_(std::move(table)), limits_(limits), now_(now) {}

  // As keep::Archiver's.
  Task<Status> Upload(virtuallog::Marks times);
  Task<Status> SaveSettings(std::string access);
  // What this process remembers between calls.
  struct Swept {
    std::optional<uint64_t> commit;  // at the last sweep
    WallTime due;                    // of the next one
    std::set<std::string> corrupt;   // files that were reported once, and are left out of merges
  };
  Task<StatusOr<WallTime>> Maintain(Swept* swept);

 private:
  // Publishes a pending commit, and reads the chain and the table at one commit.
  Task<Status> Begin();
  // The next records, or the gap that comes first.
  Task<StatusOr<virtuallog::ReadItem>> Gather(Lsn from, Lsn until);
  Task<Status> AddRecords(virtuallog::Marks times);
  Task<Status> Merge(std::vector<pb::File> files, std::set<std::string>* corrupt);
  void AddSettings();
  Task<Status> WriteCheckpoint();
  Task<Status> Commit();
  Task<Status> Publish(std::string text);
  Task<Status> Sweep();
  // kAborted if the table has moved on since Begin().
  Status CheckCurrent() const;

  virtuallog::SharedLog& log_;
  const std::shared_ptr<Table> table_;
  const Limits limits_;
  const WallTime now_;
  std::shared_ptr<const virtuallog::Chain> chain_;  // has this table
  pb::Commit commit_;                               // the next one
};

// Without the seal and the origin.
pb::Settings SettingsOf(const virtuallog::Chain& chain, const virtuallog::ArchiveOptions& options);
// Empty if the cluster had the default permissions. Errors as Table's.
Task<StatusOr<pb::Access>> ReadAccess(std::shared_ptr<Table> table);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_TABLE_WRITER_H_
