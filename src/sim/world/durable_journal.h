// The journal that a node would recover if it lost power now. It is read from a copy of the disk,
// in a world of its own, so that looking at it changes nothing in the run.
#ifndef VLOG_SIM_WORLD_DURABLE_JOURNAL_H_
#define VLOG_SIM_WORLD_DURABLE_JOURNAL_H_

#include <memory>
#include <vector>

#include "env/sim/sim_env.h"
#include "loglets/remains.h"
#include "server/stream_owners.h"
#include "storage/journal_view.h"

namespace vlog::testing {

class DurableJournal {
 public:
  // `kinds` outlive it.
  DurableJournal(const env::SimDiskImage& disk, const server::Hostables& kinds);
  DurableJournal(const DurableJournal&) = delete;
  DurableJournal& operator=(const DurableJournal&) = delete;
  ~DurableJournal() { env_.Crash(); }

  // Null if the journal cannot be opened.
  [[nodiscard]] storage::JournalView* view() const { return view_.get(); }
  // The batches of `remains` that begin below `end`, as far as they can be read.
  std::vector<loglets::StoredBatch> Read(const loglets::Remains& remains, Offset end);

 private:
  env::SimWorld world_{1};
  const std::unique_ptr<env::SimDiskImage> image_;
  env::SimEnv env_;
  std::unique_ptr<storage::JournalView> view_;
};

// Whether one of these streams holds the record. REQUIRES: none has trimmed it.
bool HoldsRecord(const std::vector<loglets::Remains>& streams, Offset at);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_DURABLE_JOURNAL_H_
