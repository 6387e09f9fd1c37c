#include "env/real/http/http_session.h"
#include <netinet/tcp.h>
#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/beast/http/read.hpp>
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "env/real/http/http_request.h"

namespace vlog::env {
namespace {

namespace http = boost::beast::http;
using SteadyClock = std::chrono::steady_clock;

// Closing with unread bytes would reset the connection before the client has seen its refusal.
constexpr size_t kMostDroppedBytes = size_t{64} << 20;
constexpr std::chrono::seconds kDropTime(2);
// A parsed field takes far more memory than its text.
constexpr std::ptrdiff_t kMostFields = 100;
// The kernel would queue megabytes for each slow client, and hide its progress from the timeout.
constexpr int kMostUnsentBytes = 64 << 10;
constexpr size_t kReadBytes = 16 << 10;
// Beside the usual timeout, a body gets this long for each byte: it needs about 16 KiB a second.
constexpr std::chrono::microseconds kTimePerByte(60);
// The shortest chunked body. The parser of Boost 1.81 fails an assertion on a part of it.
constexpr size_t kLeastChunkedBytes = sizeof "0\r\n\r\n" - 1;

Status BodyError(bool late) {
  return late ? absl::DeadlineExceededError("the body arrived too slowly")
              : absl::InvalidArgumentError("the body is malformed or incomplete");
}

}  // namespace

HttpSession::HttpSession(std::shared_ptr<HttpHost> host, boost::asio::ip::tcp::socket socket)
    : host_(std::move(host)),
      stream_(std::move(socket), host_->options.security),
      timer_(stream_.get_executor()),
      buffer_(host_->options.max_header_bytes + kReadBytes) {}

void HttpSession::Start() {
  ErrorCode gone;
  remote_ = stream_.tcp().socket().remote_endpoint(gone).address().to_string();
  stream_.tcp().socket().set_option(boost::asio::ip::tcp::no_delay(true), gone);
  setsockopt(stream_.tcp().socket().native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT,
             &kMostUnsentBytes, sizeof kMostUnsentBytes);
  stream_.tcp().expires_after(host_->options.idle_timeout);
  stream_.Begin([self = shared_from_this()](const ErrorCode& error, size_t) {
    if (!error && !self->host_->stopped) self->Read();
  });
}

void HttpSession::LimitRead(SteadyClock::time_point deadline) {
  reading_ = true;
  stream_.tcp().expires_never();
  timer_.expires_at(deadline);
  timer_.async_wait([weak = weak_from_this(), deadline](const ErrorCode& error) {
    const std::shared_ptr<HttpSession> self = weak.lock();
    if (error || self == nullptr || !self->reading_ || self->timer_.expiry() != deadline) return;
    // A cancellation could fall between two reads, but this ends all of them.
    self->late_ = true;
    ErrorCode gone;
    self->stream_.tcp().socket().shutdown(boost::asio::ip::tcp::socket::shutdown_receive, gone);
  });
}

void HttpSession::Read() {
  std::exchange(request_, {});
  parser_.emplace();
  parser_->header_limit(static_cast<uint32_t>(host_->options.max_header_bytes));
  parser_->body_limit(UINT64_MAX);
  LimitRead(SteadyClock::now() + host_->options.idle_timeout);
  http::async_read_header(
      stream_, buffer_, *parser_,
      [self = shared_from_this()](const ErrorCode& error, size_t) { self->HaveHeader(error); });
}

void HttpSession::HaveHeader(const ErrorCode& error) {
  reading_ = false;
  if (host_->stopped) return;
  if (late_ && parser_->got_some() && host_->explains_timeouts) {
    Refuse(408, "the request's header arrived too slowly");
  } else if (late_ || error == http::error::end_of_stream) {
    Close();
  } else if (error == http::error::header_limit ||
             std::distance(parser_->get().begin(), parser_->get().end()) > kMostFields) {
    parser_->get().clear();
    Refuse(431, "the header is too long");
  } else if (error == http::error::bad_version) {
    Refuse(505, "only HTTP/1.0 and HTTP/1.1 are supported");
  } else if (error.category() == http::make_error_code(http::error::bad_method).category()) {
    Refuse(400, "malformed request");
  } else if (!error) {
    Judge();
  }
}

void HttpSession::Judge() {
  const auto& header = parser_->get();
  version_ = header.version();
  keep_alive_ = header.keep_alive();
  request_ = SplitTarget(std::string_view(header.target().data(), header.target().size()));
  request_.method = std::string(header.method_string());
  for (const auto& field : header) {
    const auto [at, added] =
        request_.headers.try_emplace(absl::AsciiStrToLower(std::string(field.name_string())));
    at->second.append(added ? "" : ", ").append(field.value().data(), field.value().size());
  }
  request_.host = request_.Header("host");
  request_.content_type = request_.Header("content-type");
  request_.secure = stream_.secure();
  request_.who = stream_.peer();
  request_.remote = remote_;
  request_.takes_chunks = version_ == 11;
  const Security* security = host_->options.security.get();
  const std::string coding = request_.Header("transfer-encoding");
  if ((request_.method == "GET" || request_.method == "HEAD") && has_body()) {
    Refuse(400, "a GET or HEAD request must not have a body");
  } else if (!coding.empty() && !absl::EqualsIgnoreCase(coding, "chunked")) {
    Refuse(400, "the only supported Transfer-Encoding is chunked");
  } else if (version_ == 11 && header.count(http::field::host) != 1) {
    Refuse(400, "the request must have exactly one Host header");
  } else if (!IsKnownHost(request_.host, host_->options.hosts)) {
    Refuse(421, "the Host header does not match this server");
  } else if (!stream_.secure() && security != nullptr &&
             security->mode() == Security::Mode::kRequired) {
    Refuse(400, "this endpoint requires HTTPS");
  } else {
    host_->service.serve(shared_from_this());
  }
}

void HttpSession::ReadBody(size_t most, Done done) {
  const bool fits = parser_->content_length().value_or(0) <= most;
  if (!fits || !has_body()) {
    return boost::asio::post(stream_.get_executor(), [fits, done = std::move(done)]() mutable {
      done(fits ? absl::OkStatus() : absl::OutOfRangeError("the body is too long"));
    });
  }
  parser_->body_limit(most);
  parser_->eager(true);
  if (parser_->content_length().value_or(most) > buffer_.capacity()) buffer_.reserve(kReadBytes);
  auto begin = [self = shared_from_this(), done = std::move(done)](const Status& sent) mutable {
    if (!sent.ok()) return done(sent);
    self->LimitRead(SteadyClock::now() + self->host_->options.idle_timeout);
    self->ReadFirst(std::move(done));
  };
  if (version_ < 11 || !absl::EqualsIgnoreCase(request_.Header("expect"), "100-continue"))
    return begin(absl::OkStatus());
  out_ = "HTTP/1.1 100 Continue\r\n\r\n";
  Send(0, /*last=*/false, std::move(begin));
}

void HttpSession::ReadFirst(Done done) {
  if (!parser_->chunked() || buffer_.size() >= kLeastChunkedBytes) return ReadMore(std::move(done));
  auto read = [self = shared_from_this(), done = std::move(done)](const ErrorCode& error,
                                                                  size_t bytes) mutable {
    self->buffer_.commit(bytes);
    if (!error && !self->late_) return self->ReadMore(std::move(done));
    self->reading_ = false;
    done(BodyError(self->late_));
  };
  boost::asio::async_read(stream_, buffer_.prepare(kLeastChunkedBytes - buffer_.size()),
                          std::move(read));
}

void HttpSession::ReadMore(Done done) {
  auto read = [self = shared_from_this(), had = parser_->get().body().size(),
               done = std::move(done)](const ErrorCode& error, size_t) mutable {
    self->reading_ = false;
    std::string& body = self->parser_->get().body();
    if (self->late_) return done(BodyError(/*late=*/true));
    if (error == http::error::body_limit)
      return done(absl::OutOfRangeError("the body is too long"));
    if (error) return done(BodyError(/*late=*/false));
    if (!self->has_body()) {
      self->request_.body = std::move(body);
      return done(absl::OkStatus());
    }
    self->LimitRead(
        std::min(self->timer_.expiry() + static_cast<int64_t>(body.size() - had) * kTimePerByte,
                 SteadyClock::now() + self->host_->options.idle_timeout));
    self->ReadMore(std::move(done));
  };
  http::async_read_some(stream_, buffer_, *parser_, std::move(read));
}

void HttpSession::Refuse(int status, const std::string& why) {
  ++host_->stats.requests;
  ++host_->stats.rejected;
  unread_ = true;
  Respond(host_->service.refuse(status, why), [](const Status&) {});
}

void HttpSession::PutHead(const HttpResponse& response, bool whole) {
  unread_ = unread_ || has_body();
  std::string().swap(parser_->get().body());
  keep_alive_ = keep_alive_ && !unread_ && !late_ && !host_->draining && (whole || version_ == 11);
  out_ =
      absl::StrCat("HTTP/1.", version_ % 10, " ", response.status, " ",
                   std::string(http::obsolete_reason(static_cast<http::status>(response.status))),
                   "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n");
  for (const auto& [name, value] : response.headers)
    absl::StrAppend(&out_, name, ": ", value, "\r\n");
  if (response.status != 204) {
    absl::StrAppend(&out_, "Content-Type: ", response.content_type, "\r\n");
    if (whole) absl::StrAppend(&out_, "Content-Length: ", response.body.size(), "\r\n");
  }
  if (!whole && version_ == 11) out_ += "Transfer-Encoding: chunked\r\n";
  if (keep_alive_ != (version_ == 11))
    out_ += keep_alive_ ? "Connection: keep-alive\r\n" : "Connection: close\r\n";
  out_ += "\r\n";
}

void HttpSession::Respond(const HttpResponse& response, Done done) {
  PutHead(response, /*whole=*/true);
  if (request_.method != "HEAD") out_ += response.body;
  Send(0, /*last=*/true, std::move(done));
}

// Asio's own option would be undone when the socket is destroyed.
void HttpSession::ResetOnClose(bool reset) {
  const linger option{reset ? 1 : 0, 0};
  setsockopt(stream_.tcp().socket().native_handle(), SOL_SOCKET, SO_LINGER, &option, sizeof option);
}

void HttpSession::Begin(const HttpResponse& response, Done done) {
  // An HTTP/1.0 body ends with its connection, so only a reset shows that it was cut. The kernel
  // also sends it if this process is killed.
  if (version_ < 11) ResetOnClose(true);
  PutHead(response, /*whole=*/false);
  Send(0, /*last=*/false, std::move(done));
}

void HttpSession::Write(std::string_view piece, Done done) {
  if (version_ == 11) out_ = absl::StrCat(absl::Hex(piece.size()), "\r\n");
  out_.reserve(out_.size() + piece.size() + 2);
  out_.append(piece).append(version_ == 11 ? "\r\n" : "");
  Send(0, /*last=*/piece.empty(), std::move(done));
}

// Each piece gets the whole timeout, because a slow client is not idle.
void HttpSession::Send(size_t from, bool last, Done done) {
  auto sent = [self = shared_from_this(), from, last, done = std::move(done)](
                  const ErrorCode& error, size_t bytes) mutable {
    if (error || self->host_->stopped) return done(absl::CancelledError("the client is gone"));
    if (from + bytes < self->out_.size()) return self->Send(from + bytes, last, std::move(done));
    std::string().swap(self->out_);
    done(absl::OkStatus());
    if (last) self->keep_alive_ ? self->Read() : self->Close();
  };
  stream_.tcp().expires_after(host_->options.idle_timeout);
  stream_.async_write_some(boost::asio::buffer(out_) + from, std::move(sent));
}

void HttpSession::Close() {
  if (version_ < 11) ResetOnClose(false);
  if (stream_.Shutdown() || !unread_) return;
  stream_.tcp().expires_after(kDropTime);
  out_.resize(kReadBytes);
  DropInput();
}

void HttpSession::DropInput() {
  stream_.tcp().async_read_some(
      boost::asio::buffer(out_), [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
        self->dropped_ += bytes;
        if (!error && self->dropped_ <= kMostDroppedBytes && !self->host_->stopped)
          self->DropInput();
      });
}

}  // namespace vlog::env
