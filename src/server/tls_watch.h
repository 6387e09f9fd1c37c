// Keeps an eye on a node's certificates: takes new files into use, and tells the operator what is
// wrong with them before it hurts.
#ifndef VLOG_SERVER_TLS_WATCH_H_
#define VLOG_SERVER_TLS_WATCH_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "env/real/tls/tls_security.h"
#include "server/log.h"

namespace vlog::server {

// "off", "both", "required"; as tls.mode has them.
env::Security::Mode ParseTlsMode(const std::string& text);
const char* ToString(env::Security::Mode mode);

class TlsWatch {
 public:
  // From then on a certificate's end is told.
  static constexpr Duration kWarnBefore = std::chrono::hours(30 * 24);

  TlsWatch(std::shared_ptr<env::TlsSecurity> security, Logger log)
      : security_(std::move(security)), log_(std::move(log)), seen_(security_->certificate()) {}

  // To be called each minute, and with `now` when somebody says that there are new files. Whatever
  // is wrong goes into the log once a day, what has ended once an hour.
  void Look(bool now);
  void SetMode(env::Security::Mode mode);
  // NodeStatus::tls without those who came plainly.
  TlsStatus status() const;

 private:
  struct Problem {
    std::string text;  // with what to do about it
    bool urgent = false;
  };
  std::vector<TlsStatus::End> Ends() const;
  std::vector<Problem> Problems() const;

  const std::shared_ptr<env::TlsSecurity> security_;
  Logger log_;
  std::shared_ptr<const env::Certificate> seen_;
  std::map<std::string, WallTime> told_;  // by Problem::text
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_TLS_WATCH_H_
