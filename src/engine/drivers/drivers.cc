#include "engine/drivers/drivers.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <filesystem>  // lint: allow(determinism-files): never simulated

#include "config/flat_file.h"
#include "config/values.h"
#include "engine/etcd/etcd_engine.h"
#include "engine/zookeeper/zookeeper_engine.h"
#include "env/real/openssl_exit.h"
#include "env/real/text_file.h"
#include "env/real/tls/tls_files.h"

namespace vlog::engine {
namespace {

// A file that the configuration names, relative to the configuration's folder.
Status ReadPem(const std::string& config_file, const std::string& name, std::string* pem) {
  std::string path = name;
  if (!name.starts_with('/')) path.insert(0, config_file, 0, config_file.rfind('/') + 1);
  StatusOr<std::string> text = env::ReadUserFile(path, /*most_mib=*/1);
  VLOG_RETURN_IF_ERROR(text);
  *pem = *std::move(text);
  if (pem->find("-----BEGIN ") != std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError(path + " is not a PEM file");
}

Status ReadSize(const std::string& text, uint64_t* bytes) {
  StatusOr<uint64_t> size = server::ParseSize(text);
  VLOG_RETURN_IF_ERROR(size);
  *bytes = *size;
  return *size >= (1 << 20) ? absl::OkStatus()
                            : absl::InvalidArgumentError("must be at least 1MiB");
}

bool KeyFits(const Location& location) {
  auto bio = [](const std::string& pem) {
    return std::unique_ptr<BIO, decltype(&BIO_free)>(
        BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  };
  auto no_passphrase = [](char*, int, int, void*) { return 0; };
  X509* certificate =
      PEM_read_bio_X509(bio(location.certificate).get(), nullptr, no_passphrase, nullptr);
  EVP_PKEY* key = PEM_read_bio_PrivateKey(bio(location.key).get(), nullptr, no_passphrase, nullptr);
  bool fits =
      certificate != nullptr && key != nullptr && X509_check_private_key(certificate, key) == 1;
  X509_free(certificate);
  EVP_PKEY_free(key);
  ERR_clear_error();
  return fits;
}

Status Apply(const std::string& file, const std::string& key, const std::string& value,
             Location* location) {
  if (key == "ca") return ReadPem(file, value, &location->ca);
  if (key == "certificate") return ReadPem(file, value, &location->certificate);
  if (key == "key") return ReadPem(file, value, &location->key);
  if (key == "max_segment_bytes") return ReadSize(value, &location->max_segment_bytes);
  if (key == "max_db_bytes" && value == "unlimited") {
    location->max_db_bytes = UINT64_MAX;
    return absl::OkStatus();
  }
  if (key == "max_db_bytes") return ReadSize(value, &location->max_db_bytes);
  if (key != "user" && key != "password") {
    return absl::InvalidArgumentError(
        "is not a setting; the settings are ca, certificate, key, user, password, "
        "max_segment_bytes and max_db_bytes");
  }
  (key == "user" ? location->user : location->password) = value;
  return absl::OkStatus();
}

Status Configure(const std::string& file, Location* location) {
  StatusOr<std::string> text = env::ReadUserFile(file, /*most_mib=*/1);
  VLOG_RETURN_IF_ERROR(text);
  StatusOr<std::map<std::string, std::string>> settings = server::ParseFlatFile(file, *text);
  VLOG_RETURN_IF_ERROR(settings);
  for (const auto& [key, value] : *settings) {
    Status applied = Apply(file, key, value, location);
    if (!applied.ok()) return Annotate(applied, absl::StrCat(file, ": ", key));
  }
  std::string problem;
  if (location->certificate.empty() != location->key.empty()) {
    problem = "set both certificate and key, or neither";
  } else if (!location->key.empty() && !KeyFits(*location)) {
    problem = "'key' must be the unencrypted private key of 'certificate'";
  } else if (location->user.empty() != location->password.empty()) {
    problem = "set both user and password, or neither";
  } else if (!location->tls && !(location->ca + location->key).empty()) {
    problem = "it names certificates, but only an etcds:// URL uses TLS";
  }
  return problem.empty() ? absl::OkStatus() : absl::InvalidArgumentError(file + ": " + problem);
}

}  // namespace

StatusOr<std::shared_ptr<Engine>> Connect([[maybe_unused]] env::Env& env, const std::string& url,
                                          const std::string& config_file) {
  StatusOr<Location> location = ParseUrl(url);
  VLOG_RETURN_IF_ERROR(location);
  std::string file = config_file.empty() ? env::Variable("VLOG_ENGINE_CONFIG") : config_file;
  Status configured = file.empty() ? absl::OkStatus() : Configure(file, &*location);
  VLOG_RETURN_IF_ERROR(configured);
  if (location->tls && !file.empty()) {
    namespace fs = std::filesystem;  // lint: allow(determinism-files): never simulated
    std::error_code ignored;
    const std::string path = fs::absolute(file, ignored).string();
    location->reload = [path](Location* renewed) { return Configure(path, renewed).ok(); };
  }
#ifdef VLOG_WITH_ETCD
  if (location->kind == kEtcd) {
    Status own = CheckGrpcIsOwn();
    VLOG_RETURN_IF_ERROR(own);
    return NewEtcdEngine(env, *std::move(location));
  }
#endif
#ifdef VLOG_WITH_ZOOKEEPER
  if (location->kind == kZooKeeper) return NewZooKeeperEngine(env, *std::move(location));
#endif
  return absl::InvalidArgumentError(absl::StrCat(
      "this build has no driver for ", location->kind, "; install ",
      location->kind == kEtcd ? "libgrpc++-dev" : "libzookeeper-mt-dev", " and build it again"));
}

void SilenceDrivers() {
#ifdef VLOG_WITH_ETCD
  if (env::Variable("GRPC_VERBOSITY").empty()) SilenceGrpc();
#endif
}

}  // namespace vlog::engine
