#include "virtuallog/outage_watch.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kShortestOutage = std::chrono::seconds(1);
// At most so many logs of one client report an outage in each window.
constexpr uint64_t kOutagesPerWindow = 10;
constexpr Duration kOutageWindow = std::chrono::seconds(10);

}  // namespace

void OutageWatch::AppendsStalled(Duration waited) {
  if (!since_) since_ = env_.scheduler().Now() - waited;
  failing_ = Call::kAppend;
  Begin(absl::StrCat("no append was acknowledged for ", waited / std::chrono::seconds(1), " s"));
}

void OutageWatch::Observe(Call call, const Status& result) {
  // One replica can serve old records, and the last segment can work while they are unreachable.
  const bool ends = logged_ && failing_ == Call::kRead ? call == failing_ : call >= failing_;
  if (result.ok() && since_ && ends) End();
  if (!absl::IsUnavailable(result)) return;
  failing_ = std::max(failing_, call);
  const Instant now = env_.scheduler().Now();
  if (!since_) since_ = now;
  if (now - *since_ >= kShortestOutage) Begin(Message(result));
}

void OutageWatch::NewSegment(const Segment& last) {
  if (last.made.fail_overs == 0 || !factory_.services().unreachable) return;
  env_.Log(Severity::kInfo, absl::StrCat("log ", log_, ": failover to segment ", last.index.value(),
                                         " (", last.made.reason, ")"));
}

void OutageWatch::Begin(const std::string& symptom) {
  if (logged_ || !factory_.services().unreachable) return;
  loglets::LogBudget& budget = factory_.budget(env_.scheduler());
  const Instant now = env_.scheduler().Now();
  if (now >= budget.outages_since + kOutageWindow) {
    budget.outages_since = now;
    budget.outages = 0;
  }
  if (++budget.outages == kOutagesPerWindow + 1)
    env_.Warn("more logs are unavailable than are reported here; 'vlog status' lists them");
  if (budget.outages > kOutagesPerWindow) return;
  logged_ = true;
  const std::string nodes = factory_.services().unreachable();
  env_.Warn(absl::StrCat("log ", log_, " is unavailable: ", symptom,
                         nodes.empty() ? "" : "; cannot reach ", nodes,
                         "; check the cluster with 'vlog status'"));
}

void OutageWatch::End() {
  if (logged_) {
    env_.Warn(absl::StrCat("log ", log_, " is available again after ",
                           (env_.scheduler().Now() - *since_) / std::chrono::seconds(1), " s"));
  }
  since_.reset();
  failing_ = Call::kRead;
  logged_ = false;
}

}  // namespace vlog::virtuallog
