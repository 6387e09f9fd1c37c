// TCP sockets that programs started by this one do not inherit: closed on exec from their first
// moment on, so that a fork in another thread never carries one along.
#ifndef VLOG_ENV_REAL_SOCKETS_H_
#define VLOG_ENV_REAL_SOCKETS_H_

#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <cerrno>

#include "env/real/fork_guard.h"

namespace vlog::env {

// As socket.open(protocol, error); `socket` may be an acceptor.
template <typename Socket>
void OpenSocket(Socket& socket, const boost::asio::ip::tcp& protocol,
                boost::system::error_code& error) {
  int fd = OpenHiddenFromChildren(
      [&] { return ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP); });
  error.assign(fd < 0 ? errno : 0, boost::asio::error::get_system_category());
  if (fd < 0) return;
  socket.assign(protocol, fd, error);
  if (error) ::close(fd);
}

// As acceptor.async_accept(done). REQUIRES: the acceptor does not block, and lives until `done`
// runs, which gets an error when it is closed.
template <typename Acceptor, typename Done>
void AcceptSocket(Acceptor& acceptor, Done done) {
  acceptor.async_wait(Acceptor::wait_read, [&acceptor, done = std::move(done)](
                                               boost::system::error_code error) mutable {
    boost::asio::ip::tcp::socket socket(acceptor.get_executor());
    int fd = -1;
    if (!error) {
      fd = ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
      error.assign(fd < 0 ? errno : 0, boost::asio::error::get_system_category());
    }
    // Whoever came has left again.
    if (error == boost::asio::error::would_block || error == boost::asio::error::interrupted) {
      return AcceptSocket(acceptor, std::move(done));
    }
    if (!error) {
      HideFromChildren(fd);
      auto protocol = acceptor.local_endpoint(error).protocol();
      if (!error) socket.assign(protocol, fd, error);
      if (error) ::close(fd);
    }
    done(error, std::move(socket));
  });
}

// For last words that the peer can do without: never waits, and ignores errors.
inline void SendIfRoom(int socket, const std::string& bytes) {
  [[maybe_unused]] ssize_t sent =
      ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_SOCKETS_H_
