// journal/scrub: how far the scrubber has come, and which entries are known to be corrupt.
// A missing or corrupt file only makes the scrubber start over, so it is never an error.
#ifndef VLOG_SERVER_SCRUB_FILE_H_
#define VLOG_SERVER_SCRUB_FILE_H_

#include <map>
#include <memory>

#include "base/time.h"
#include "storage/format.h"
#include "storage/range_set.h"
#include "storage/state_file.h"

namespace vlog::server {

struct ScrubRecord {
  uint64_t begun = 0;  // as in ScrubStatus
  uint64_t finished = 0;
  WallTime begun_at;
  WallTime finished_at;
  uint64_t resume_at = 0;   // ScrubPass::resume_at() of a pass that has not finished
  uint64_t bad_ranges = 0;  // of bytes, that have been counted
  std::map<storage::StreamId, storage::RangeSet> corrupt;
};

// Thread rule: the Env's executor; calls do not overlap. The Env outlives it.
class ScrubFile {
 public:
  ScrubFile(env::Env& env, storage::JournalId journal) : env_(env), journal_(journal) {}

  // Empty if the file is unusable, or belongs to another journal.
  Task<ScrubRecord> Load();
  // Writes nothing if the file holds this record already.
  Task<Status> Save(ScrubRecord record);

 private:
  env::Env& env_;
  const storage::JournalId journal_;
  std::unique_ptr<storage::StateFile> file_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_SCRUB_FILE_H_
