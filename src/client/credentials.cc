#include "client/credentials.h"

#include <utility>

#include "env/real/tls/tls_files.h"
#include "env/real/tls/tls_security.h"

namespace vlog::client {

Credentials CredentialsOfEnvironment() {
  return {env::Variable("VLOG_CERTS"), env::Variable("VLOG_AS")};
}

StatusOr<std::shared_ptr<env::Security>> SecurityOf(const Credentials& credentials) {
  if (credentials.folder.empty()) return std::shared_ptr<env::Security>();
  StatusOr<std::string> pair = env::FindPair(credentials.folder, credentials.name);
  VLOG_RETURN_IF_ERROR(pair);
  StatusOr<std::shared_ptr<env::TlsSecurity>> security =
      env::TlsSecurity::Open({.folder = credentials.folder,
                              .pair = *std::move(pair),
                              .node_grace = env::kDefaultNodeGrace});
  VLOG_RETURN_IF_ERROR(security);
  return std::shared_ptr<env::Security>(*std::move(security));
}

}  // namespace vlog::client
