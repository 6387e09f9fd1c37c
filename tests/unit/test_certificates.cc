#include "unit/test_certificates.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <filesystem>

#include "env/real/tls/tls_files.h"

namespace vlog::testing {
namespace {

WallTime After(WallTime time, Duration duration) {
  auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  return WallTime{time.unix_millis + millis};
}

std::string FileOf(std::string name) {
  std::replace(name.begin(), name.end(), '/', '-');
  return name;
}

}  // namespace

TestCertificates::TestCertificates(ClusterId cluster)
    : authority_(env::Authority::New(cluster, {After(kStart, -kDay), After(kStart, 3650 * kDay)})) {
  std::string path = folder() + "/" + env::kAuthorityFile;
  REQUIRE(env::WriteSmallFile(path, authority_.pair().certificate, 0644).ok());
}

std::string TestCertificates::UriOf(const std::string& name) const {
  return absl::StrFormat("vlog://%016x/%s", authority_.cluster().value(), name);
}

env::KeyPair TestCertificates::Issue(const std::string& name, Duration begins, Duration ends) {
  return authority_.Issue({UriOf(name)}, {After(kStart, begins), After(kStart, ends)});
}

void TestCertificates::Write(const std::string& name, Duration begins, Duration ends) {
  env::KeyPair pair = Issue(name, begins, ends);
  std::string path = folder() + "/" + FileOf(name);
  REQUIRE(env::WriteSmallFile(path + ".crt", pair.certificate, 0644).ok());
  REQUIRE(env::WriteSmallFile(path + ".key", pair.key, 0600).ok());
}

std::shared_ptr<env::TlsSecurity> TestCertificates::Open(const std::string& name,
                                                         env::Security::Mode mode, Duration grace) {
  if (!std::filesystem::exists(folder() + "/" + FileOf(name) + ".crt")) Write(name);
  env::TlsOptions options;
  options.folder = folder();
  options.pair = FileOf(name);
  options.mode = mode;
  options.node_grace = grace;
  options.now = [now = now_] { return *now; };
  StatusOr<std::shared_ptr<env::TlsSecurity>> opened = env::TlsSecurity::Open(std::move(options));
  INFO(opened.status().ToString());
  REQUIRE(opened.ok());
  return *std::move(opened);
}

void TestCertificates::Pass(Duration time) { *now_ = After(*now_, time); }

}  // namespace vlog::testing
