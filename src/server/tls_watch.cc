#include "server/tls_watch.h"

#include <chrono>
#include <utility>

#include <algorithm>
#include "absl/strings/str_cat.h"
#include "config/values.h"
#include "env/real/tls/tls_files.h"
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

bool HasFile(const std::string& dir, const std::string& name) {
  return !absl::IsNotFound(env::ReadSmallFile(dir + "/" + name).status());
}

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

StatusOr<std::shared_ptr<env::TlsSecurity>> OpenCertificates(NodeConfig* config,
                                                             std::vector<std::string>* warnings) {
  const std::string& dir = config->tls.dir;
  if (dir.empty()) return std::shared_ptr<env::TlsSecurity>();
  env::TlsOptions options;
  options.folder = dir;
  options.pair = absl::StrCat("node-", config->node.id.value());
  if (!HasFile(dir, options.pair + ".crt") && HasFile(dir, "tls.crt")) {
    options.pair = env::kSecretPair;
  }
  options.mode = config->tls.mode.empty() ? Mode::kRequired : ParseTlsMode(config->tls.mode);
  options.node_grace = config->tls.grace;
  StatusOr<std::shared_ptr<env::TlsSecurity>> security = env::TlsSecurity::Open(options);
  if (absl::IsNotFound(security.status())) {
    return absl::NotFoundError(Message(security.status()) +
                               "; copy the node's files and ca.crt from the directory that holds "
                               "ca.key, where 'vlog cert make DIR --nodes N' creates them");
  }
  VLOG_RETURN_IF_ERROR(security);
  const env::Certificate& own = *(*security)->certificate();
  if (own.node != config->node.id) {
    return absl::InvalidArgumentError(absl::StrCat(dir, "/", options.pair, ".crt is for ",
                                                   env::NameOf(own), ", but node.id is ",
                                                   config->node.id.value()));
  }
  std::string cluster = HexIdText(own.cluster.value());
  if (!config->cluster.id.empty() && config->cluster.id != cluster) {
    return absl::InvalidArgumentError("cluster.id is " + config->cluster.id +
                                      ", and the certificate in " + dir + " is for cluster " +
                                      cluster);
  }
  config->cluster.id = cluster;
  StatusOr<env::Address> listen = ParseAddress(config->network.listen);
  if (listen.ok() && !IsLoopback(*listen) && HasFile(dir, env::kAuthorityKeyFile)) {
    warnings->push_back(
        dir + " holds " + env::kAuthorityKeyFile +
        ", with which anybody can issue certificates: move it to a machine that runs no node");
  }
  return security;
}

const env::Presented& TlsWatch::FirstAuthority() const {
  const std::vector<std::string>& own = security_->certificate()->keys;
  auto rank = [&](const env::Presented& each) {
    bool unused = each.ends < security_->Now() && each.keys.front() != own.back();
    return std::pair(unused, each.ends);
  };
  const std::vector<env::Presented>& all = security_->context().authorities();
  return *std::min_element(all.begin(), all.end(),
                           [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
}

std::vector<TlsWatch::Problem> TlsWatch::Problems() const {
  std::vector<Problem> problems;
  if (!security_->problem().ok()) {
    problems.push_back(
        {"the new certificate is not used: " + Message(security_->problem()), false, true});
  }
  if (dir_lost_) {
    problems.push_back(
        {"tls.dir is missing from the configuration: TLS stays on, but a restart "
         "would turn it off",
         false, true});
  }
  const env::TlsOptions& options = security_->options();
  WallTime now = security_->Now();
  auto check = [&](const std::string& name, WallTime begins, WallTime ends) {
    int64_t left = ends.unix_millis - now.unix_millis;
    if (left > std::min(Millis(kWarnBefore), (ends.unix_millis - begins.unix_millis) / 3)) return;
    problems.push_back({"the certificate of " + name +
                            (left > 0 ? " expires at " : " expired at ") + env::DateText(ends) +
                            "; 'vlog cert make' renews it, then copy ca.crt, " + options.pair +
                            ".crt and " + options.pair + ".key to " + options.folder,
                        left <= 0});
  };
  const env::Certificate& self = *security_->certificate();
  check(env::NameOf(self), security_->context().begins(), self.ends);
  check("ca", FirstAuthority().begins, FirstAuthority().ends);
  if (security_->mode() == Mode::kBoth) {
    problems.push_back(
        {"tls.mode is \"both\": peers without a certificate have full access; once all have one, "
         "set \"required\" and send SIGHUP"});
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
    if (due && problem.urgent) log_.Error("a certificate has expired", {{"advice", problem.text}});
    if (due && !problem.urgent)
      log_.Warning("the TLS configuration needs attention", {{"advice", problem.text}});
    told[problem.text] = due ? time : last->second;
  }
  told_ = std::move(told);
  TellRefusals();
}

void TlsWatch::TellRefusals() {
  for (const auto& [what, times] : security_->TakeRefusals()) {
    log_.Component("audit").Always(
        LogLevel::kWarning, "TLS handshake failed",
        {{"peer", what.first}, {"times", times}, {"reason", what.second}});
  }
}

void TlsWatch::Reconfigure(const NodeConfig& config) {
  dir_lost_ = config.tls.dir.empty();
  Mode mode = config.tls.mode.empty() ? Mode::kRequired : ParseTlsMode(config.tls.mode);
  if (dir_lost_ || mode == security_->mode()) return;
  log_.Component("audit").Always(mode < security_->mode() ? LogLevel::kWarning : LogLevel::kInfo,
                                 "tls.mode has changed",
                                 {{"was", ToString(security_->mode())}, {"is", ToString(mode)}});
  security_->SetMode(mode);
}

TlsStatus TlsWatch::status() const {
  const env::Certificate& self = *security_->certificate();
  TlsStatus status;
  status.mode = ToString(security_->mode());
  status.certificates = {{env::NameOf(self), self.ends}, {"ca", FirstAuthority().ends}};
  status.keys = self.keys;
  for (Problem& problem : Problems()) {
    if (problem.alarms) status.alarm += (status.alarm.empty() ? "" : "; and ") + problem.text;
    status.problems.push_back(std::move(problem.text));
  }
  return status;
}

}  // namespace vlog::server
