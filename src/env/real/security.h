// What a real network does to prove who this process is, and to hide what it says. env/real/tls_*
// implements it with OpenSSL; the network itself does without that library.
#ifndef VLOG_ENV_REAL_SECURITY_H_
#define VLOG_ENV_REAL_SECURITY_H_

#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "env/certificate.h"

namespace vlog::env {

// Memory that begins on a page, which encrypted bytes are collected in for one call of the system.
class SealedBytes {
 public:
  static constexpr size_t kCapacity = 320 * 1024;
  // So much plaintext fits, with what encryption adds.
  static constexpr size_t kMostPlain = 256 * 1024;

  SealedBytes();
  ~SealedBytes();
  SealedBytes(const SealedBytes&) = delete;
  SealedBytes& operator=(const SealedBytes&) = delete;

  void Clear() { size_ = 0; }
  // False: it does not fit, and nothing was added.
  bool Append(std::string_view bytes);
  std::string_view view() const { return {memory_, size_}; }

 private:
  char* const memory_;
  size_t size_ = 0;
};

// One connection's handshake and encryption, between bytes and bytes. By one thread at a time, not
// always the same.
class SecureSession {
 public:
  virtual ~SecureSession() = default;

  // One step of the handshake: takes what it needs off the front of `arrived`, and appends to `out`
  // what is to be sent, also after an error. True: it is over. kPermissionDenied: one of the two
  // does not take the other's certificate.
  virtual StatusOr<bool> Shake(std::string_view* arrived, std::string* out) = 0;

  // --- once it is over ---

  // Why the peer is not believed. It knows nothing of that yet, and may be told.
  virtual const Status& verdict() const = 0;
  // What it has proven to be; null if it is not believed.
  virtual std::shared_ptr<const Certificate> peer() const = 0;
  // Decrypts off the front of `arrived` into `room`. 0: more has to arrive. kCancelled: the peer
  // has ended the connection.
  virtual StatusOr<size_t> Open(std::string_view* arrived, char* room, size_t size) = 0;
  // Encrypts behind what `out` holds. REQUIRES: no more than SealedBytes::kMostPlain since it was
  // cleared.
  virtual Status Seal(std::string_view plain, SealedBytes* out) = 0;
  // The bytes that tell the peer that nothing more is sent (close_notify).
  virtual std::string Farewell() = 0;
};

// Of one process. Thread rule: the executor of the network; sessions as they say.
class Security {
 public:
  enum class Mode {
    kOff,       // all is plain
    kBoth,      // calls with certificates, and plainly whom knows none; takes both
    kRequired,  // nothing without a certificate
  };
  virtual ~Security() = default;

  virtual Mode mode() const = 0;
  virtual std::shared_ptr<const Certificate> certificate() const = 0;
  // `server`: this side was called. Uses the newest files that are in order.
  virtual std::unique_ptr<SecureSession> NewSession(bool server) = 0;
  // For a browser, or another program that reads pages: it need not show a certificate, and speaks
  // HTTP/1.1. The verdict is about the certificate that it shows, or that it shows none.
  virtual std::unique_ptr<SecureSession> NewPageSession() = 0;
  // As those of Network.
  virtual Status Admits(const Certificate& peer) = 0;
  virtual void SetNodeGrace(Duration grace) = 0;
  // Told by the network, for who asks later why nobody gets through: a peer was refused, or
  // refuses.
  virtual void Refused(const std::string& peer, const Status& why) = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_SECURITY_H_
