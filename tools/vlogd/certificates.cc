#include "certificates.h"

#include <unistd.h>

#include "env/real/tls/tls_files.h"
#include "env/trust.h"
#include "server/config/values.h"
#include "server/tls_watch.h"

namespace vlog::vlogd {
namespace {

// Whoever gets into such a machine could make certificates for everybody.
bool ExposesAuthority(const server::NodeConfig& config) {
  StatusOr<env::Address> listen = server::ParseAddress(config.network.listen);
  std::string key = config.tls.dir + "/" + env::kAuthorityKeyFile;
  return listen.ok() && !server::IsLoopback(*listen) && ::access(key.c_str(), F_OK) == 0;
}

}  // namespace

StatusOr<std::shared_ptr<env::TlsSecurity>> OpenCertificates(server::LoadedConfig* loaded) {
  server::NodeConfig& config = loaded->config;
  if (config.tls.dir.empty()) return std::shared_ptr<env::TlsSecurity>();
  env::TlsOptions options;
  options.folder = config.tls.dir;
  options.pair = absl::StrCat("node-", config.node.id.value());
  options.mode = server::ParseTlsMode(config.tls.mode);
  options.node_grace = config.tls.grace;
  StatusOr<std::shared_ptr<env::TlsSecurity>> security = env::TlsSecurity::Open(std::move(options));
  if (absl::IsNotFound(security.status())) {
    return absl::NotFoundError(Message(security.status()) +
                               "; copy the node's files and ca.crt from the directory that holds "
                               "ca.key, where 'vlog cert make DIR --nodes N' creates them");
  }
  VLOG_RETURN_IF_ERROR(security);
  std::string cluster = server::HexIdText((*security)->certificate()->cluster.value());
  if (!config.cluster.id.empty() && config.cluster.id != cluster) {
    return absl::InvalidArgumentError("cluster.id is " + config.cluster.id +
                                      ", and the certificate in " + config.tls.dir +
                                      " is for cluster " + cluster);
  }
  config.cluster.id = cluster;
  if (ExposesAuthority(config)) {
    loaded->warnings.push_back(config.tls.dir + " holds " + env::kAuthorityKeyFile +
                               ", with which anybody can make certificates: keep it on a machine "
                               "that serves nobody");
  }
  return security;
}

}  // namespace vlog::vlogd
