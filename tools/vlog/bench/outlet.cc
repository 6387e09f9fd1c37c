#include "vlog/bench/outlet.h"

#include <limits>

namespace vlog::cli::bench {
namespace {

class LogOutlet final : public Outlet {
 public:
  LogOutlet(std::unique_ptr<virtuallog::Appender> appender, std::string log,
            trace::HistoryRecorder* history)
      : appender_(std::move(appender)), log_(std::move(log)), history_(history) {}

  void Append(std::string_view record, virtuallog::RecordDone done) override {
    if (history_ == nullptr) return appender_->Append(record, std::move(done));
    uint64_t call = history_->InvokeAppend(log_, std::to_string(appender_->writer().value()),
                                           appender_->next_seq(), std::string(record));
    appender_->Append(record, [this, call, done = std::move(done)](StatusOr<Lsn> at) mutable {
      if (at.ok()) history_->Ok(log_, checker::Op::kAppend, call, *at);
      if (!at.ok()) history_->Failed(log_, checker::Op::kAppend, call, at.status());
      done(std::move(at));
    });
  }
  size_t waiting_bytes() const override { return appender_->waiting_bytes(); }
  void GiveUp(const Status& why) override { appender_->GiveUp(why); }
  Task<void> Close() override { return appender_->Close(); }

 private:
  const std::unique_ptr<virtuallog::Appender> appender_;
  const std::string log_;
  trace::HistoryRecorder* const history_;
};

}  // namespace

Outlets OutletsOf(virtuallog::SharedLog& log, uint32_t writers, trace::HistoryRecorder* history) {
  virtuallog::AppenderOptions options;
  // An append that is refused would end the run: the load bounds an open loop, and a closed one has
  // no more under way than it was asked for.
  options.max_waiting_bytes = std::numeric_limits<size_t>::max();
  Outlets outlets;
  for (uint32_t i = 0; i < writers; ++i) {
    outlets.push_back(std::make_unique<LogOutlet>(log.NewAppender(options), log.name(), history));
  }
  return outlets;
}

}  // namespace vlog::cli::bench
