#include "env/real/tls/tls_session.h"

#include <openssl/err.h>

#include <algorithm>
#include <cstring>
#include <span>

#include "base/check.h"
#include "env/real/tls/tls_folder.h"

namespace vlog::env {
namespace {

// As ALPN writes it: each name behind its length.
constexpr unsigned char kFrameProtocol[] = {6, 'v', 'l', 'o', 'g', '/', '1'};
constexpr unsigned char kPageProtocol[] = {8, 'h', 't', 't', 'p', '/', '1', '.', '1'};
// Far below what one key of AES-GCM may encrypt.
constexpr uint64_t kRecordsAKey = 1 << 22;
constexpr size_t kRecordBytes = 16 * 1024;

class TlsSession final : public SecureSession {
 public:
  TlsSession(std::shared_ptr<const TlsContext> context, bool server, TrustRules rules, WallTime now,
             Speech speech)
      : context_(std::move(context)), server_(server), rules_(rules), now_(now), speech_(speech) {
    ssl_.reset(SSL_new(context_->ssl()));
    VLOG_CHECK(ssl_ != nullptr, "there is memory for a TLS session");
    SSL_set_app_data(ssl_.get(), this);
    BIO* pipe = BIO_new(PipeMethod());
    BIO_set_data(pipe, this);
    BIO_set_init(pipe, 1);
    SSL_set_bio(ssl_.get(), pipe, pipe);
    SSL_set_verify(ssl_.get(), context_->self() != nullptr ? SSL_VERIFY_PEER : SSL_VERIFY_NONE,
                   nullptr);
    if (server_) {
      SSL_set_accept_state(ssl_.get());
    } else {
      SSL_set_connect_state(ssl_.get());
      SSL_set_alpn_protos(ssl_.get(), kFrameProtocol, sizeof kFrameProtocol);
    }
  }

  StatusOr<bool> Shake(std::string_view* arrived, std::string* out) override {
    in_ = arrived;
    ERR_clear_error();
    int done = SSL_do_handshake(ssl_.get());
    int why = done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl_.get(), done);
    in_ = nullptr;
    *out += std::exchange(unsent_, std::string());
    if (why == SSL_ERROR_WANT_READ) return false;
    if (why != SSL_ERROR_NONE) return ShakeError();
    Conclude();
    return true;
  }

  const Status& verdict() const override { return verdict_; }
  std::shared_ptr<const Certificate> peer() const override { return peer_; }

  StatusOr<size_t> Open(std::string_view* arrived, char* room, size_t size) override {
    in_ = arrived;
    ERR_clear_error();
    size_t bytes = 0;
    int done = SSL_read_ex(ssl_.get(), room, size, &bytes);
    int why = done == 1 ? SSL_ERROR_NONE : SSL_get_error(ssl_.get(), done);
    in_ = nullptr;
    if (why == SSL_ERROR_NONE) return bytes;
    if (why == SSL_ERROR_WANT_READ) return 0;
    if (why == SSL_ERROR_ZERO_RETURN)
      return absl::CancelledError("the peer closed the TLS connection");
    return absl::DataLossError("TLS: " + TakeTlsError());
  }

  Status Seal(std::string_view plain, SealedBytes* out) override {
    out_ = out;
    ERR_clear_error();
    records_ += plain.size() / kRecordBytes + 1;
    if (records_ >= kRecordsAKey) {
      SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      records_ = 0;
    }
    bool kept = unsent_.empty() || out->Append(unsent_);
    unsent_.clear();
    size_t written = 0;
    int done = plain.empty() ? 1 : SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &written);
    out_ = nullptr;
    if (kept && done == 1 && written == plain.size()) return absl::OkStatus();
    return absl::InternalError("TLS: " + TakeTlsError());
  }

  std::string Farewell() override {
    SSL_shutdown(ssl_.get());
    ERR_clear_error();
    return std::exchange(unsent_, std::string());
  }

  // Only for a handshake within this process.
  void TrustAll() { trusts_all_ = true; }
  void IgnoreDates() { ignores_dates_ = true; }

  // The protocol that this side speaks, as ALPN writes it.
  std::span<const unsigned char> Protocol() const {
    if (speech_ == Speech::kPages) return kPageProtocol;
    return kFrameProtocol;
  }

  // Of the certificate that the peer shows; false ends the handshake.
  bool Judge(X509_STORE_CTX* store) {
    if (trusts_all_) return true;
    Presented shown = CheckChain(store, now_);
    if (ignores_dates_) shown.begins = shown.ends = now_;
    StatusOr<Certificate> judged = env::Judge(shown, rules_, now_);
    verdict_ = judged.status();
    if (judged.ok()) peer_ = std::make_shared<const Certificate>(*std::move(judged));
    if (!verdict_.ok()) X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return verdict_.ok() || server_;
  }

 private:
  Status ShakeError() {
    if (!verdict_.ok()) return verdict_;
    int reason = ERR_GET_REASON(ERR_peek_last_error());
    std::string error = TakeTlsError();
    if (reason >= SSL_AD_REASON_OFFSET) {
      return absl::PermissionDeniedError("the peer rejected the TLS handshake: " + error);
    }
    return absl::PermissionDeniedError("the TLS handshake failed: " + error);
  }

