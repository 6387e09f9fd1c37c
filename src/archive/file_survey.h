// Finds the records of a table in its data files, where the commits are lost or do not tell all.
//
// Every data file holds committed records, even one that no commit has added. One that has lost the
// race for its commit may be from a copy of the log, so it is used only to fill a hole.
#ifndef VLOG_ARCHIVE_FILE_SURVEY_H_
#define VLOG_ARCHIVE_FILE_SURVEY_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "archive/cold_reader.h"

namespace vlog::archive {

// Thread rule: the Env's executor, one call at a time. The reader outlives it. Errors as Table's.
class FileSurvey {
 public:
  // `state` is empty if the commits cannot be read. Only records below `limit` matter.
  FileSurvey(std::shared_ptr<Table> table, ColdReader& reader, pb::State state, Lsn limit)
      : table_(std::move(table)), reader_(reader), state_(std::move(state)), limit_(limit) {}

  Task<Status> List();
  // Reads one file. False: none was left, and state() is final.
  Task<StatusOr<bool>> Step();

  // Its files and gaps cover its range, but a file may reach into the next.
  const pb::State& state() const { return state_; }
  bool IsMissing(const pb::File& file) const { return missing_.contains(file.path()); }
  size_t files_read() const { return read_; }
  size_t files_to_read() const { return unknown_.size(); }
  // Not OK if a corrupt file begins at the end of state() or later.
  const Status& lost_end() const { return lost_end_; }

 private:
  Task<Status> Join();
  Task<Status> CheckAgree(pb::File a, pb::File b);

  const std::shared_ptr<Table> table_;
  ColdReader& reader_;
  pb::State state_;
  const Lsn limit_;
  std::vector<std::string> unknown_;  // entries of data/
  size_t read_ = 0;
  std::set<std::string> missing_;
  std::vector<pb::File> found_;
  uint64_t lowest_ = UINT64_MAX;  // the first LSN of any file, and the highest of a corrupt one
  uint64_t corrupt_from_ = 0;
  Status lost_end_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_FILE_SURVEY_H_
