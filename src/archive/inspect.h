// The requests that list, verify and purge tables. Each does a step of work up to `until`.
#ifndef VLOG_ARCHIVE_INSPECT_H_
#define VLOG_ARCHIVE_INSPECT_H_

#include <memory>

#include "archive/table.h"

namespace vlog::archive {

virtuallog::KeepReply DescribeTable(const Table& table);
virtuallog::KeepReply ListFiles(const Table& table, Lsn from);
// The commits and checkpoints, from the chain's digest down. The reply's notes are the problems.
Task<StatusOr<virtuallog::KeepReply>> VerifyCommits(std::shared_ptr<Table> table,
                                                    virtuallog::Archive archive);
// The data files from `from` on, as above.
Task<StatusOr<virtuallog::KeepReply>> VerifyFiles(env::Env* env, std::shared_ptr<Table> table,
                                                  Lsn from, Instant until);
// Data files go first, so that an interrupted purge leaves no table that seems whole.
Task<StatusOr<virtuallog::KeepReply>> Purge(env::Env* env, std::shared_ptr<Table> table,
                                            Instant until);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_INSPECT_H_
