#include "env/real/real_stream.h"

#include <limits.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <cerrno>
#include <utility>
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

using boost::asio::socket_base;
using ErrorCode = boost::system::error_code;

constexpr size_t kMaxPieces = IOV_MAX;
constexpr size_t kRecordBytes = 16 * 1024;  // the most that one record holds

Address AddressOf(const RealStream::Socket::endpoint_type& endpoint) {
  namespace ip = boost::asio::ip;
  ip::address host = endpoint.address();
  // A peer of IPv4 at a socket that takes both kinds.
  if (host.is_v6() && host.to_v6().is_v4_mapped())
    host = ip::make_address_v4(ip::v4_mapped, host.to_v6());
  return {host.to_string(), endpoint.port()};
}

Disconnect ReasonOf(const ErrorCode& error) {
  namespace asio_error = boost::asio::error;
  if (error == asio_error::connection_refused) return Disconnect::kRefused;
  if (error == asio_error::eof) return Disconnect::kClosed;
  if (error == asio_error::timed_out) return Disconnect::kSilent;
  if (error == asio_error::network_unreachable || error == asio_error::host_unreachable ||
      error == asio_error::host_not_found || error == asio_error::host_not_found_try_again ||
      error == asio_error::no_data || error == asio_error::service_not_found) {
    return Disconnect::kUnreachable;
  }
  return Disconnect::kReset;
}

}  // namespace

Status SocketError(const ErrorCode& error, const std::string& remote) {
  return DisconnectError(ReasonOf(error), remote + ": " + error.message());
}

RealStream::RealStream(Socket socket, std::string remote, std::shared_ptr<RunQueue> work,
                       std::shared_ptr<Protection> protection)
    : socket_(std::move(socket)),
      linger_(socket_.get_executor()),
      remote_(std::move(remote)),
      work_(std::move(work)),
      protection_(std::move(protection)),
      settled_(protection_ == nullptr) {
  ErrorCode ignored;  // these only tune
  socket_.set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  socket_.set_option(socket_base::keep_alive(true), ignored);
  socket_.non_blocking(true, ignored);
}

std::string RealStream::local_host() const {
  ErrorCode closed;
  const Socket::endpoint_type local = socket_.local_endpoint(closed);
  return closed ? "" : AddressOf(local).host;
}

void RealStream::Offer(const std::shared_ptr<MemoryPipes>& pipes) {
  if (pipes == nullptr) return;
  ErrorCode closed;
  const Address local = AddressOf(socket_.local_endpoint(closed));
  const Address remote = AddressOf(socket_.remote_endpoint(closed));
  if (closed) return;
  auto moved = [weak = weak_from_this()] {
    std::shared_ptr<RealStream> self = weak.lock();
    if (self == nullptr) return;
    if (!self->flush_pending_ && !self->queue_.empty()) self->Flush();
    self->TellReader();
  };
  pipe_.emplace(pipes, local.ToString(), remote.ToString(),
                [work = work_, moved] { work->Post(moved); });
}

// ---- receiving ----

std::optional<StatusOr<Bytes>> RealStream::TryRead(size_t at_least) {
  if (closing_) return StatusOr<Bytes>(DisconnectError(Disconnect::kClosedHere, "closed"));
  // Until then the session may be the other thread's.
  if (!settled_) return error_.ok() ? std::nullopt : std::optional<StatusOr<Bytes>>(error_);
  if (!verdict_.ok()) return StatusOr<Bytes>(verdict_);
  if (session_ != nullptr && buffer_.available() < at_least) Decrypt(at_least);
  // A receive that is pending gets no more plaintext, so the buffer may move.
  if (pipe_ && pipe_->joined() && buffer_.available() < at_least)
    received_ += pipe_->Read(&buffer_, at_least, socket_in_);
  if (buffer_.available() >= at_least) return StatusOr<Bytes>(buffer_.Window());
  if (!error_.ok()) return StatusOr<Bytes>(error_);
  return std::nullopt;
}

void RealStream::StartRead(size_t at_least, ReadDone done) {
  wanted_ = at_least;
  reader_ = std::move(done);
  awaited_read_ = true;
  if (!receiving_) Receive();
}

void RealStream::Receive() {
  receiving_ = true;
  ReceiveBuffer& buffer = session_ == nullptr ? buffer_ : cipher_;
  buffer.MakeRoom(session_ == nullptr ? wanted_ : 1);
  auto room = boost::asio::buffer(buffer.room(), buffer.room_size());
  // Bytes from the pipe may replace the buffer meanwhile.
  Bytes pin = pipe_ && pipe_->joined() ? buffer.Window() : Bytes();
  socket_.async_read_some(room, [self = shared_from_this(), pin = std::move(pin)](
                                    const ErrorCode& error, size_t bytes) {
    self->work_->OnEvent([&] { self->OnReceived(error, bytes); });
  });
}

