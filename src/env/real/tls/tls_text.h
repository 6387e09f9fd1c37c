// OpenSSL's objects as values: handles that free themselves, PEM text, errors in words.
#ifndef VLOG_ENV_REAL_TLS_TLS_TEXT_H_
#define VLOG_ENV_REAL_TLS_TLS_TEXT_H_

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "env/trust.h"

namespace vlog::env {

template <auto free_one>
struct Freed {
  template <typename T>
  void operator()(T* object) const {
    free_one(object);
  }
};
using X509Ptr = std::unique_ptr<X509, Freed<X509_free>>;
using X509RequestPtr = std::unique_ptr<X509_REQ, Freed<X509_REQ_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY_free>>;
using BioPtr = std::unique_ptr<BIO, Freed<BIO_free_all>>;
using SslContextPtr = std::unique_ptr<SSL_CTX, Freed<SSL_CTX_free>>;
using SslPtr = std::unique_ptr<SSL, Freed<SSL_free>>;

// What OpenSSL last complained of in this thread, which it forgets then.
std::string TakeTlsError();

// All certificates of a text. kInvalidArgument: there is none, or one that cannot be read.
StatusOr<std::vector<X509Ptr>> ReadCertificates(const std::string& pem);
// kInvalidArgument: none, or one with a passphrase.
StatusOr<KeyPtr> ReadKey(const std::string& pem);

// Names, dates and number of one certificate; nobody has vouched for it.
Presented Describe(const X509* certificate);
// The URIs among alternative names, which may be null.
std::vector<std::string> UrisOf(const GENERAL_NAMES* names);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_TEXT_H_
