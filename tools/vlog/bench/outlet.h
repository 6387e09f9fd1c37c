// Where the records of one writer go: to a log, or to servers of somebody else.
#ifndef VLOG_TOOLS_VLOG_BENCH_OUTLET_H_
#define VLOG_TOOLS_VLOG_BENCH_OUTLET_H_

#include <memory>
#include <string_view>
#include <vector>

#include "sim/trace/history_recorder.h"
#include "virtuallog/shared_log.h"

namespace vlog::cli::bench {

// As an Appender, which says more of each call.
class Outlet {
 public:
  virtual ~Outlet() = default;
  virtual void Append(std::string_view record, virtuallog::RecordDone done) = 0;
  virtual size_t waiting_bytes() const = 0;
  virtual void GiveUp(const Status& why) = 0;
  virtual Task<void> Close() = 0;
};

using Outlets = std::vector<std::unique_ptr<Outlet>>;

// Handles of one log, which outlives them, as does `history`; that may be null.
Outlets OutletsOf(virtuallog::SharedLog& log, uint32_t writers, trace::HistoryRecorder* history);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_OUTLET_H_
