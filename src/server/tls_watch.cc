#include "server/tls_watch.h"

#include <chrono>
#include <utility>

#include "env/trust.h"

namespace vlog::server {
namespace {

using Mode = env::Security::Mode;

struct ModeName {
  Mode mode;
  const char* text;
};
constexpr ModeName kModes[] = {
    {Mode::kOff, "off"}, {Mode::kBoth, "both"}, {Mode::kRequired, "required"}};

int64_t Millis(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

}  // namespace

Mode ParseTlsMode(const std::string& text) {
  for (const ModeName& known : kModes) {
    if (text == known.text) return known.mode;
  }
  return Mode::kOff;
}

const char* ToString(Mode mode) {
  for (const ModeName& known : kModes) {
    if (mode == known.mode) return known.text;
  }
  return "?";
}

std::vector<TlsStatus::End> TlsWatch::Ends() const {
  const env::Certificate& self = *security_->certificate();
  return {{env::NameOf(self), self.ends}, {"ca", security_->context().authority_ends()}};
}

std::vector<TlsWatch::Problem> TlsWatch::Problems() const {
  std::vector<Problem> problems;
  if (!security_->problem().ok()) {
    problems.push_back({"the new certificate is not used: " + Message(security_->problem())});
  }
  const env::TlsOptions& options = security_->options();
  std::string copy = "; 'vlog cert make' renews it, then copy ca.crt, " + options.pair +
                     ".crt and " + options.pair + ".key to " + options.folder;
  for (const TlsStatus::End& each : Ends()) {
    int64_t left = each.ends.unix_millis - security_->Now().unix_millis;
    if (left > Millis(kWarnBefore)) continue;
    std::string verb = left > 0 ? " ends at " : " ended at ";
    problems.push_back(
        {"the certificate of " + each.name + verb + env::DateText(each.ends) + copy, left <= 0});
  }
  if (security_->mode() == Mode::kBoth) {
    problems.push_back(
        {"tls.mode is \"both\": whoever comes without a certificate may do everything; "
         "once all have one, set \"required\" and send SIGHUP"});
  }
  return problems;
}

void TlsWatch::Look(bool now) {
  security_->Look(now);
  if (std::exchange(seen_, security_->certificate()) != security_->certificate()) {
    log_.Info("uses a new certificate", {{"name", env::NameOf(*seen_)},
                                         {"serial", seen_->serial},
                                         {"ends", env::DateText(seen_->ends)}});
  }
  WallTime time = security_->Now();
  std::map<std::string, WallTime> told;
  for (const Problem& problem : Problems()) {
    int64_t pause = Millis(std::chrono::hours(problem.urgent ? 1 : 24));
    auto last = told_.find(problem.text);
    bool due = last == told_.end() || time.unix_millis - last->second.unix_millis >= pause;
    if (due && problem.urgent) log_.Error("a certificate has ended", {{"advice", problem.text}});
    if (due && !problem.urgent) log_.Warning("certificates need care", {{"advice", problem.text}});
    told[problem.text] = due ? time : last->second;
  }
  told_ = std::move(told);
  for (const auto& [peer, refusals] : security_->TakeRefusals()) {
    log_.Component("audit").Warning(
        "no protected connection comes about",
        {{"peer", peer}, {"times", refusals.count}, {"reason", refusals.why}});
  }
}

void TlsWatch::SetMode(Mode mode) {
  if (mode == security_->mode()) return;
  log_.Info("tls.mode has changed", {{"was", ToString(security_->mode())}, {"is", ToString(mode)}});
  security_->SetMode(mode);
}

TlsStatus TlsWatch::status() const {
  TlsStatus status;
  status.mode = ToString(security_->mode());
  status.certificates = Ends();
  for (Problem& problem : Problems()) status.problems.push_back(std::move(problem.text));
  return status;
}

}  // namespace vlog::server
