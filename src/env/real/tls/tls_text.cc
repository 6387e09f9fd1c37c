#include "env/real/tls/tls_text.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <ctime>
#include "absl/strings/escaping.h"

namespace vlog::env {
namespace {

BioPtr ReaderOf(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* asked) {
  *static_cast<bool*>(asked) = true;
  return -1;
}

WallTime TimeOf(const ASN1_TIME* time) {
  std::tm parts{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &parts) != 1) return WallTime();
  return WallTime{static_cast<int64_t>(::timegm(&parts)) * 1000};
}

// The first half of the SHA-256 of its public key, in hexadecimal.
std::string KeyHashOf(const X509* certificate) {
  unsigned char hash[EVP_MAX_MD_SIZE] = {};
  unsigned length = 0;
  X509_pubkey_digest(certificate, EVP_sha256(), hash, &length);
  return absl::BytesToHexString({reinterpret_cast<const char*>(hash), length / 2});
}

std::string SerialOf(const X509* certificate) {
  BIGNUM* number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr);
  char* digits = number == nullptr ? nullptr : BN_bn2hex(number);
  std::string text = digits == nullptr ? "" : digits;
  OPENSSL_free(digits);
  BN_free(number);
  for (char& c : text) {
    if (c >= 'A' && c <= 'F') c = static_cast<char>(c - 'A' + 'a');
  }
  return text;
}

}  // namespace

std::string TakeTlsError() {
  unsigned long error = ERR_peek_last_error();  // NOLINT(google-runtime-int): its type
  const char* reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  ERR_clear_error();
  return reason == nullptr ? "unknown OpenSSL error" : reason;
}

StatusOr<std::vector<X509Ptr>> ReadCertificates(const std::string& pem) {
  BioPtr reader = ReaderOf(pem);
  std::vector<X509Ptr> certificates;
  for (;;) {
    X509Ptr next(PEM_read_bio_X509_AUX(reader.get(), nullptr, nullptr, nullptr));
    if (next == nullptr) break;
    certificates.push_back(std::move(next));
  }
  bool end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  std::string error = TakeTlsError();
  if (!end) return absl::InvalidArgumentError("a certificate cannot be read: " + error);
  if (certificates.empty()) {
    return absl::InvalidArgumentError(
        "it contains no certificate in PEM format; 'openssl x509 -inform der' converts DER");
  }
  return certificates;
}

StatusOr<KeyPtr> ReadKey(const std::string& pem) {
  BioPtr reader = ReaderOf(pem);
  bool asked = false;
  KeyPtr key(PEM_read_bio_PrivateKey(reader.get(), nullptr, NoPassphrase, &asked));
  std::string error = TakeTlsError();
  if (key != nullptr) return key;
  if (asked) return absl::InvalidArgumentError("the key has a passphrase; save it without one");
  return absl::InvalidArgumentError("the key cannot be read: " + error);
}

std::vector<std::string> UrisOf(const GENERAL_NAMES* names) {
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return uris;
}

Presented Describe(const X509* certificate) {
  Presented shown;
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  if (names != nullptr) shown.uris = UrisOf(names);
  GENERAL_NAMES_free(names);
  shown.serial = SerialOf(certificate);
  shown.is_authority = X509_check_ca(const_cast<X509*>(certificate)) != 0;
  shown.keys = {KeyHashOf(certificate)};
  shown.begins = TimeOf(X509_get0_notBefore(certificate));
  shown.ends = TimeOf(X509_get0_notAfter(certificate));
  return shown;
}

}  // namespace vlog::env
