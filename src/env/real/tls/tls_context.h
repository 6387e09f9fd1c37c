// What one process proves itself with: its certificate, its key, and the authorities that it
// believes. Read once; another set of files is another object.
#ifndef VLOG_ENV_REAL_TLS_TLS_CONTEXT_H_
#define VLOG_ENV_REAL_TLS_TLS_CONTEXT_H_

#include <memory>
#include <string>

#include "base/status.h"
#include "env/certificate.h"
#include "env/real/tls/tls_text.h"
#include "env/trust.h"

namespace vlog::env {

// PEM texts.
struct TlsTexts {
  std::string authorities;  // one or several
  std::string certificate;  // and those between it and an authority, if any
  std::string key;
  friend bool operator==(const TlsTexts&, const TlsTexts&) = default;
};

// Never changes. Safe to share between threads.
class TlsContext {
 public:
  // kInvalidArgument: what does not fit, key, chain or name, or why a handshake with these files
  // fails. Dates are the caller's to judge.
  static StatusOr<std::shared_ptr<const TlsContext>> New(const TlsTexts& texts);
  // With any certificate, for a server that asks its clients for none. self() is null.
  static StatusOr<std::shared_ptr<const TlsContext>> ForWeb(const TlsTexts& texts);

  const std::shared_ptr<const Certificate>& self() const { return self_; }
  WallTime begins() const { return begins_; }
  // The trusted CAs, without those that another one renews.
  const std::vector<Presented>& authorities() const { return authorities_; }
  // Whether the chain that `peer` was verified with contains one of them.
  bool Trusts(const Certificate& peer) const;
  SSL_CTX* ssl() const { return ssl_.get(); }

 private:
  TlsContext() = default;
  Status Trust(const std::string& authorities);
  Status Prove(const TlsTexts& texts);

  SslContextPtr ssl_;
  std::shared_ptr<const Certificate> self_;
  WallTime begins_;
  std::vector<Presented> authorities_;
};

// Checks who vouches for the certificate in `store`, and describes it with its whole chain.
Presented CheckChain(X509_STORE_CTX* store, WallTime now);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_CONTEXT_H_
