// A node's certificates, as its configuration names them.
#ifndef VLOG_TOOLS_VLOGD_CERTIFICATES_H_
#define VLOG_TOOLS_VLOGD_CERTIFICATES_H_

#include <memory>

#include "env/real/tls/tls_security.h"
#include "server/config.h"

namespace vlog::vlogd {

// Null without tls.dir. The cluster's id is taken from the certificate, if the configuration has
// none. Errors say what is wrong with the files, and what to do.
StatusOr<std::shared_ptr<env::TlsSecurity>> OpenCertificates(server::LoadedConfig* loaded);

}  // namespace vlog::vlogd

#endif  // VLOG_TOOLS_VLOGD_CERTIFICATES_H_
