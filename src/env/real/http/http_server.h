// An HTTP/1.1 server. A node routes GET, HEAD and POST of fixed paths to handlers that answer at
// once. A gateway takes each request as an HttpExchange, and answers later or with a stream.
//
//   404  no such path      405  another method      400  malformed, a GET with a body, or no TLS
//   413  the body is too long      421  another Host      431  the header is too long
//   505  another version of HTTP
//
// What is malformed gets its answer, closes that connection and harms no other. A client that is
// too slow, in asking or in taking the answer, is cut off. When all places are taken, or the
// process is out of descriptors, connections wait in the system's queue until one is free.
#ifndef VLOG_ENV_REAL_HTTP_HTTP_SERVER_H_
#define VLOG_ENV_REAL_HTTP_HTTP_SERVER_H_

#include <boost/asio/any_io_executor.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/status.h"
#include "base/time.h"
#include "env/certificate.h"

namespace vlog::env {

class Security;

struct HttpServerOptions {
  size_t max_connections = 64;
  size_t max_header_bytes = 8 << 10;
  size_t max_body_bytes = 8 << 10;  // of a POST
  // For a whole request, idle time before it included, and for a whole answer.
  Duration idle_timeout = std::chrono::seconds(10);
  // After a failed accept (descriptors exhausted, say), before the next.
  Duration accept_retry = std::chrono::milliseconds(100);
  // By its mode the server speaks HTTP, HTTPS or both; null: HTTP.
  std::shared_ptr<Security> security = nullptr;
  // Names that requests may give as their Host, beside addresses and localhost; empty: any.
  std::vector<std::string> hosts = {};
};

struct HttpRequest {
  std::string path;   // "/status"
  std::string query;  // "verbose=1"; not decoded
  bool secure = false;
  std::shared_ptr<const Certificate> who;  // who has proven to be somebody; null: anybody
  std::string host;  // whom the client means, "localhost:7480"; "" in HTTP/1.0
  // Only of a POST.
  std::string content_type = {};
  std::string body = {};
  std::string remote = {};  // the client's IP address
  std::string method = {};
  // By lower-case name. Repeated ones are joined with commas.
  std::map<std::string, std::string> headers = {};
  bool takes_chunks = true;  // false in HTTP/1.0

  std::string Header(const std::string& name) const {
    return headers.contains(name) ? headers.at(name) : "";
  }
};

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// One request, from its header to the end of its answer. One operation runs at a time, and its
// `done` runs later, with an error if the client is gone or too slow. If the exchange is dropped
// before its end, the connection closes, so the client sees that the answer is incomplete.
class HttpExchange {
 public:
  using Done = absl::AnyInvocable<void(Status)>;
  virtual ~HttpExchange() = default;

  // Valid until the answer has ended.
  virtual HttpRequest& request() = 0;
  // Fills request().body. kOutOfRange: it has more than `most` bytes. kDeadlineExceeded: too slow.
  // kInvalidArgument: malformed or incomplete.
  virtual void ReadBody(size_t most, Done done) = 0;
  virtual void Respond(const HttpResponse& response, Done done) = 0;
  // Starts an answer whose body follows in pieces. An empty piece ends it.
  virtual void Begin(const HttpResponse& response, Done done) = 0;
  virtual void Write(std::string_view piece, Done done) = 0;
  virtual void Abort() = 0;
};

struct HttpService {
  std::function<void(std::shared_ptr<HttpExchange>)> serve;
  // The answer to a request that the server itself refuses.
  std::function<HttpResponse(int status, const std::string& why)> refuse;
};

// Answers at once: it runs on the loop.
using HttpHandler = absl::AnyInvocable<HttpResponse(const HttpRequest&)>;

struct HttpServerStats {
  uint64_t connections = 0;  // open now
  uint64_t requests = 0;     // answered, with whatever status
  uint64_t rejected = 0;     // of them, with a status of 400 or more that no handler gave
  uint64_t accept_errors = 0;
};

// Thread rule: everything on the executor, which is serial. Destroy it before the executor's loop.
class HttpServer {
 public:
  // The numeric form of "HOST:PORT". The lookup of a name blocks: not for a loop that runs.
  // kInvalidArgument: no such notation. kUnavailable: the name is not known now.
  static StatusOr<std::string> LookUp(const std::string& address);
  // Binds "HOST:PORT" (a name is looked up as by LookUp(); port 0: any that is free) and listens.
  // kInvalidArgument: no such notation. kAlreadyExists: the address is in use. kUnavailable:
  // anything else; says which step.
  static StatusOr<std::unique_ptr<HttpServer>> Listen(boost::asio::any_io_executor executor,
                                                      const std::string& address,
                                                      HttpServerOptions options = {});
  // Closes all connections at once. Their last handlers find nothing to do.
  ~HttpServer();

  // REQUIRES: `path` begins with '/' and has no handler; called before the loop serves.
  void Route(std::string path, HttpHandler handler);
  // The same for POST; a path may have a handler for each.
  void RoutePost(std::string path, HttpHandler handler);
  // Instead of routes: it gets every request that is well formed.
  void Serve(HttpService service);
  // Accepts no more connections. Each open one closes after its next answer.
  void Drain();

  // "127.0.0.1:7480", with the port that it got.
  std::string address() const;
  HttpServerStats stats() const;

 private:
  class Impl;
  explicit HttpServer(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_HTTP_HTTP_SERVER_H_
