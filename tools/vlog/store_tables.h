// The tables of a store, and the choice among those of one log.
#ifndef VLOG_TOOLS_VLOG_STORE_TABLES_H_
#define VLOG_TOOLS_VLOG_STORE_TABLES_H_

#include <string>
#include <vector>

#include "archive.h"

namespace vlog::cli {

struct StoredTable {
  virtuallog::ArchivedRange range;  // only its name, until it is described
  virtuallog::TableOrigin origin;
};

Task<StatusOr<std::vector<StoredTable>>> ListTables(virtuallog::KeepService* service,
                                                    std::string store);

// Sends `request` for each table and shows the progress. A failure becomes the table's problem.
Task<void> DescribeTables(async::Scheduler* scheduler, virtuallog::KeepService* service,
                          virtuallog::KeepRequest request, std::vector<StoredTable*> tables);
std::string TablesText(const std::vector<StoredTable>& tables);

// The described tables of one log, without those that cannot be the one to restore.
std::vector<StoredTable> Candidates(std::vector<StoredTable> tables, const std::string& writer);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_STORE_TABLES_H_
