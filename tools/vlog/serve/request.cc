#include "vlog/serve/request.h"
#include <openssl/crypto.h>
#include <array>
#include <boost/json.hpp>
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "metastore/metastore.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

using Verb = Order::Verb;

struct Endpoint {
  const char* name;
  const char* method;
  const char* path;  // with * for the log's name
  Verb verb;
  std::set<std::string> parameters = {};
};

const std::array<Endpoint, 10> kEndpoints = {
    {{"health", "GET", "/healthz", Verb::kHealth},
     {"metrics", "GET", "/metrics", Verb::kMetrics},
     {"list", "GET", "/v1/logs", Verb::kList},
     {"create", "PUT", "/v1/logs/*", Verb::kCreate},
     {"delete", "DELETE", "/v1/logs/*", Verb::kDelete},
     {"tail", "GET", "/v1/logs/*/tail", Verb::kTail},
     {"read", "GET", "/v1/logs/*/records", Verb::kRead, {"from", "to"}},
     {"append", "POST", "/v1/logs/*/records", Verb::kAppend, {"at"}},
     {"batch", "POST", "/v1/logs/*/batch", Verb::kBatch, {"at"}},
     {"follow", "GET", "/v1/logs/*/events", Verb::kFollow, {"from", "start_event"}}}};

Status CheckOrigin(const Access& access, const env::HttpRequest& request, Headers* headers) {
  const std::string origin = request.Header("origin");
  if (access.origins.contains(origin)) {
    headers->emplace_back("Access-Control-Allow-Origin", origin);
    headers->emplace_back("Access-Control-Expose-Headers", "Vlog-Position, Retry-After");
    headers->emplace_back("Vary", "Origin");
    return absl::OkStatus();
  }
  // A browser sends no Origin for an image, a script or a frame.
  const bool embeds = request.Header("sec-fetch-site").ends_with("-site") &&
                      request.Header("sec-fetch-dest") != "document";
  if (origin.empty() ? !embeds : origin == (request.secure ? "https://" : "http://") + request.host)
    return absl::OkStatus();
  return Refusal(403,
                 "pages of other origins may not use this gateway; allow one with --allow-origin");
}

Status CheckToken(const std::string& token, const std::string& header) {
  constexpr size_t kScheme = sizeof "Bearer";
  if (token.empty() ||
      (absl::StartsWithIgnoreCase(header, "Bearer ") && header.size() == kScheme + token.size() &&
       CRYPTO_memcmp(&header[kScheme], token.data(), token.size()) == 0))
    return absl::OkStatus();
  return Refusal(401,
                 "send the gateway's token in the header 'Authorization: Bearer TOKEN'; it is "
                 "never accepted in a URL");
}

StatusOr<const Endpoint*> FindEndpoint(const env::HttpRequest& request, Order* order,
                                       Headers* headers) {
  const std::string root = "/v1/logs/";
  std::string path = request.path;
  if (path.size() > root.size() && path.starts_with(root)) {
    order->log = path.substr(root.size(), path.find('/', root.size()) - root.size());
    path.replace(root.size(), order->log.size(), "*");
  }
  std::string allowed;
  for (const Endpoint& each : kEndpoints) {
    if (path != each.path) continue;
    if (request.method == each.method) return &each;
    absl::StrAppend(&allowed, allowed.empty() ? "" : ", ", each.method);
  }
  if (allowed.empty())
    return Refusal(404,
                   "the endpoints are /healthz, /metrics, /v1/logs and /v1/logs/NAME, and below "
                   "that tail, records, "
                   "batch and events");
  headers->emplace_back("Allow", allowed);
  return Refusal(405, "this endpoint has the methods " + allowed);
}

Status ParsePosition(const std::string& name, const std::string& text,
                     std::optional<Position>* out) {
  const size_t last = text.rfind('-') + 1;
  uint64_t lsn = kMaxLsn.value();
  const bool valid = (last == 0 || std::ranges::count(text, '-') == 2) &&
                     text.find_first_not_of("0123456789abcdef-") == std::string::npos &&
                     absl::SimpleAtoi(text.substr(last), &lsn) && lsn < uint64_t{1} << 62;
  if (!valid && (name != "from" || text != "tail"))
    return Refusal(400, "'" + name + "' must be an LSN, or a position that a gateway has returned");
  *out = Position{text.substr(0, last), Lsn(lsn)};
  return absl::OkStatus();
}

// A misspelled condition must not make an append unconditional.
Status ParseQuery(const std::string& query, std::set<std::string> open, Order* order) {
  for (const absl::string_view part : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    const auto& [name, value] = pair;
    if (open.erase(name) == 0)
      return Refusal(400,
                     "the parameter '" + name + "' is repeated, or this endpoint does not have it");
    if (name == "start_event") {
      if (value != "true" && value != "false")
        return Refusal(400, "'start_event' must be true or false");
      order->start_event = value == "true";
      continue;
    }
    Status parsed = ParsePosition(name, value,
                                  name == "from" ? &order->from
                                  : name == "to" ? &order->to
                                                 : &order->at);
    VLOG_RETURN_IF_ERROR(parsed);
  }
  return absl::OkStatus();
}

