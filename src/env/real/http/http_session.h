// One connection of the HTTP server: it reads a header, has it answered, and reads the next one.
#ifndef VLOG_ENV_REAL_HTTP_HTTP_SESSION_H_
#define VLOG_ENV_REAL_HTTP_HTTP_SESSION_H_

#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <memory>
#include <optional>
#include "env/real/http/http_server.h"
#include "env/real/http/http_stream.h"

namespace vlog::env {

class HttpSession;

// What the sessions of a server share.
struct HttpHost {
  virtual ~HttpHost() = default;
  virtual void Leave(HttpSession* session) = 0;

  HttpServerOptions options;
  HttpService service;
  HttpServerStats stats;
  bool explains_timeouts = false;  // with 408, instead of only closing
  bool draining = false;
  bool stopped = false;
};

// It lives as long as it has an operation in flight, or the service holds it.
class HttpSession final : public HttpExchange, public std::enable_shared_from_this<HttpSession> {
 public:
  HttpSession(std::shared_ptr<HttpHost> host, boost::asio::ip::tcp::socket socket);
  ~HttpSession() override { host_->Leave(this); }
  void Start();
  // Answers with the service's refusal, and closes.
  void Refuse(int status, const std::string& why);
  bool has_body() const { return !parser_->is_done(); }

  HttpRequest& request() override { return request_; }
  void ReadBody(size_t most, Done done) override;
  void Respond(const HttpResponse& response, Done done) override;
  void Begin(const HttpResponse& response, Done done) override;
  void Write(std::string_view piece, Done done) override;
  void Abort() override { stream_.tcp().close(); }

 private:
  using ErrorCode = boost::system::error_code;
  void Read();
  void HaveHeader(const ErrorCode& error);
  void Judge();
  void ReadFirst(Done done);
  void ReadMore(Done done);
  // Cancels the read at `deadline`. Unlike the stream's timeout, it leaves the socket open.
  void LimitRead(std::chrono::steady_clock::time_point deadline);
  void PutHead(const HttpResponse& response, bool whole);
  void Send(size_t from, bool last, Done done);
  void ResetOnClose(bool reset);
  void Close();
  void DropInput();

  std::shared_ptr<HttpHost> host_;
  HttpStream stream_;
  boost::asio::steady_timer timer_;
  std::string remote_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
  HttpRequest request_;
  std::string out_;
  unsigned version_ = 11;
  bool keep_alive_ = false;
  bool reading_ = false;
  bool late_ = false;
  bool unread_ = false;  // the client may still be sending
  size_t dropped_ = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_HTTP_HTTP_SESSION_H_
