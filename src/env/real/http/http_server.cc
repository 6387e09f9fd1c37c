#include "env/real/http/http_server.h"

#include <algorithm>
#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <map>
#include <optional>
#include <set>

#include "base/check.h"
#include "env/network.h"
#include "env/real/http/http_request.h"
#include "env/real/http/http_stream.h"
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

namespace beast = boost::beast;
namespace http = boost::beast::http;
using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

using Executor = boost::asio::any_io_executor;
using Acceptor = boost::asio::basic_socket_acceptor<tcp, Executor>;
using Timer = boost::asio::basic_waitable_timer<
    std::chrono::steady_clock, boost::asio::wait_traits<std::chrono::steady_clock>, Executor>;

// What is read and thrown away after a refusal, so that the client gets to see the answer: closing
// with unread bytes would reset the connection under it.
constexpr size_t kMaxDrainBytes = 1 << 20;
constexpr std::chrono::seconds kDrainTime(2);

HttpResponse Refusal(int status, std::string why) {
  HttpResponse response;
  response.status = status;
  response.body = std::move(why) + "\n";
  return response;
}

}  // namespace

class HttpServer::Impl : public std::enable_shared_from_this<Impl> {
 public:
  class Session;

  Impl(Executor executor, HttpServerOptions options)
      : executor_(executor), options_(options), acceptor_(executor), retry_(executor) {}

  Status Open(const std::string& address);
  void Start() { Accept(); }
  void Stop();
  std::string address() const;
  HttpServerStats stats() const {
    HttpServerStats stats = stats_;
    stats.connections = sessions_.size();
    return stats;
  }
  using Handlers = std::map<std::string, HttpHandler>;
  static void Route(std::string path, HttpHandler handler, Handlers* handlers) {
    VLOG_CHECK(!path.empty() && path[0] == '/', "a route is a path");
    bool added = handlers->emplace(std::move(path), std::move(handler)).second;
    VLOG_CHECK(added, "a path has one handler");
  }
  Handlers& gets() { return gets_; }
  Handlers& posts() { return posts_; }

  // The answer to a request that is well formed.
  HttpResponse Answer(const HttpRequest& request, Handlers& handlers);
  void CountRequest(bool refused) {
    ++stats_.requests;
    stats_.rejected += refused;
  }
  void Leave(Session* session) {
    sessions_.erase(session);
    if (!stopped_ && !accepting_) Accept();
  }
  const HttpServerOptions& options() const { return options_; }
  bool needs_tls() const {
    return options_.security != nullptr && options_.security->mode() == Security::Mode::kRequired;
  }
  bool stopped() const { return stopped_; }

 private:
  void Accept();
  void Accepted(const ErrorCode& error, tcp::socket socket);

  Executor executor_;
  HttpServerOptions options_;
  Acceptor acceptor_;
  Timer retry_;
  Handlers gets_;
  Handlers posts_;
  std::set<Session*> sessions_;  // each lives as long as it has an operation under way
  HttpServerStats stats_;
  bool accepting_ = false;
  bool stopped_ = false;
};