Status CheckWrite(const Access& access, const env::HttpRequest& request) {
  if (access.read_only) return Refusal(403, "this gateway is read-only");
  for (const char* name : {"if-match", "if-none-match", "idempotency-key"}) {
    if (request.headers.contains(name))
      return Refusal(400, absl::StrCat("the header ", name,
                                       " is not supported; an append is conditional with ?at="));
  }
  if (const std::string coding = request.Header("content-encoding");
      !coding.empty() && coding != "identity")
    return Refusal(415, "the gateway does not decompress bodies; leave out Content-Encoding");
  return absl::OkStatus();
}

// Of valid JSON. Its parser silently keeps only the last of equal keys.
size_t CountKeys(const std::string& json) {
  size_t keys = 0;
  bool quoted = false;
  for (size_t i = 0; i < json.size(); i += json[i] == '\\' ? 2 : 1) {
    quoted = quoted != (json[i] == '"');
    keys += !quoted && json[i] == ':' ? 1 : 0;
  }
  return keys;
}

}  // namespace

const char* NameOf(Verb verb) {
  const auto* found = std::ranges::find(kEndpoints, verb, &Endpoint::verb);
  return found == kEndpoints.end() ? "other" : found->name;
}

StatusOr<Order> ReadOrder(const Access& access, const env::HttpRequest& request, Headers* headers) {
  Status fine = CheckOrigin(access, request, headers);
  VLOG_RETURN_IF_ERROR(fine);
  Order order;
  // Load balancers have no token, and HAProxy asks with OPTIONS by default.
  if (request.path == "/healthz" &&
      (request.method == "GET" || request.method == "HEAD" || request.method == "OPTIONS"))
    return Order{Verb::kHealth};
  if (request.method == "OPTIONS") {
    headers->emplace_back("Access-Control-Allow-Methods", "GET, PUT, POST, DELETE");
    headers->emplace_back("Access-Control-Allow-Headers",
                          "Authorization, Cache-Control, Content-Type, Last-Event-ID");
    headers->emplace_back("Access-Control-Max-Age", "600");
    return order;
  }
  fine = CheckToken(access.token, request.Header("authorization"));
  VLOG_RETURN_IF_ERROR(fine);
  const StatusOr<const Endpoint*> endpoint = FindEndpoint(request, &order, headers);
  VLOG_RETURN_IF_ERROR(endpoint);
  order.verb = (*endpoint)->verb;
  if (order.verb > Verb::kList) fine = metastore::CheckLogName(order.log);
  fine.Update(ParseQuery(request.query, (*endpoint)->parameters, &order));
  if (const std::string last = request.Header("last-event-id");
      order.verb == Verb::kFollow && !last.empty()) {
    fine.Update(ParsePosition("Last-Event-ID", last, &order.from));
    if (fine.ok() && order.from->prefix.empty())
      fine =
          Refusal(400, "Last-Event-ID must be the ID of an event; to start at an LSN, use ?from=");
  }
  if (order.writes()) fine.Update(CheckWrite(access, request));
  const bool has_body =
      request.headers.contains("transfer-encoding") || request.Header("content-length") > "0";
  if (has_body && request.method != "POST")
    fine.Update(
        Refusal(400, "this request takes no body; to append, POST to /v1/logs/NAME/records"));
  VLOG_RETURN_IF_ERROR(fine);
  return order;
}

StatusOr<std::vector<std::string>> ParseBatch(const std::string& body) {
  boost::system::error_code error;
  boost::json::monotonic_resource memory;
  const size_t mark = body.starts_with("\xEF\xBB\xBF") ? 3 : 0;
  const boost::json::value json =
      boost::json::parse({body.data() + mark, body.size() - mark}, error, &memory);
  if (error) return Refusal(400, "the body is not JSON in UTF-8: " + error.message());
  const auto* list = json.is_object() && json.get_object().size() == 1
                         ? json.get_object().if_contains("records")
                         : nullptr;
  if (list == nullptr || !list->is_array() || list->get_array().empty())
    return Refusal(
        400,
        R"(the body must be {"records":[{"text":"..."},{"b64":"..."}]}, with at least one record)");
  std::vector<std::string> records;
  for (const boost::json::value& each : list->get_array()) {
    const auto* field =
        each.is_object() && each.get_object().size() == 1 ? each.get_object().begin() : nullptr;
    const boost::json::string* value = field == nullptr ? nullptr : field->value().if_string();
    std::string& record = records.emplace_back();
    if (value != nullptr && field->key() == "text") {
      record.assign(value->data(), value->size());
    } else if (value == nullptr || field->key() != "b64" ||
               !absl::Base64Unescape({value->data(), value->size()}, &record)) {
      return Refusal(400, absl::StrCat("records[", records.size() - 1,
                                       R"(] must have one string, either "text" or valid "b64")"));
    }
  }
  if (CountKeys(body) != records.size() + 1)
    return Refusal(400, "an object of the body repeats a key");
  return records;
}

}  // namespace vlog::cli::serve
