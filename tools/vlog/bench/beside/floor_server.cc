#include "vlog/bench/beside/floor_server.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "vlog/bench/beside/big_endian.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr size_t kFileBytes = 64 << 20;  // as a journal segment: written before, and over again
constexpr size_t kMostAtOnce = 4 << 20;

Status ErrnoError(const std::string& what) {
  return absl::UnavailableError("the baseline server could not " + what + ": " +
                                std::strerror(errno));
}

class FloorServer {
 public:
  Status Open(uint16_t port, const std::string& path) {
    file_ = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file_ < 0) return ErrnoError("create " + path);
    grows_ = path.ends_with("/growing");
    for (size_t done = 0; !grows_ && done < kFileBytes; done += kMostAtOnce) {
      Status written = Store(kMostAtOnce);
      VLOG_RETURN_IF_ERROR(written);
    }
    listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int yes = 1;
    ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    bool listens = ::bind(listener_, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
                   ::listen(listener_, SOMAXCONN) == 0;
    return listens ? absl::OkStatus() : ErrnoError("listen");
  }

  Status Serve() {
    while (true) {
      std::vector<pollfd> waits = {{listener_, POLLIN, 0}};
      for (const Client& client : clients_) waits.push_back({client.socket, POLLIN, 0});
      if (::poll(waits.data(), waits.size(), -1) < 0) return ErrnoError("wait");
      size_t held = 0;
      for (size_t i = 0; i < clients_.size(); ++i) {
        if (waits[i + 1].revents != 0) held += Receive(&clients_[i], held);
      }
      if (held > 0) {
        Status stored = Store(held);
        VLOG_RETURN_IF_ERROR(stored);
      }
      for (Client& client : clients_) Tell(&client);
      std::erase_if(clients_, [](const Client& client) { return client.socket < 0; });
      if (waits.front().revents != 0) Accept();
    }
  }

 private:
  struct Client {
    int socket;
    uint64_t received = 0;
    uint64_t told = 0;
  };

  void Accept() {
    int socket = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    int yes = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    if (socket >= 0) clients_.push_back({socket});
  }

  // Behind the `held` bytes that others have sent; returns how many more there are.
  size_t Receive(Client* client, size_t held) {
    if (held == buffer_.size()) return 0;
    ssize_t got = ::recv(client->socket, buffer_.data() + held, buffer_.size() - held, 0);
    if (got <= 0) {
      ::close(std::exchange(client->socket, -1));
      return 0;
    }
    client->received += static_cast<size_t>(got);
    return static_cast<size_t>(got);
  }

  Status Store(size_t bytes) {
    if (!grows_ && offset_ + bytes > kFileBytes) offset_ = 0;
    ssize_t written = ::pwrite(file_, buffer_.data(), bytes, static_cast<off_t>(offset_));
    if (written != static_cast<ssize_t>(bytes)) return ErrnoError("write");
    offset_ += bytes;
    return ::fdatasync(file_) == 0 ? absl::OkStatus() : ErrnoError("sync");
  }

  static void Tell(Client* client) {
    if (client->socket < 0 || client->told == client->received) return;
    client->told = client->received;
    std::string answer;
    PutBig(&answer, client->told, sizeof client->told);
    // Whoever has gone is noticed by the next poll().
    [[maybe_unused]] ssize_t sent =
        ::send(client->socket, answer.data(), answer.size(), MSG_NOSIGNAL);
  }

  bool grows_ = false;  // the file is named "growing"
  int file_ = -1;
  int listener_ = -1;
  size_t offset_ = 0;  // in the file
  std::vector<char> buffer_ = std::vector<char>(kMostAtOnce, '.');
  std::vector<Client> clients_;
};

}  // namespace

Status ServeFloor(const std::string& where) {
  size_t colon = where.find(':');
  int port = std::atoi(where.c_str());
  if (colon == std::string::npos || port < 1 || port > 65'535) {
    return absl::InvalidArgumentError(
        "the baseline server needs PORT:FILE, the port to listen on and the file to write");
  }
  FloorServer server;
  Status opened = server.Open(static_cast<uint16_t>(port), where.substr(colon + 1));
  return opened.ok() ? server.Serve() : opened;
}

}  // namespace vlog::cli::bench::beside
