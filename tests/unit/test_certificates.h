// Certificates of one cluster in a folder that goes with the object, as 'vlog cert make' leaves
// them.
#ifndef TESTS_UNIT_TEST_CERTIFICATES_H_
#define TESTS_UNIT_TEST_CERTIFICATES_H_

#include <memory>
#include <string>

#include "env/real/temp_directory.h"
#include "env/real/tls/tls_issuer.h"
#include "env/real/tls/tls_security.h"

namespace vlog::testing {

inline constexpr Duration kDay = std::chrono::hours(24);

class TestCertificates {
 public:
  // Their clock stands still, until somebody sets it.
  static constexpr WallTime kStart{1'800'000'000'000};

  explicit TestCertificates(ClusterId cluster = ClusterId(77));

  // The URI of "node/3".
  std::string UriOf(const std::string& name) const;
  // Certificate and key, which are valid from `begins` to `ends` after kStart.
  env::KeyPair Issue(const std::string& name, Duration begins = -kDay, Duration ends = 100 * kDay);
  // The same as files.
  void Write(const std::string& name, Duration begins = -kDay, Duration ends = 100 * kDay);
  // Of the files that are there; those of `name` are made if they are not.
  std::shared_ptr<env::TlsSecurity> Open(const std::string& name,
                                         env::Security::Mode mode = env::Security::Mode::kRequired,
                                         Duration grace = 30 * kDay);

  const std::string& folder() const { return folder_.path(); }
  const env::Authority& authority() const { return authority_; }
  WallTime now() const { return *now_; }
  void Pass(Duration time);

 private:
  const env::TempDirectory folder_;
  const env::Authority authority_;
  const std::shared_ptr<WallTime> now_ = std::make_shared<WallTime>(kStart);
};

}  // namespace vlog::testing

#endif  // TESTS_UNIT_TEST_CERTIFICATES_H_
