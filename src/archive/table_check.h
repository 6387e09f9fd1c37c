// Asks the store, past every cache, whether it still has what a chain counts on.
#ifndef VLOG_ARCHIVE_TABLE_CHECK_H_
#define VLOG_ARCHIVE_TABLE_CHECK_H_

#include <memory>

#include "archive/table.h"

namespace vlog::archive {

// Errors as Table's. REQUIRES: the table has been advanced to the archive's commit.

// Reads the newest commit, and lists the others that a process needs to open the table.
Task<Status> CheckCommits(std::shared_ptr<Table> table, virtuallog::Archive archive);
// Lists the data files with records from `from` on.
Task<Status> CheckFilesExist(std::shared_ptr<Table> table, Lsn from);
// Reads and verifies the records from `from` on, up to `to` or about `most_bytes`. Returns where
// it stopped.
Task<StatusOr<Lsn>> CheckStoredRecords(std::shared_ptr<Table> table, Lsn from, Lsn to,
                                       uint64_t most_bytes);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_TABLE_CHECK_H_
