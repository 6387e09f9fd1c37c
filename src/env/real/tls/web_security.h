// HTTPS with an ordinary web certificate, which belongs to no cluster.
#ifndef VLOG_ENV_REAL_TLS_WEB_SECURITY_H_
#define VLOG_ENV_REAL_TLS_WEB_SECURITY_H_

#include <memory>
#include <string>
#include "env/real/security.h"

namespace vlog::env {

// Both files are in PEM format. They are read again at most once a minute, and a pair that does not
// fit changes nothing then. kInvalidArgument: what is wrong with them now.
StatusOr<std::shared_ptr<Security>> OpenWebSecurity(std::string certificate_file,
                                                    std::string key_file);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_WEB_SECURITY_H_