  void Conclude() {
    const unsigned char* protocol = nullptr;
    unsigned length = 0;
    SSL_get0_alpn_selected(ssl_.get(), &protocol, &length);
    // A browser may do without saying so.
    bool agreed = length + 1 == Protocol().size() || speech_ == Speech::kPages;
    if (verdict_.ok() && !agreed) {
      verdict_ = absl::PermissionDeniedError(
          "the peer did not negotiate the VirtualLog protocol (TLS ALPN)");
    }
    if (verdict_.ok() && peer_ == nullptr) {
      verdict_ = absl::PermissionDeniedError("the peer presented no certificate");
    }
    if (!verdict_.ok()) peer_ = nullptr;
  }

  // ---- the pipe that OpenSSL reads from and writes to ----

  static TlsSession& Of(BIO* pipe) { return *static_cast<TlsSession*>(BIO_get_data(pipe)); }

  static int ReadPipe(BIO* pipe, char* data, int size) {
    std::string_view* in = Of(pipe).in_;
    BIO_clear_retry_flags(pipe);
    if (in == nullptr || in->empty()) {
      BIO_set_retry_read(pipe);
      return -1;
    }
    size_t bytes = std::min(in->size(), static_cast<size_t>(size));
    std::memcpy(data, in->data(), bytes);
    in->remove_prefix(bytes);
    return static_cast<int>(bytes);
  }

  static int WritePipe(BIO* pipe, const char* data, int size) {
    TlsSession& session = Of(pipe);
    BIO_clear_retry_flags(pipe);
    std::string_view bytes(data, static_cast<size_t>(size));
    if (session.out_ == nullptr) {
      session.unsent_.append(bytes);
      return size;
    }
    return session.out_->Append(bytes) ? size : -1;
  }

  static long ControlPipe(BIO* /*pipe*/, int command, long /*number*/,  // NOLINT: its types
                          void* /*argument*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static const BIO_METHOD* PipeMethod() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "vlog");
      BIO_meth_set_read(made, ReadPipe);
      BIO_meth_set_write(made, WritePipe);
      BIO_meth_set_ctrl(made, ControlPipe);
      return made;
    }();
    return method;
  }

  const std::shared_ptr<const TlsContext> context_;
  const bool server_;
  const TrustRules rules_;
  const WallTime now_;
  const Speech speech_;
  SslPtr ssl_;
  bool trusts_all_ = false;
  bool ignores_dates_ = false;
  Status verdict_;
  std::shared_ptr<const Certificate> peer_;
  std::string_view* in_ = nullptr;  // during a call
  SealedBytes* out_ = nullptr;      // the same
  std::string unsent_;              // what OpenSSL wrote for itself
  uint64_t records_ = 0;            // with this key
};

int JudgePeer(X509_STORE_CTX* store, void* /*nothing*/) {
  auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return static_cast<TlsSession*>(SSL_get_app_data(ssl))->Judge(store) ? 1 : 0;
}

int ChooseProtocol(SSL* ssl, const unsigned char** chosen, unsigned char* length,
                   const unsigned char* offered, unsigned offered_bytes, void* /*nothing*/) {
  auto spoken = static_cast<TlsSession*>(SSL_get_app_data(ssl))->Protocol();
  unsigned char* found = nullptr;
  int match = SSL_select_next_proto(&found, length, spoken.data(),
                                    static_cast<unsigned>(spoken.size()), offered, offered_bytes);
  *chosen = found;
  return match == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

void PrepareSessions(SSL_CTX* ssl) {
  SSL_CTX_set_cert_verify_callback(ssl, JudgePeer, nullptr);
  SSL_CTX_set_alpn_select_cb(ssl, ChooseProtocol, nullptr);
}

Status TryHandshake(const std::shared_ptr<const TlsContext>& context) {
  TlsSession caller(context, false, TrustRules(), SystemTime(), Speech::kFrames);
  TlsSession called(context, true, TrustRules(), SystemTime(), Speech::kFrames);
  caller.IgnoreDates();
  called.IgnoreDates();
  bool node = context->self()->kind == PeerKind::kNode;
  if (!node) caller.TrustAll();  // a client's certificate need not be fit for a server
  std::string flight;
  for (TlsSession* side : {&caller, &called, &caller, &called}) {
    std::string arrived = std::exchange(flight, std::string());
    std::string_view left = arrived;
    StatusOr<bool> over = side->Shake(&left, &flight);
    VLOG_RETURN_IF_ERROR(over);
  }
  VLOG_RETURN_IF_ERROR(called.verdict());
  return called.peer() != nullptr ? absl::OkStatus()
                                  : absl::InternalError("the TLS handshake did not finish");
}

std::unique_ptr<SecureSession> NewTlsSession(std::shared_ptr<const TlsContext> context, bool server,
                                             TrustRules rules, WallTime now, Speech speech) {
  return std::make_unique<TlsSession>(std::move(context), server, rules, now, speech);
}

}  // namespace vlog::env
