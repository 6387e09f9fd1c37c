// Logs when a client's calls on one log stop making progress, when they resume, and failovers. It
// only observes those calls, so an idle log costs and reports nothing.
#ifndef VLOG_VIRTUALLOG_OUTAGE_WATCH_H_
#define VLOG_VIRTUALLOG_OUTAGE_WATCH_H_

#include <optional>
#include <string>

#include "env/env.h"
#include "loglets/factory.h"
#include "virtuallog/chain.h"

namespace vlog::virtuallog {

// Thread rule: the Env's executor. All arguments outlive it.
class OutageWatch {
 public:
  OutageWatch(env::Env& env, loglets::LogletFactory& factory, const std::string& log)
      : env_(env), factory_(factory), log_(log) {}

  void AppendsStalled(Duration waited);
  void Appended() {
    if (since_) Observe(Call::kAppend, absl::OkStatus());
  }
  // A single failure is not an outage.
  void Read(const Status& result) { Observe(Call::kRead, result); }
  // The result of a tail check. A record that arrives at the tail proves as much.
  void Checked(const Status& result) { Observe(Call::kCheck, result); }
  void NewSegment(const Segment& last);

 private:
  enum class Call { kRead, kCheck, kAppend };  // each needs more of the cluster than the last
  void Observe(Call call, const Status& result);
  void Begin(const std::string& symptom);
  void End();

  env::Env& env_;
  loglets::LogletFactory& factory_;
  const std::string& log_;
  std::optional<Instant> since_;
  Call failing_ = Call::kRead;
  bool logged_ = false;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_OUTAGE_WATCH_H_
