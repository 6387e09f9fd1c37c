// One TLS connection between bytes and bytes; it knows no socket. TLS 1.3 only, both ends show a
// certificate, nothing is resumed.
//
// A server lets the handshake end with whoever it does not believe, and says so in verdict(): a
// client of TLS 1.3 hears an alert late, and without words. A client that does not believe the
// server ends the handshake.
#ifndef VLOG_ENV_REAL_TLS_TLS_SESSION_H_
#define VLOG_ENV_REAL_TLS_TLS_SESSION_H_

#include <memory>

#include "env/real/security.h"
#include "env/real/tls/tls_context.h"
#include "env/trust.h"

namespace vlog::env {

// What is spoken inside: the protocol of nodes and clients, "vlog/1", or HTTP/1.1.
enum class Speech { kFrames, kPages };

// For all sessions of a context, once.
void PrepareSessions(SSL_CTX* ssl);

// Runs a handshake of the context with itself, in memory, in each role that its certificate needs.
Status TryHandshake(const std::shared_ptr<const TlsContext>& context);

// `now`: by which the peer's dates are judged.
std::unique_ptr<SecureSession> NewTlsSession(std::shared_ptr<const TlsContext> context, bool server,
                                             TrustRules rules, WallTime now,
                                             Speech speech = Speech::kFrames);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_SESSION_H_
