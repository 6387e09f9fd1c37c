// Keeps what the search for a snapshot and its load have read, so that the replay downloads nothing
// again. Chunks lose their bytes, except the first kFewChunks of a snapshot. Pure.
#ifndef VLOG_SMR_SEEN_RECORDS_H_
#define VLOG_SMR_SEEN_RECORDS_H_

#include <map>
#include <optional>
#include <vector>

#include "smr/applier.h"
#include "virtuallog/record_run.h"

namespace vlog::smr {

class SeenRecords {
 public:
  // Beyond this the highest records are dropped, because the fewest chunks lie among them.
  static constexpr size_t kMostBytes = size_t{64} << 20;

  // With `counts`, it keeps commands only as spans(), however many there are.
  explicit SeenRecords(bool counts = false) : counts_(counts) {}

  // Copies the records below `end`.
  void Add(const virtuallog::RecordRun& run, Lsn end);
  void DropBelow(Lsn position);
  // The runs from `position` up to the first record that is missing. They may overlap.
  std::vector<virtuallog::RecordRun> From(Lsn position);
  // By their beginnings. Their records are not missing for From().
  [[nodiscard]] const std::map<Lsn, CommandSpan>& spans() const { return spans_; }

 private:
  // False: the contents of this record matter.
  bool Count(Lsn at, std::string_view record);
  void FinishRun();

  bool counts_;
  std::map<Lsn, CommandSpan> spans_;
  std::multimap<Lsn, virtuallog::RecordRun> runs_;  // by their beginnings
  size_t bytes_ = 0;
  virtuallog::RecordRun open_;  // its body is in `builder_`
  std::optional<BatchBuilder> builder_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_SEEN_RECORDS_H_
