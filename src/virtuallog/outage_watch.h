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
    if (since_) End();
  }
  // The result of a read or a tail check. A single failure is not an outage.
  void Read(const Status& result);
  void NewSegment(const Segment& last);

 private:
  void Begin(const std::string& symptom);
  void End();

  env::Env& env_;
  loglets::LogletFactory& factory_;
  const std::string& log_;
  std::optional<Instant> since_;
  bool of_appends_ = false;  // then a successful read does not end it
  bool logged_ = false;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_OUTAGE_WATCH_H_