// One connection: read a header, answer, again.
class HttpServer::Impl::Session : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<Impl> server, tcp::socket socket)
      : server_(std::move(server)), stream_(std::move(socket), server_->options().security) {}
  ~Session() { server_->Leave(this); }

  void Start() {
    stream_.tcp().expires_after(server_->options().idle_timeout);
    stream_.Begin([self = shared_from_this()](const ErrorCode& error, size_t) {
      if (!error && !self->server_->stopped()) self->Read();
    });
  }
  void Read() {
    parser_.emplace();
    parser_->header_limit(static_cast<uint32_t>(server_->options().max_header_bytes));
    stream_.tcp().expires_after(server_->options().idle_timeout);
    http::async_read_header(
        stream_, buffer_, *parser_,
        [self = shared_from_this()](const ErrorCode& error, size_t) { self->HaveHeader(error); });
  }
  void Abort() {
    stream_.tcp().cancel();
    stream_.tcp().close();
  }

 private:
  void HaveHeader(const ErrorCode& error) {
    if (server_->stopped()) return;
    if (error == http::error::header_limit) {
      Refuse(431, "the header is too long");
    } else if (error == http::error::bad_version) {
      Refuse(505, "only HTTP/1.0 and HTTP/1.1 are supported");
    } else if (error == http::error::end_of_stream || error == beast::error::timeout) {
      Close();
    } else if (error.category() == http::make_error_code(http::error::bad_method).category()) {
      Refuse(400, "malformed request");
    } else if (!error) {
      Judge();
    }
    // Else the connection broke, and goes with this.
  }

  void Judge() {
    const auto& header = parser_->get();
    version_ = header.version();
    beast::string_view target = header.target();
    request_ = SplitTarget(std::string_view(target.data(), target.size()));
    request_.host = std::string(header[http::field::host]);
    request_.secure = stream_.secure();
    request_.who = stream_.peer();
    ErrorCode gone;
    request_.remote = stream_.tcp().socket().remote_endpoint(gone).address().to_string();
    bool readable = header.method() == http::verb::get || header.method() == http::verb::head;
    bool post = header.method() == http::verb::post && server_->posts().count(request_.path) > 0;
    if (!readable && !post) {
      Refuse(405, "only GET and HEAD are served here");
    } else if (readable && (!parser_->is_done() || parser_->chunked())) {
      Refuse(400, "a GET or HEAD request must not have a body");
    } else if (header.version() == 11 && header.count(http::field::host) != 1) {
      Refuse(400, "the request must have exactly one Host header");
    } else if (!IsKnownHost(request_.host, server_->options().hosts)) {
      Refuse(421, "the Host header does not match this server");
    } else if (!stream_.secure() && server_->needs_tls()) {
      Refuse(400, "this endpoint requires HTTPS");
    } else if (post) {
      ReadBody();
    } else {
      HttpResponse response = server_->Answer(request_, server_->gets());
      Write(response, header.method() == http::verb::head, header.keep_alive());
    }
  }

  void ReadBody() {
    size_t most = server_->options().max_body_bytes;
    // A limit that comes after the header holds only for what comes in pieces.
    auto length = parser_->content_length();
    if (length && *length > most) return Refuse(413, "the body is too long");
    body_parser_.emplace(std::move(*parser_));
    body_parser_->body_limit(most);
    stream_.tcp().expires_after(server_->options().idle_timeout);
    http::async_read(
        stream_, buffer_, *body_parser_,
        [self = shared_from_this()](const ErrorCode& error, size_t) { self->HaveBody(error); });
  }

  void HaveBody(const ErrorCode& error) {
    if (server_->stopped()) return;
    if (error == http::error::body_limit) return Refuse(413, "the body is too long");
    if (error == beast::error::timeout) return Close();
    if (error) return Refuse(400, "malformed request");
    auto& message = body_parser_->get();
    request_.content_type = std::string(message[http::field::content_type]);
    request_.body = std::move(message.body());
    HttpResponse response = server_->Answer(request_, server_->posts());
    Write(response, false, message.keep_alive());
  }

  void Refuse(int status, std::string why) {
    server_->CountRequest(true);
    refused_ = true;
    Write(Refusal(status, std::move(why)), false, false);
  }

  void Write(const HttpResponse& response, bool head, bool keep_alive) {
    response_ = {};
    response_.version(version_);
    response_.result(static_cast<unsigned>(response.status));
    response_.set(http::field::content_type, response.content_type);
    response_.set(http::field::cache_control, "no-store");
    response_.set("X-Content-Type-Options", "nosniff");
    if (response.status == 405) response_.set(http::field::allow, "GET, HEAD");
    response_.content_length(response.body.size());
    response_.keep_alive(keep_alive);
    if (!head) response_.body() = response.body;
    serializer_.emplace(response_);
    WriteMore(keep_alive);
  }

  // In pieces, each with the whole patience: a client that is slow is not idle.
  void WriteMore(bool keep_alive) {
    stream_.tcp().expires_after(server_->options().idle_timeout);
    http::async_write_some(stream_, *serializer_,
                           [self = shared_from_this(), keep_alive](const ErrorCode& error, size_t) {
                             bool more = !error && !self->serializer_->is_done() &&
                                         !self->server_->stopped();
                             if (more) return self->WriteMore(keep_alive);
                             self->Written(error, keep_alive);
                           });
  }

  void Written(const ErrorCode& error, bool keep_alive) {
    if (error || server_->stopped()) return;
    if (keep_alive) {
      Read();
    } else {
      Close();
    }
  }

  void Close() {
    ErrorCode failed = stream_.Shutdown();
    if (!refused_ || failed) return;
    stream_.tcp().expires_after(kDrainTime);
    Drain();
  }

  void Drain() {
    auto dropped = [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
      self->drained_ += bytes;
      bool enough = self->drained_ > kMaxDrainBytes;
      if (error || enough || self->server_->stopped()) return;
      self->Drain();
    };
    stream_.tcp().async_read_some(boost::asio::buffer(scratch_), std::move(dropped));
  }

  std::shared_ptr<Impl> server_;
  HttpStream stream_;
  beast::flat_buffer buffer_;
  std::optional<http::request_parser<http::empty_body>> parser_;
  std::optional<http::request_parser<http::string_body>> body_parser_;
  HttpRequest request_;
  http::response<http::string_body> response_;
  std::optional<http::response_serializer<http::string_body>> serializer_;
  unsigned version_ = 11;
  bool refused_ = false;
  size_t drained_ = 0;
  std::array<char, 4096> scratch_;
};

