// The certificates of one process, from a folder that is looked at again and again: a new pair is
// used without a restart, and one that is not in order changes nothing.
#ifndef VLOG_ENV_REAL_TLS_TLS_SECURITY_H_
#define VLOG_ENV_REAL_TLS_TLS_SECURITY_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <utility>
#include "base/time.h"
#include "env/real/security.h"
#include "env/real/tls/tls_context.h"

namespace vlog::env {

struct TlsOptions {
  std::string folder;
  std::string pair;  // "node-3"; see env/real/tls/tls_files.h
  Security::Mode mode = Security::Mode::kRequired;
  Duration node_grace{0};  // see TrustRules
  // The machine's wall clock, unless a test says otherwise.
  std::function<WallTime()> now = {};
};

class TlsSecurity final : public Security {
 public:
  static constexpr Duration kLookEvery = std::chrono::minutes(1);

  // Errors as ReadPair() and TlsContext::New(). Dates are no reason for one.
  static StatusOr<std::shared_ptr<TlsSecurity>> Open(TlsOptions options);

  Mode mode() const override { return options_.mode; }
  void SetMode(Mode mode) { options_.mode = mode; }
  std::shared_ptr<const Certificate> certificate() const override { return context_->self(); }
  std::unique_ptr<SecureSession> NewSession(bool server) override;
  std::unique_ptr<SecureSession> NewPageSession() override;
  Status Admits(const Certificate& peer) override;
  void SetNodeGrace(Duration grace) override { options_.node_grace = grace; }
  void Refused(const std::string& peer, const Status& why) override;

  // Looks at the files, if they were not looked at for a while or `now` is said. True: others are
  // in use from now on.
  bool Look(bool now);
  // An additional check of a new certificate before it is used. Null: none.
  void SetCheck(std::function<Status(const Certificate&)> check) { check_ = std::move(check); }
  // Why the files that lie there now are not used; OK if they are.
  const Status& problem() const { return problem_; }
  const TlsContext& context() const { return *context_; }
  const TlsOptions& options() const { return options_; }
  WallTime Now() const { return options_.now(); }
  // How many handshakes failed since the last call, by host and reason.
  using Refusals = std::map<std::pair<std::string, std::string>, uint64_t>;
  Refusals TakeRefusals() { return std::exchange(refusals_, {}); }

 private:
  explicit TlsSecurity(TlsOptions options) : options_(std::move(options)) {}
  StatusOr<std::shared_ptr<const TlsContext>> Read() const;
  Status CheckDates(const TlsContext& fresh) const;
  TrustRules Rules() const;

  TlsOptions options_;
  std::shared_ptr<const TlsContext> context_;
  std::function<Status(const Certificate&)> check_;
  std::string stamp_;
  WallTime looked_;
  Status problem_;
  Refusals refusals_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_SECURITY_H_
