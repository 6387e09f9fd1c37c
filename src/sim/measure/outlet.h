// Where the operations of one client go: to a log, a state machine, a loglet or another system.
#ifndef VLOG_SIM_MEASURE_OUTLET_H_
#define VLOG_SIM_MEASURE_OUTLET_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "loglets/factory.h"
#include "sim/scenario/scenario.h"
#include "sim/trace/history_recorder.h"
#include "virtuallog/shared_log.h"

namespace vlog::measure {

// As an Appender, which says more of each call.
class Outlet {
 public:
  virtual ~Outlet() = default;
  virtual void Append(std::string_view record, virtuallog::RecordDone done) = 0;
  // A linearizable read. Its result is above the position of every write that it has seen.
  virtual Task<StatusOr<Lsn>> Read() {
    co_return absl::UnimplementedError("this target has no reads");
  }
  virtual size_t waiting_bytes() const = 0;
  virtual void GiveUp(const Status& why) = 0;
  virtual Task<void> Close() = 0;
  // Null if it has none.
  virtual const virtuallog::SharedLog* log() const { return nullptr; }
};

using Outlets = std::vector<std::unique_ptr<Outlet>>;

// The log outlives its outlets. `batch_bytes`: the largest batch; 0: the library's default.
Task<StatusOr<std::unique_ptr<Outlet>>> OpenOutlet(scenario::Target target,
                                                   virtuallog::SharedLog* log,
                                                   const loglets::LogletFactory* factory,
                                                   size_t batch_bytes);
// For Target::kLog.
Outlets OutletsOf(virtuallog::SharedLog& log, uint32_t writers);

struct Recording {
  trace::HistoryRecorder* history = nullptr;
  std::string log = {};  // these two are its names in the history
  std::string handle = {};
  // Optional. It is called at the start of each append, and its result at the end.
  std::function<virtuallog::RecordDone()> watch = {};
  // The same for each read.
  std::function<virtuallog::RecordDone()> watch_read = {};
};
std::unique_ptr<Outlet> Recorded(std::unique_ptr<Outlet> outlet, Recording recording);

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_OUTLET_H_