StatusOr<tcp::endpoint> LookUpEndpoint(const std::string& address) {
  StatusOr<Address> parsed = Address::Parse(address);
  VLOG_RETURN_IF_ERROR(parsed);
  ErrorCode error;
  boost::asio::io_context unused;
  tcp::resolver resolver(unused);
  auto found =
      resolver.resolve(parsed->host, std::to_string(parsed->port), tcp::resolver::passive, error);
  if (error || found.empty()) {
    return absl::UnavailableError("cannot resolve " + parsed->host + ": " + error.message());
  }
  return found.begin()->endpoint();
}

std::string NumericText(const tcp::endpoint& endpoint) {
  return Address{endpoint.address().to_string(), endpoint.port()}.ToString();
}

Status HttpServer::Impl::Open(const std::string& address) {
  StatusOr<tcp::endpoint> found = LookUpEndpoint(address);
  VLOG_RETURN_IF_ERROR(found);
  const tcp::endpoint& endpoint = *found;
  ErrorCode error;
  auto failed = [&](const char* step) {
    std::string message = std::string(step) + " " + address + ": " + error.message();
    return error == boost::asio::error::address_in_use
               ? absl::AlreadyExistsError(message + "; another process listens there")
               : absl::UnavailableError(message);
  };
  OpenSocket(acceptor_, endpoint.protocol(), error);
  if (!error) acceptor_.non_blocking(true, error);
  if (error) return failed("open a socket for");
  // A node that restarts takes its port back at once.
  acceptor_.set_option(Acceptor::reuse_address(true), error);
  if (error) return failed("set up");
  acceptor_.bind(endpoint, error);
  if (error) return failed("bind");
  acceptor_.listen(boost::asio::socket_base::max_listen_connections, error);
  if (error) return failed("listen on");
  return absl::OkStatus();
}

std::string HttpServer::Impl::address() const {
  ErrorCode error;
  tcp::endpoint endpoint = acceptor_.local_endpoint(error);
  if (error) return "";
  return NumericText(endpoint);
}

void HttpServer::Impl::Stop() {
  stopped_ = true;
  ErrorCode ignored;
  acceptor_.close(ignored);
  retry_.cancel();
  for (Session* session : std::set<Session*>(sessions_)) session->Abort();
}

void HttpServer::Impl::Accept() {
  if (sessions_.size() >= options_.max_connections) return;  // Leave() goes on
  accepting_ = true;
  AcceptSocket(acceptor_, [self = shared_from_this()](const ErrorCode& error, tcp::socket socket) {
    self->accepting_ = false;
    self->Accepted(error, std::move(socket));
  });
}

void HttpServer::Impl::Accepted(const ErrorCode& error, tcp::socket socket) {
  if (stopped_) return;
  if (!error) {
    auto session = std::make_shared<Session>(shared_from_this(), std::move(socket));
    sessions_.insert(session.get());
    session->Start();
    Accept();
    return;
  }
  ++stats_.accept_errors;
  accepting_ = true;
  retry_.expires_after(options_.accept_retry);
  retry_.async_wait([self = shared_from_this()](const ErrorCode&) {
    self->accepting_ = false;
    if (!self->stopped_) self->Accept();
  });
}

HttpResponse HttpServer::Impl::Answer(const HttpRequest& request, Handlers& handlers) {
  auto handler = handlers.find(request.path);
  bool found = handler != handlers.end();
  CountRequest(!found);
  return found ? handler->second(request) : Refusal(404, "there is no such HTTP endpoint");
}

HttpServer::HttpServer(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

HttpServer::~HttpServer() { impl_->Stop(); }

StatusOr<std::string> HttpServer::LookUp(const std::string& address) {
  StatusOr<tcp::endpoint> found = LookUpEndpoint(address);
  VLOG_RETURN_IF_ERROR(found);
  return NumericText(*found);
}

StatusOr<std::unique_ptr<HttpServer>> HttpServer::Listen(boost::asio::any_io_executor executor,
                                                         const std::string& address,
                                                         HttpServerOptions options) {
  auto impl = std::make_shared<Impl>(std::move(executor), options);
  Status opened = impl->Open(address);
  VLOG_RETURN_IF_ERROR(opened);
  impl->Start();
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

void HttpServer::Route(std::string path, HttpHandler handler) {
  Impl::Route(std::move(path), std::move(handler), &impl_->gets());
}

void HttpServer::RoutePost(std::string path, HttpHandler handler) {
  Impl::Route(std::move(path), std::move(handler), &impl_->posts());
}

std::string HttpServer::address() const { return impl_->address(); }

HttpServerStats HttpServer::stats() const { return impl_->stats(); }

}  // namespace vlog::env
