#include "env/real/http/http_server.h"

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <map>
#include <set>

#include "base/check.h"
#include "env/network.h"
#include "env/real/http/http_session.h"
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

using Executor = boost::asio::any_io_executor;
using Acceptor = boost::asio::basic_socket_acceptor<tcp, Executor>;
using Timer = boost::asio::basic_waitable_timer<
    std::chrono::steady_clock, boost::asio::wait_traits<std::chrono::steady_clock>, Executor>;

HttpResponse Refusal(int status, const std::string& why) {
  HttpResponse response;
  response.status = status;
  response.body = why + "\n";
  if (status == 405) response.headers.emplace_back("Allow", "GET, HEAD");
  return response;
}

}  // namespace

class HttpServer::Impl final : public HttpHost, public std::enable_shared_from_this<Impl> {
 public:
  Impl(Executor executor, HttpServerOptions given) : acceptor_(executor), retry_(executor) {
    options = std::move(given);
    service = {
        [this](const auto& exchange) { Dispatch(std::static_pointer_cast<HttpSession>(exchange)); },
        Refusal};
  }

  Status Open(const std::string& address);
  void Start() { Accept(); }
  void Drain();
  void Stop();
  std::string address() const;
  using Handlers = std::map<std::string, HttpHandler>;
  static void Route(std::string path, HttpHandler handler, Handlers* handlers) {
    VLOG_CHECK(!path.empty() && path[0] == '/', "a route is a path");
    bool added = handlers->emplace(std::move(path), std::move(handler)).second;
    VLOG_CHECK(added, "a path has one handler");
  }
  Handlers& gets() { return gets_; }
  Handlers& posts() { return posts_; }

  void Leave(HttpSession* session) override {
    sessions_.erase(session);
    --stats.connections;
    if (!draining && !accepting_) Accept();
  }

 private:
  void Accept();
  void Accepted(const ErrorCode& error, tcp::socket socket);
  // The service of the routes.
  void Dispatch(const std::shared_ptr<HttpSession>& session);
  void Answer(HttpSession& session, Handlers& handlers);

  Acceptor acceptor_;
  Timer retry_;
  Handlers gets_;
  Handlers posts_;
  std::set<HttpSession*> sessions_;
  bool accepting_ = false;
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

void HttpServer::Impl::Drain() {
  draining = true;
  ErrorCode ignored;
  acceptor_.close(ignored);
  retry_.cancel();
}

void HttpServer::Impl::Stop() {
  stopped = true;
  Drain();
  for (HttpSession* session : std::set(sessions_)) session->Abort();
}

void HttpServer::Impl::Accept() {
  if (sessions_.size() >= options.max_connections) return;  // Leave() goes on
  accepting_ = true;
  AcceptSocket(acceptor_, [self = shared_from_this()](const ErrorCode& error, tcp::socket socket) {
    self->accepting_ = false;
    self->Accepted(error, std::move(socket));
  });
}

void HttpServer::Impl::Accepted(const ErrorCode& error, tcp::socket socket) {
  if (draining) return;
  if (!error) {
    auto session = std::make_shared<HttpSession>(shared_from_this(), std::move(socket));
    sessions_.insert(session.get());
    ++stats.connections;
    session->Start();
    Accept();
    return;
  }
  ++stats.accept_errors;
  accepting_ = true;
  retry_.expires_after(options.accept_retry);
  retry_.async_wait([self = shared_from_this()](const ErrorCode&) {
    self->accepting_ = false;
    if (!self->draining) self->Accept();
  });
}

void HttpServer::Impl::Dispatch(const std::shared_ptr<HttpSession>& session) {
  const HttpRequest& request = session->request();
  if (request.method == "GET" || request.method == "HEAD") return Answer(*session, gets_);
  if (request.method != "POST" || !posts_.contains(request.path))
    return session->Refuse(405, "only GET and HEAD are served here");
  session->ReadBody(options.max_body_bytes, [this, session](const Status& read) {
    if (stopped || absl::IsDeadlineExceeded(read)) return;
    if (!read.ok()) return session->Refuse(absl::IsOutOfRange(read) ? 413 : 400, Message(read));
    Answer(*session, posts_);
  });
}

void HttpServer::Impl::Answer(HttpSession& session, Handlers& handlers) {
  auto handler = handlers.find(session.request().path);
  bool found = handler != handlers.end();
  ++stats.requests;
  stats.rejected += !found;
  session.Respond(
      found ? handler->second(session.request()) : Refusal(404, "there is no such HTTP endpoint"),
      [](const Status&) {});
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

void HttpServer::Serve(HttpService service) {
  impl_->service = std::move(service);
  impl_->explains_timeouts = true;
}

void HttpServer::Drain() { impl_->Drain(); }

std::string HttpServer::address() const { return impl_->address(); }

HttpServerStats HttpServer::stats() const { return impl_->stats; }

}  // namespace vlog::env
