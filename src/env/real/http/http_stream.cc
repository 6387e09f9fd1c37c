#include "env/real/http/http_stream.h"

#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <utility>
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

constexpr char kTlsByte = 0x16;
constexpr size_t kMostShaking = 64 * 1024;

boost::system::error_code Broken() { return boost::asio::error::connection_aborted; }

}  // namespace

void HttpStream::Receive(void (HttpStream::*next)(Done), Done done) {
  tcp_.async_read_some(
      boost::asio::buffer(room_),
      [this, next, done = std::move(done)](const ErrorCode& error, size_t bytes) mutable {
        if (error) return done(error, 0);
        arrived_.append(room_.data(), bytes);
        (this->*next)(std::move(done));
      });
}

void HttpStream::Begin(Done done) {
  bool protects = security_ != nullptr && security_->mode() != Security::Mode::kOff;
  if (!protects) return done(ErrorCode(), 0);
  Receive(&HttpStream::Meet, std::move(done));
}

std::shared_ptr<const Certificate> HttpStream::peer() const {
  std::shared_ptr<const Certificate> proven = secure() ? session_->peer() : nullptr;
  return proven != nullptr && security_->Admits(*proven).ok() ? proven : nullptr;
}

HttpStream::ErrorCode HttpStream::Shutdown() {
  if (secure()) SendIfRoom(tcp_.socket().native_handle(), session_->Farewell());
  ErrorCode error;
  tcp_.socket().shutdown(boost::asio::ip::tcp::socket::shutdown_send, error);
  return error;
}

void HttpStream::Meet(Done done) {
  if (arrived_.front() != kTlsByte) return done(ErrorCode(), 0);
  session_ = security_->NewPageSession();
  Shake(std::move(done));
}

void HttpStream::Shake(Done done) {
  std::string_view left = arrived_;
  out_.clear();
  StatusOr<bool> over = session_->Shake(&left, &out_);
  arrived_.erase(0, arrived_.size() - left.size());
  if (over.ok() && !*over && arrived_.size() > kMostShaking) return done(Broken(), 0);
  auto sent = [this, over, done = std::move(done)](const ErrorCode& error, size_t) mutable {
    if (error || !over.ok()) return done(error ? error : Broken(), 0);
    if (*over) return done(ErrorCode(), 0);
    Receive(&HttpStream::Shake, std::move(done));
  };
  boost::asio::async_write(tcp_, boost::asio::buffer(out_), std::move(sent));
}

// Never from within the call that started it.
void HttpStream::Finish(Done done, const ErrorCode& error, size_t bytes) {
  boost::asio::post(get_executor(),
                    [done = std::move(done), error, bytes]() mutable { done(error, bytes); });
}

void HttpStream::Read(boost::asio::mutable_buffer room, Done done) {
  auto* into = static_cast<char*>(room.data());
  if (!secure()) {  // what told how the client speaks
    size_t bytes = arrived_.copy(into, room.size());
    arrived_.erase(0, bytes);
    return Finish(std::move(done), ErrorCode(), bytes);
  }
  std::string_view left = arrived_;
  StatusOr<size_t> opened = session_->Open(&left, into, room.size());
  arrived_.erase(0, arrived_.size() - left.size());
  if (!opened.ok()) {
    bool ended = absl::IsCancelled(opened.status());
    return Finish(std::move(done), ended ? ErrorCode(boost::asio::error::eof) : Broken(), 0);
  }
  if (*opened > 0) return Finish(std::move(done), ErrorCode(), *opened);
  tcp_.async_read_some(
      boost::asio::buffer(room_),
      [this, room, done = std::move(done)](const ErrorCode& error, size_t bytes) mutable {
        if (error) return done(error, 0);
        arrived_.append(room_.data(), bytes);
        Read(room, std::move(done));
      });
}

void HttpStream::Write(std::string_view plain, Done done) {
  if (sealed_ == nullptr) sealed_ = std::make_unique<SealedBytes>();
  sealed_->Clear();
  if (!session_->Seal(plain, sealed_.get()).ok()) return Finish(std::move(done), Broken(), 0);
  std::string_view data = sealed_->view();
  boost::asio::async_write(
      tcp_, boost::asio::buffer(data.data(), data.size()),
      [bytes = plain.size(), done = std::move(done)](const ErrorCode& error, size_t) mutable {
        done(error, error ? 0 : bytes);
      });
}

}  // namespace vlog::env
