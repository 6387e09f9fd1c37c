// What a request asks of the gateway, and whether it may. Pure.
#ifndef VLOG_TOOLS_VLOG_SERVE_REQUEST_H_
#define VLOG_TOOLS_VLOG_SERVE_REQUEST_H_

#include <optional>
#include <set>
#include <string>
#include <vector>
#include "base/ids.h"
#include "env/real/http/http_server.h"

namespace vlog::cli::serve {

using Headers = decltype(env::HttpResponse::headers);

struct Access {
  std::string token;  // "": none is needed
  std::set<std::string> origins;
  bool read_only = false;
};

// An LSN, alone or as "ID-BORN-LSN". The ID stands for the store and the log's name.
struct Position {
  std::string prefix;  // with its last '-'; "": any log
  Lsn lsn;             // kMaxLsn: the tail
};

struct Order {
  enum class Verb {
    kPreflight,
    kHealth,
    kMetrics,
    kList,
    kTail,
    kRead,
    kFollow,
    kCreate,
    kDelete,
    kAppend,
    kBatch
  };
  Verb verb = Verb::kPreflight;
  std::string log;
  std::optional<Position> from;
  std::optional<Position> to;
  std::optional<Position> at;
  bool start_event = false;

  [[nodiscard]] bool writes() const { return verb >= Verb::kCreate; }
};

// For metrics. A preflight and a request that ReadOrder() refuses are "other".
const char* NameOf(Order::Verb verb);
// Adds the headers that every answer to this request needs, also a refusal.
StatusOr<Order> ReadOrder(const Access& access, const env::HttpRequest& request, Headers* headers);
// The records of {"records":[{"text":"..."},{"b64":"..."}]}.
StatusOr<std::vector<std::string>> ParseBatch(const std::string& body);

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_REQUEST_H_
