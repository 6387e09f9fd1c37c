// Copies a table up to a cut into a new table, and only reads the source.
//
// The new table's name follows from what is restored, so a repeated restore finds the files that
// are there. Its first commit is written last, and claims the table for one log.
#ifndef VLOG_ARCHIVE_RESTORE_H_
#define VLOG_ARCHIVE_RESTORE_H_

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "archive/archiver.h"
#include "archive/table.h"

namespace vlog::archive {

// Thread rule: the Env's executor, one call at a time.
class Restoration {
 public:
  // Returns a table of the source's store.
  using OpenTable = std::function<std::shared_ptr<Table>(std::string name)>;
  Restoration(env::Env& env, OpenTable open, virtuallog::KeepRequest request)
      : env_(env), open_(std::move(open)), request_(std::move(request)) {}

  // Whether `request` is a further step of this restore.
  bool Continues(const virtuallog::KeepRequest& request) const;
  // Whether it restores the same table into the same log.
  bool IsOf(const virtuallog::KeepRequest& request) const;
  // Works until `until` or a little longer. After an error it is not called again.
  Task<StatusOr<keep::Restored>> Step(Instant until);

 private:
  Task<Status> Plan();
  Task<StatusOr<Lsn>> FindCut();
  Task<StatusOr<pb::Trim>> FindFloor(Lsn cut);
  Task<StatusOr<bool>> IsOfMachine();
  void AddGap(uint64_t begin, uint64_t end);
  Task<Status> ChooseTarget();
  Task<Status> Copy(pb::File* file);
  Task<Status> Finish(keep::Restored* restored);

  env::Env& env_;
  const OpenTable open_;
  const virtuallog::KeepRequest request_;
  std::shared_ptr<Table> source_;
  std::shared_ptr<Table> target_;
  pb::Commit commit_;  // of the target; files from `copied_` on still have the source's paths
  int copied_ = 0;
  std::set<std::string> present_;  // the target's data files when this began
  virtuallog::KeepReply progress_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_RESTORE_H_
