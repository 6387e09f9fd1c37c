// One end of the messages that travel inside an open call, in order and in both directions.
// The server's reply or the loss of the connection ends the call.
#ifndef VLOG_RPC_STREAM_H_
#define VLOG_RPC_STREAM_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/time.h"
#include "rpc/message.h"

namespace vlog::rpc {

// A client's message is a header of at most this size, and makes its earlier ones obsolete.
inline constexpr size_t kMostNoteBytes = 256;

// Thread rule: the scheduler's executor.
class Stream {
 public:
  // The connection, which may end before the stream.
  class Carrier {
   public:
    virtual ~Carrier() = default;
    // An empty message closes the stream.
    virtual void Carry(uint64_t id, const Message& message, bool catches_up) = 0;
    virtual bool MayCarry(uint64_t /*id*/, size_t /*bytes*/) { return true; }
    virtual Instant MovedAt() { return {}; }
  };
  using Received = std::function<void(const std::string& header, const Bytes& payload)>;

  // --- For its user ---
  // `received` gets an empty header if the peer has closed the stream, has gone or is silent.
  void Listen(Received received) {
    received_ = std::move(received);
    if (early_) Take(*std::exchange(early_, std::nullopt), Bytes());
  }
  // A message that `catches_up` yields to appends. REQUIRES: a header, and HasRoom() in a server.
  void Send(const Message& message, bool catches_up = false) {
    if (id_ == 0) unsent_ = message.header;
    if (const auto carrier = carrier_.lock()) carrier->Carry(id_, message, catches_up);
  }
  // Asks the server to end the call.
  void Close() { Send(Message()); }
  [[nodiscard]] bool HasRoom(size_t bytes) const {
    const auto carrier = carrier_.lock();
    return carrier != nullptr && carrier->MayCarry(id_, bytes);
  }
  // When bytes that may be ahead of the next message last arrived, or were said to be delayed.
  [[nodiscard]] Instant MovedAt() const {
    const auto carrier = carrier_.lock();
    return carrier == nullptr ? Instant() : carrier->MovedAt();
  }

  // --- For the connection ---
  void Attach(std::weak_ptr<Carrier> carrier, uint64_t id) {
    carrier_ = std::move(carrier);
    id_ = id;
    if (unsent_) Send(Message(*unsent_));
  }
  void Take(const std::string& header, const Bytes& payload) {
    if (received_) return received_(header, payload);
    early_ = header;
  }

 private:
  std::weak_ptr<Carrier> carrier_;
  uint64_t id_ = 0;
  Received received_;
  std::optional<std::string> early_;   // that arrived before Listen()
  std::optional<std::string> unsent_;  // before the call itself was sent
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_STREAM_H_
