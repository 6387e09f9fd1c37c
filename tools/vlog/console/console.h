// A live page of one log and its cluster, served to browsers on this machine.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_CONSOLE_H_
#define VLOG_TOOLS_VLOG_CONSOLE_CONSOLE_H_

#include <memory>
#include <set>
#include <string>

#include "env/real/http/http_server.h"
#include "vlog/console/order_book.h"
#include "vlog/console/watch.h"

namespace vlog::cli::console {

struct Options {
  std::string listen = "127.0.0.1:0";  // port 0: any that is free
  std::set<std::string> allow = {};    // groups of orders; none: it only shows
  OwnNodes* own = nullptr;             // nodes that may be killed where kMayStrike is allowed
  Striker strike = nullptr;            // null: the console signals those nodes itself
  // Gets a line for each order that has ended.
  std::function<void(const std::string&)> tell = [](const std::string&) {};
};

// Thread rule: the cluster's executor. All that it is given outlives it. Await Close() before
// destroying it.
class Console {
 public:
  // kInvalidArgument, kAlreadyExists, kUnavailable: it cannot listen there.
  static StatusOr<std::unique_ptr<Console>> Open(client::Cluster& cluster, std::string log,
                                                 Options options);

  // For a browser, with the key if anything is allowed.
  std::string address() const;
  // What there is to know now, for whoever has no browser.
  Sentence Look();
  // What was ordered ends before, unless the cluster is closed.
  Task<void> Close();

 private:
  Console(client::Cluster& cluster, std::string log, Options options);
  Status Listen();
  env::HttpResponse Page(const env::HttpRequest& request);
  env::HttpResponse Feed(const env::HttpRequest& request);
  env::HttpResponse TakeOrder(const env::HttpRequest& request);

  client::Cluster& cluster_;
  const std::string log_;
  const Options options_;
  std::string key_;  // "": nothing is allowed
  Watch watch_;
  OrderBook orders_;
  std::unique_ptr<env::HttpServer> server_;
};

}  // namespace vlog::cli::console

#endif  // VLOG_TOOLS_VLOG_CONSOLE_CONSOLE_H_
