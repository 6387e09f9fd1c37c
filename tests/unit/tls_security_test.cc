// The files of a process' certificates, and how new ones come into use
// (env/real/tls/tls_security.h).
#include "env/real/tls/tls_security.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <filesystem>

#include "env/real/tls/tls_files.h"
#include "unit/test_certificates.h"

namespace vlog::testing::tls_security_test {
namespace {

using env::Security;

std::string SerialOf(const env::TlsSecurity& security) { return security.certificate()->serial; }

TEST_CASE("TLS files: a new pair is used within a minute, without a restart") {
  TestCertificates certificates;
  auto security = certificates.Open("node/3");
  auto old = security->certificate();
  CHECK(!security->Look(false));
  certificates.Write("node/3", -kDay, 200 * kDay);
  CHECK(!security->Look(false));
  CHECK(security->certificate() == old);
  certificates.Pass(env::TlsSecurity::kLookEvery);
  CHECK(security->Look(false));
  CHECK(security->certificate() != old);
  CHECK(security->certificate()->ends > old->ends);
  CHECK(security->problem().ok());
}

TEST_CASE("TLS files: a pair that is half copied changes nothing until the other half is there") {
  TestCertificates certificates;
  auto security = certificates.Open("node/3");
  std::string serial = SerialOf(*security);
  env::KeyPair fresh = certificates.Issue("node/3");
  std::string path = certificates.folder() + "/node-3";
  REQUIRE(env::WriteSmallFile(path + ".crt", fresh.certificate, 0644).ok());
  CHECK(!security->Look(true));
  CHECK(Message(security->problem()).find("does not match the certificate") != std::string::npos);
  CHECK(SerialOf(*security) == serial);
  REQUIRE(env::WriteSmallFile(path + ".key", fresh.key.substr(0, 40), 0600).ok());
  CHECK(!security->Look(true));
  CHECK(SerialOf(*security) == serial);
  REQUIRE(env::WriteSmallFile(path + ".key", fresh.key, 0600).ok());
  CHECK(security->Look(true));
  CHECK(security->problem().ok());
  CHECK(SerialOf(*security) != serial);
}

TEST_CASE("TLS files: what peers would refuse is not taken into use") {
  TestCertificates certificates;
  TestCertificates others;
  auto security = certificates.Open("node/3");
  std::string serial = SerialOf(*security);
  auto refuses = [&](const env::KeyPair& pair, const std::string& why) {
    std::string path = certificates.folder() + "/node-3";
    REQUIRE(env::WriteSmallFile(path + ".crt", pair.certificate, 0644).ok());
    REQUIRE(env::WriteSmallFile(path + ".key", pair.key, 0600).ok());
    CHECK(!security->Look(true));
    INFO(security->problem().ToString());
    CHECK(Message(security->problem()).find(why) != std::string::npos);
    CHECK(SerialOf(*security) == serial);
  };
  refuses(certificates.Issue("node/4"), "is for vlog://000000000000004d/node/4, not for");
  refuses(others.Issue("node/3"), "no CA in ca.crt signed it");
  refuses(certificates.Issue("node/3", kDay), "is not valid before");
  refuses(certificates.Issue("node/3", -9 * kDay, -kDay), "expired at");
  refuses(certificates.authority().Issue({}, {}), "no URI");
}

TEST_CASE("TLS files: a key that others can read is refused, with the command that mends it") {
  TestCertificates certificates;
  certificates.Write("client/billing");
  std::string key = certificates.folder() + "/client-billing.key";
  env::TlsOptions options;
  options.folder = certificates.folder();
  options.pair = "client-billing";
  REQUIRE(::chmod(key.c_str(), 0644) == 0);
  Status refused = env::TlsSecurity::Open(options).status();
  CHECK(absl::IsPermissionDenied(refused));
  CHECK(Message(refused).find("chmod 600 " + key) != std::string::npos);
  REQUIRE(::chmod(key.c_str(), 0600) == 0);
  CHECK(env::TlsSecurity::Open(options).ok());
}

TEST_CASE("TLS files: the pair of a client is found by its name, or as the only one") {
  TestCertificates certificates;
  const std::string& folder = certificates.folder();
  certificates.Write("node/1");
  CHECK(absl::IsNotFound(env::FindPair(folder, "").status()));
  certificates.Write("operator/ann");
  CHECK(*env::FindPair(folder, "") == "operator-ann");
  certificates.Write("client/billing");
  Status which = env::FindPair(folder, "").status();
  CHECK(absl::IsInvalidArgument(which));
  CHECK(Message(which).find("client-billing, operator-ann") != std::string::npos);
  CHECK(*env::FindPair(folder, "billing") == "client-billing");
  CHECK(*env::FindPair(folder, "client-billing") == "client-billing");
  CHECK(*env::FindPair(folder, "node-1") == "node-1");
  CHECK(absl::IsNotFound(env::FindPair(folder, "bob").status()));
  CHECK(absl::IsNotFound(env::FindPair(folder + "/none", "").status()));
}

TEST_CASE("TLS files: a request is signed for the one name that it asks for") {
  TestCertificates certificates;
  env::Request request = env::NewRequest(certificates.UriOf("client/far"));
  env::Validity validity{WallTime{0}, WallTime{4'000'000'000'000}};
  StatusOr<std::string> made = certificates.authority().Sign(request.request, validity);
  REQUIRE(made.ok());
  StatusOr<env::Presented> shown = env::DescribeText(*made);
  REQUIRE(shown.ok());
  CHECK(shown->uris == std::vector<std::string>{certificates.UriOf("client/far")});
  CHECK(shown->ends < validity.ends);  // not after the authority's
  TestCertificates others(ClusterId(78));
  CHECK(absl::IsInvalidArgument(others.authority().Sign(request.request, validity).status()));
  CHECK(absl::IsInvalidArgument(certificates.authority().Sign("nothing", validity).status()));
}

}  // namespace
}  // namespace vlog::testing::tls_security_test
