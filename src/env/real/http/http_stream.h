// One connection of the HTTP server: plain, or with a session between the bytes and the socket.
#ifndef VLOG_ENV_REAL_HTTP_HTTP_STREAM_H_
#define VLOG_ENV_REAL_HTTP_HTTP_STREAM_H_

#include <algorithm>
#include <array>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/functional/any_invocable.h"
#include "env/real/security.h"

namespace vlog::env {

// A stream as Beast wants it. Whoever waits for an operation keeps it alive.
class HttpStream {
 public:
  using executor_type = boost::beast::tcp_stream::executor_type;
  using ErrorCode = boost::system::error_code;
  using Done = absl::AnyInvocable<void(const ErrorCode&, size_t)>;

  // `security`: null: connections are plain.
  HttpStream(boost::asio::ip::tcp::socket socket, std::shared_ptr<Security> security)
      : tcp_(std::move(socket)), security_(std::move(security)) {}

  // Before all else: learns from the first byte how the client speaks, and shakes hands.
  void Begin(Done done);
  bool secure() const { return session_ != nullptr; }
  // Who has proven to be somebody; null: anybody.
  std::shared_ptr<const Certificate> peer() const;

  // Ends the sending half of the connection.
  ErrorCode Shutdown();
  // For its time limits and its end.
  boost::beast::tcp_stream& tcp() { return tcp_; }
  executor_type get_executor() { return tcp_.get_executor(); }

  // What the initiation of an operation returns; nothing for a plain handler.
  template <typename Handler>
  using Started = typename boost::asio::async_result<std::decay_t<Handler>,
                                                     void(ErrorCode, size_t)>::return_type;

  template <typename Buffers, typename Handler>
  Started<Handler> async_read_some(const Buffers& room, Handler&& handler) {
    auto start = [this](auto own_handler, const Buffers& into) {
      if (!secure() && arrived_.empty()) {
        tcp_.async_read_some(into, std::move(own_handler));
      } else {
        Read(*boost::asio::buffer_sequence_begin(into), std::move(own_handler));
      }
    };
    return boost::asio::async_initiate<Handler, void(ErrorCode, size_t)>(std::move(start), handler,
                                                                         room);
  }

  template <typename Buffers, typename Handler>
  Started<Handler> async_write_some(const Buffers& data, Handler&& handler) {
    auto start = [this](auto own_handler, const Buffers& from) {
      if (!secure()) {
        tcp_.async_write_some(from, std::move(own_handler));
        return;
      }
      std::string plain(std::min(boost::asio::buffer_size(from), size_t{32} << 10), '\0');
      boost::asio::buffer_copy(boost::asio::buffer(plain), from);
      Write(plain, std::move(own_handler));
    };
    return boost::asio::async_initiate<Handler, void(ErrorCode, size_t)>(std::move(start), handler,
                                                                         data);
  }

 private:
  // Lets more arrive, then calls `next`; `done` if there is an error.
  void Receive(void (HttpStream::*next)(Done), Done done);
  void Meet(Done done);
  void Shake(Done done);
  void Read(boost::asio::mutable_buffer room, Done done);
  void Write(std::string_view plain, Done done);
  void Finish(Done done, const ErrorCode& error, size_t bytes);

  boost::beast::tcp_stream tcp_;
  const std::shared_ptr<Security> security_;
  std::unique_ptr<SecureSession> session_;  // null: plain
  std::array<char, 4096> room_;
  std::string arrived_;  // not decrypted, or not read
  std::string out_;      // of the handshake
  std::unique_ptr<SealedBytes> sealed_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_HTTP_HTTP_STREAM_H_
