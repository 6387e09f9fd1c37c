#include "archive/digest.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <array>

#include "absl/strings/escaping.h"

namespace vlog::archive {
namespace {

using DigestBytes = std::array<unsigned char, EVP_MAX_MD_SIZE>;

std::string DigestOf(const EVP_MD* kind, std::string_view data) {
  DigestBytes out{};
  unsigned size = 0;
  EVP_Digest(data.data(), data.size(), out.data(), &size, kind, nullptr);
  return {out.begin(), out.begin() + size};
}

}  // namespace

std::string Sha256(std::string_view data) {
  return absl::BytesToHexString(DigestOf(EVP_sha256(), data));
}

std::string Md5(std::string_view data) { return DigestOf(EVP_md5(), data); }

std::string HmacSha256(std::string_view key, std::string_view data) {
  DigestBytes out{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(data.data()), data.size(), out.data(), &size);
  return {out.begin(), out.begin() + size};
}

}  // namespace vlog::archive