void RealStream::OnReceived(const ErrorCode& error, size_t bytes) {
  receiving_ = false;
  (session_ == nullptr ? buffer_ : cipher_).Received(bytes);
  received_ += bytes;
  if (session_ == nullptr) socket_in_ += bytes;
  if (!settled_ && !error) {
    // Also while it closes: only then can the peer be told why.
    Meet();
  } else if (closing_) {
    if (error) {
      linger_.cancel();
    } else {
      Drain();
    }
  } else if (error) {
    Fail(SocketError(error, remote_));
  } else {
    TellReader();
  }
}

void RealStream::TellReader() {
  if (!awaited_read_) return;
  std::optional<StatusOr<Bytes>> result = TryRead(wanted_);
  if (!result.has_value()) {
    if (!receiving_ && settled_) Receive();
    return;
  }
  awaited_read_ = false;
  ReadDone reader = std::move(reader_);
  reader(*std::move(result));
}

// All that has arrived, as far as there is room for it.
void RealStream::Decrypt(size_t wanted) {
  buffer_.MakeRoom(wanted);
  for (;;) {
    if (buffer_.room_size() == 0) {
      if (buffer_.available() >= wanted) return;
      buffer_.MakeRoom(wanted);
    }
    size_t there = cipher_.available();
    std::string_view left(cipher_.begin(), there);
    StatusOr<size_t> opened = session_->Open(&left, buffer_.room(), buffer_.room_size());
    cipher_.Consume(there - left.size());
    if (!opened.ok()) {
      bool ended = absl::IsCancelled(opened.status());
      Fail(DisconnectError(ended ? Disconnect::kClosed : Disconnect::kReset,
                           remote_ + ": " + Message(opened.status())));
      return;
    }
    if (*opened == 0) return;
    buffer_.Received(*opened);
    socket_in_ += *opened;
  }
}

// ---- sending ----

void RealStream::Write(BytesList pieces) {
  if (!error_.ok() || closing_) return;
  for (Bytes& piece : pieces) {
    if (piece.empty()) continue;
    unsent_ += piece.size();
    queue_.push_back(std::move(piece));
  }
  if (flush_pending_ || queue_.empty()) return;
  flush_pending_ = true;
  work_->Post([self = shared_from_this()] { self->Flush(); });
}

void RealStream::Flush() {
  flush_pending_ = false;
  while (error_.ok() && HasToSend()) {
    // The first bytes take the socket, because they tell a server whether TLS is spoken.
    if (pipe_ && pipe_->joined() && socket_out_ > 0 && sealed_.empty()) {
      unsent_ -= pipe_->Write(&queue_, socket_out_, closing_);
      break;
    }
    if (SendSome()) continue;
    if (!error_.ok()) break;
    flush_pending_ = true;
    socket_.async_wait(Socket::wait_write, [self = shared_from_this()](const ErrorCode& error) {
      self->OnWritable(error);
    });
    break;
  }
  TellSender();
  if (closing_ && queue_.empty() && sealed_.empty() && error_.ok()) BeginLinger();
}

void RealStream::OnWritable(const ErrorCode& error) {
  if (error) {
    flush_pending_ = false;
    Fail(SocketError(error, remote_));
    return;
  }
  Flush();
}

bool RealStream::SendSome() {
  if (session_ != nullptr) return SendSealed();
  std::array<iovec, kMaxPieces> vectors;
  size_t count = std::min(queue_.size(), kMaxPieces);
  for (size_t i = 0; i < count; ++i) {
    vectors[i] = {const_cast<char*>(queue_[i].data()), queue_[i].size()};
  }
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = count;
  ssize_t sent = ::sendmsg(socket_.native_handle(), &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent < 0) return TakesMore(errno);
  unsent_ -= static_cast<size_t>(sent);
  Unqueue(static_cast<size_t>(sent));
  return true;
}

// After a call that has sent nothing.
bool RealStream::TakesMore(int error) {
  if (error == EINTR) return true;
  if (error != EAGAIN && error != EWOULDBLOCK && error != ENOBUFS) {
    Fail(SocketError(ErrorCode(error, boost::system::system_category()), remote_));
  }
  return false;
}

