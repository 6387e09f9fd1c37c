// Keeps an eye on a node's certificates: takes new files into use, and tells the operator what is
// wrong with them before it hurts.
#ifndef VLOG_SERVER_TLS_WATCH_H_
#define VLOG_SERVER_TLS_WATCH_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "config/node_config.h"
#include "env/real/tls/tls_security.h"
#include "server/log.h"

namespace vlog::server {

// "off", "both", "required"; as tls.mode has them.
env::Security::Mode ParseTlsMode(const std::string& text);
const char* ToString(env::Security::Mode mode);

// Null without tls.dir. Otherwise as CheckCertificates() in server/node.h.
StatusOr<std::shared_ptr<env::TlsSecurity>> OpenCertificates(NodeConfig* config,
                                                             std::vector<std::string>* warnings);

class TlsWatch {
 public:
  // From then on a certificate's end is told, or in the last third of a shorter validity.
  static constexpr Duration kWarnBefore = std::chrono::hours(30 * 24);

  TlsWatch(std::shared_ptr<env::TlsSecurity> security, Logger log)
      : security_(std::move(security)), log_(std::move(log)), seen_(security_->certificate()) {}
  // The network keeps the certificates after the node has gone.
  ~TlsWatch() { security_->SetCheck(nullptr); }
  TlsWatch(const TlsWatch&) = delete;
  TlsWatch& operator=(const TlsWatch&) = delete;

  // To be called each minute, and with `now` when somebody says that there are new files. Whatever
  // is wrong goes into the log once a day, what has ended once an hour.
  void Look(bool now);
  // Writes the handshakes that have failed since the last call to the audit log.
  void TellRefusals();
  // Applies tls.mode, unless the configuration has lost its tls.dir.
  void Reconfigure(const NodeConfig& config);

  const std::shared_ptr<env::TlsSecurity>& security() const { return security_; }
  // NodeStatus::tls without those who came plainly.
  TlsStatus status() const;

 private:
  struct Problem {
    std::string text;  // with what to do about it
    bool urgent = false;
    bool alarms = urgent;  // /readyz reports it
  };
  // The CA that expires first, without expired ones that this node does not depend on.
  const env::Presented& FirstAuthority() const;
  std::vector<Problem> Problems() const;

  const std::shared_ptr<env::TlsSecurity> security_;
  Logger log_;
  std::shared_ptr<const env::Certificate> seen_;
  bool dir_lost_ = false;
  std::map<std::string, WallTime> told_;  // by Problem::text
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_TLS_WATCH_H_
