#include "env/real/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "env/real/openssl_exit.h"
#include "env/real/tls/tls_folder.h"
#include "env/real/tls/tls_session.h"

namespace vlog::env {
namespace {

constexpr char kCiphers[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

using StoreContextPtr = std::unique_ptr<X509_STORE_CTX, Freed<X509_STORE_CTX_free>>;

std::string IssuerOf(const X509* certificate) {
  char text[256] = "?";
  X509_NAME_oneline(X509_get_issuer_name(certificate), text, sizeof text);
  return text;
}

std::string FlawText(int error, const X509* certificate) {
  switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "no CA in ca.crt signed it; its issuer is " + IssuerOf(certificate);
    case X509_V_ERR_INVALID_PURPOSE:
      return "its extended key usage must include both serverAuth and clientAuth, or be absent";
    default:
      return X509_verify_cert_error_string(error);
  }
}

// Dates are judged by env/trust.h, which knows the grace of nodes. OpenSSL still needs the time, to
// prefer a valid issuer to an expired one.
int ForgiveDates(int fine, X509_STORE_CTX* store) {
  int error = X509_STORE_CTX_get_error(store);
  if (error != X509_V_ERR_CERT_HAS_EXPIRED && error != X509_V_ERR_CERT_NOT_YET_VALID) return fine;
  X509_STORE_CTX_set_error(store, X509_V_OK);
  return 1;
}

// Whether `later` renews `earlier`: the same name and key, and it lasts longer.
bool Supersedes(const X509* later, const X509* earlier) {
  Presented is = Describe(later);
  Presented was = Describe(earlier);
  return is.keys == was.keys && is.ends > was.ends && is.begins <= SystemTime() &&
         X509_subject_name_cmp(later, earlier) == 0;
}

SslContextPtr NewSslContext() {
  SslContextPtr ssl(SSL_CTX_new(TLS_method()));
  SSL_CTX_set_min_proto_version(ssl.get(), TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(ssl.get(), TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(ssl.get(), kCiphers);
  // A session that is resumed would outlive certificates, early data can be replayed.
  SSL_CTX_set_options(ssl.get(), SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_num_tickets(ssl.get(), 0);
  SSL_CTX_set_session_cache_mode(ssl.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(ssl.get(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl.get()), X509_V_FLAG_PARTIAL_CHAIN);
  PrepareSessions(ssl.get());
  return ssl;
}

}  // namespace

Presented CheckChain(X509_STORE_CTX* store, WallTime now) {
  X509_STORE_CTX_set_time(store, 0, static_cast<time_t>(now.unix_millis / 1000));
  X509_STORE_CTX_set_verify_cb(store, ForgiveDates);
  bool known = X509_verify_cert(store) == 1;
  ERR_clear_error();
  const X509* certificate = X509_STORE_CTX_get0_cert(store);
  Presented shown = Describe(certificate);
  if (!known) {
    shown.flaw = FlawText(X509_STORE_CTX_get_error(store), certificate);
    return shown;
  }
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(store);
  for (int i = 1; i < sk_X509_num(chain); ++i) {
    Presented above = Describe(sk_X509_value(chain, i));
    shown.begins = std::max(shown.begins, above.begins);
    shown.ends = std::min(shown.ends, above.ends);
    shown.keys.push_back(above.keys.front());
  }
  return shown;
}

StatusOr<std::shared_ptr<const TlsContext>> TlsContext::New(const TlsTexts& texts) {
  std::shared_ptr<TlsContext> context(new TlsContext());
  context->ssl_ = NewSslContext();
  Status trusted = context->Trust(texts.authorities);
  VLOG_RETURN_IF_ERROR(trusted);
  Status proven = context->Prove(texts);
  VLOG_RETURN_IF_ERROR(proven);
  proven = TryHandshake(context);
  if (!proven.ok()) {
    return absl::InvalidArgumentError("a test handshake with the certificate fails: " +
                                      Message(proven));
  }
  return std::shared_ptr<const TlsContext>(std::move(context));
}

StatusOr<std::shared_ptr<const TlsContext>> TlsContext::ForWeb(const TlsTexts& texts) {
  std::shared_ptr<TlsContext> context(new TlsContext());
  context->ssl_ = NewSslContext();
  Status proven = context->Prove(texts);
  VLOG_RETURN_IF_ERROR(proven);
  return std::shared_ptr<const TlsContext>(std::move(context));
}

Status TlsContext::Trust(const std::string& authorities) {
  StatusOr<std::vector<X509Ptr>> known = ReadCertificates(authorities);
  if (!known.ok()) return Annotate(known.status(), "the CA certificates");
  X509_STORE* store = SSL_CTX_get_cert_store(ssl_.get());
  for (const X509Ptr& authority : *known) {
    auto renews = [&authority](const X509Ptr& other) {
      return Supersedes(other.get(), authority.get());
    };
    if (std::any_of(known->begin(), known->end(), renews)) continue;
    X509_STORE_add_cert(store, authority.get());
    authorities_.push_back(Describe(authority.get()));
  }
  // A context without a CA verifies no peer.
  if (authorities_.empty()) return absl::InvalidArgumentError("there is no usable CA certificate");
  return absl::OkStatus();
}

bool TlsContext::Trusts(const Certificate& peer) const {
  return std::any_of(authorities_.begin(), authorities_.end(), [&peer](const Presented& each) {
    return std::count(peer.keys.begin(), peer.keys.end(), each.keys.front()) > 0;
  });
}

Status TlsContext::Prove(const TlsTexts& texts) {
  StatusOr<std::vector<X509Ptr>> chain = ReadCertificates(texts.certificate);
  if (!chain.ok()) return Annotate(chain.status(), "the certificate");
  StatusOr<KeyPtr> key = ReadKey(texts.key);
  VLOG_RETURN_IF_ERROR(key);
  X509* own = chain->front().get();
  bool strong = SSL_CTX_use_certificate(ssl_.get(), own) == 1;
  std::unique_ptr<STACK_OF(X509), void (*)(STACK_OF(X509)*)> between(
      sk_X509_new_null(), [](STACK_OF(X509) * stack) { sk_X509_free(stack); });
  for (size_t i = 1; i < chain->size(); ++i) {
    strong = strong && SSL_CTX_add1_chain_cert(ssl_.get(), (*chain)[i].get()) == 1;
    sk_X509_push(between.get(), (*chain)[i].get());
  }
  if (!strong) {
    return absl::InvalidArgumentError("OpenSSL rejects the certificate (" + TakeTlsError() +
                                      "); use SHA-256, and P-256 or RSA with 2048 bits or more");
  }
  bool fits = X509_check_private_key(own, key->get()) == 1 &&
              SSL_CTX_use_PrivateKey(ssl_.get(), key->get()) == 1;
  ERR_clear_error();
  if (!fits) {
    return absl::InvalidArgumentError(
        "the key does not match the certificate; copy both files again");
  }
  if (authorities_.empty()) return absl::OkStatus();  // ForWeb()
  // As a peer will: whatever it would refuse is said here first.
  StoreContextPtr store(X509_STORE_CTX_new());
  X509_STORE_CTX_init(store.get(), SSL_CTX_get_cert_store(ssl_.get()), own, between.get());
  X509_VERIFY_PARAM_set_flags(X509_STORE_CTX_get0_param(store.get()), X509_V_FLAG_PARTIAL_CHAIN);
  Presented shown = CheckChain(store.get(), SystemTime());
  if (!shown.flaw.empty()) return absl::InvalidArgumentError("the certificate: " + shown.flaw);
  StatusOr<Certificate> named = ParseUris(shown.uris);
  if (!named.ok()) return Annotate(named.status(), "the certificate");
  named->serial = shown.serial;
  named->ends = shown.ends;
  named->keys = shown.keys;
  begins_ = shown.begins;
  self_ = std::make_shared<const Certificate>(*std::move(named));
  return absl::OkStatus();
}

}  // namespace vlog::env