bool RealStream::SendSealed() {
  bool kept = !sealed_.empty();
  if (!kept) {
    Status done = SealQueue(&protection_->sealed);
    if (!done.ok()) {
      Fail(DisconnectError(Disconnect::kReset, remote_ + ": " + Message(done)));
      return false;
    }
  }
  std::string_view data = kept ? sealed_.view() : protection_->sealed.view();
  ssize_t sent =
      ::send(socket_.native_handle(), data.data(), data.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  int error = errno;
  size_t taken = sent < 0 ? 0 : static_cast<size_t>(sent);
  size_t left = data.size() - taken;
  size_t plain_left = (sealed_plain_ * left + data.size() - 1) / data.size();
  unsent_ -= sealed_plain_ - plain_left;
  sealed_plain_ = plain_left;
  if (left == 0) {
    sealed_ = Bytes();
  } else {
    sealed_ = kept ? sealed_.Slice(taken, left) : Bytes::CopyOf(data.substr(taken));
  }
  return sent >= 0 || TakesMore(error);
}

// Encrypts from the front of the queue what one call takes: small pieces together, large ones from
// where they lie.
Status RealStream::SealQueue(SealedBytes* out) {
  out->Clear();
  std::string& gathered = protection_->gathered;
  size_t room = SealedBytes::kMostPlain;
  sealed_plain_ = 0;
  while (!queue_.empty() && room > 0) {
    gathered.clear();
    size_t record = std::min(room, kRecordBytes);
    for (const Bytes& piece : queue_) {
      if (piece.size() >= kRecordBytes || gathered.size() == record) break;
      gathered.append(piece.view().substr(0, record - gathered.size()));
    }
    std::string_view plain = gathered;
    if (gathered.empty()) plain = queue_.front().view().substr(0, room);
    Status done = session_->Seal(plain, out);
    VLOG_RETURN_IF_ERROR(done);
    room -= plain.size();
    sealed_plain_ += plain.size();
    Unqueue(plain.size());
  }
  return absl::OkStatus();
}

void RealStream::Unqueue(size_t bytes) {
  socket_out_ += bytes;
  while (bytes > 0) {
    Bytes& front = queue_.front();
    if (bytes < front.size()) {
      front = front.Slice(bytes, front.size() - bytes);
      return;
    }
    bytes -= front.size();
    queue_.pop_front();
  }
}

std::optional<Status> RealStream::TryAwaitUnsent(size_t at_most) const {
  if (!error_.ok()) return error_;
  if (unsent_ <= at_most) return absl::OkStatus();
  return std::nullopt;
}

void RealStream::StartAwaitUnsent(size_t at_most, SentDone done) {
  awaited_ = at_most;
  sender_ = std::move(done);
}

void RealStream::TellSender() {
  std::optional<Status> result = TryAwaitUnsent(awaited_);
  if (!result.has_value()) return;
  SentDone sender = std::move(sender_);
  sender(*std::move(result));
}

// ---- the end ----

void RealStream::Fail(Status why) {
  if (!error_.ok()) return;
  error_ = std::move(why);
  given_up_ = true;
  queue_.clear();
  sealed_ = Bytes();
  unsent_ = sealed_plain_ = 0;
  linger_.cancel();
  CloseSocket();
  // From the executor: this may run inside the caller's Write().
  work_->Post([self = shared_from_this()] {
    self->TellShaker();
    self->TellReader();
    self->TellSender();
  });
}

void RealStream::Close() {
  if (closing_) return;
  closing_ = true;
  given_up_ = true;
  if (pipe_) pipe_->Detach();
  if (!error_.ok()) return;
  linger_.expires_after(kCloseLinger);
  linger_.async_wait([self = shared_from_this()](const ErrorCode&) { self->CloseSocket(); });
  work_->Post([self = shared_from_this()] {
    self->TellReader();
    if (!self->flush_pending_) self->Flush();
  });
}

void RealStream::BeginLinger() {
  if (std::exchange(lingering_, true)) return;
  if (session_ != nullptr && settled_) SendIfRoom(socket_.native_handle(), session_->Farewell());
  ErrorCode ignored;
  socket_.shutdown(Socket::shutdown_send, ignored);
  // A socket that is closed with unread bytes resets the stream, and the peer would lose what was
  // sent last. So they are read and dropped until the peer's end comes.
  if (!receiving_) Drain();
}

void RealStream::Drain() {
  auto scratch = std::make_shared<std::array<char, 4096>>();
  auto room = boost::asio::buffer(*scratch);
  socket_.async_read_some(room,
                          [self = shared_from_this(), scratch](const ErrorCode& error, size_t) {
                            if (error) {
                              self->linger_.cancel();
                            } else {
                              self->Drain();
                            }
                          });
}

void RealStream::CloseSocket() {
  if (pipe_) pipe_->Detach();
  ErrorCode ignored;
  socket_.close(ignored);
}

void RealStream::Abandon() {
  if (closing_ && error_.ok()) return;  // lingers by itself
  Fail(DisconnectError(Disconnect::kClosedHere, "the connection was dropped"));
}

}  // namespace vlog::env
