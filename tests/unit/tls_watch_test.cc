// What a node says of the dates of its certificate, and what those of 'vlog cert' forgive.
#include "server/tls_watch.h"

#include <catch2/catch.hpp>

#include "env/real/tls/tls_files.h"
#include "env/real/tls/tls_folder.h"
#include "env/real/tls/tls_text.h"
#include "env/trust.h"
#include "unit/test_certificates.h"

namespace vlog::testing::tls_watch_test {
namespace {

using std::chrono::hours;

TEST_CASE("TLS dates: an end is told once a day for a month, and once an hour afterwards") {
  TestCertificates certificates;
  certificates.Write("node/1", -kDay, 100 * kDay);
  std::vector<std::string> lines;
  server::Logger log(
      server::LogOptions(), [&](std::string_view line) { lines.emplace_back(line); },
      [&] { return certificates.now(); });
  server::TlsWatch watch(certificates.Open("node/1"), log);
  auto lines_in = [&](Duration time) {
    lines.clear();
    for (constexpr std::chrono::minutes kStep(20); time > Duration(0); time -= kStep) {
      watch.Look(false);
      certificates.Pass(kStep);
    }
    return lines.size();
  };
  CHECK(lines_in(70 * kDay) == 0);
  REQUIRE(lines_in(30 * kDay) == 30);
  CHECK_THAT(lines.back(), Catch::Contains("'vlog cert make' renews it"));
  REQUIRE(lines_in(kDay) == 24);
  CHECK_THAT(lines.back(), Catch::Contains("a certificate has expired"));
}

TEST_CASE("TLS dates: a short-lived certificate is reported in its last third only") {
  TestCertificates certificates;
  certificates.Write("node/1", -kDay, 8 * kDay);
  server::Logger log(
      server::LogOptions(), [](std::string_view) {}, [&] { return certificates.now(); });
  server::TlsWatch watch(certificates.Open("node/1"), log);
  certificates.Pass(4 * kDay);
  CHECK(watch.status().problems.empty());
  certificates.Pass(2 * kDay);
  CHECK(watch.status().problems.size() == 1);
}

TEST_CASE("TLS dates: a new certificate is taken where the clock is a day off") {
  env::TempDirectory directory;
  auto folder = env::CertificateFolder::OpenOrMake(directory.path(), std::nullopt);
  REQUIRE(folder.ok());
  auto made = folder->Provide("client/app");
  REQUIRE(made.ok());
  StatusOr<env::Presented> shown = env::DescribeText(*env::ReadSmallFile(made->path));
  REQUIRE(shown.ok());
  auto judged = [&](hours off) {
    WallTime now{env::SystemTime().unix_millis + std::chrono::milliseconds(off).count()};
    return env::Judge(*shown, env::TrustRules(), now).status();
  };
  CHECK(judged(hours(-24)).ok());
  CHECK(judged(hours(24)).ok());
  CHECK_THAT(Message(judged(hours(-48))), Catch::Contains("check the clocks"));
}

}  // namespace
}  // namespace vlog::testing::tls_watch_test
