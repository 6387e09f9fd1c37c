#include "vlog/console/console.h"

#include <random>
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "vlog/console/template.h"

namespace vlog::cli::console {
namespace {

using env::HttpRequest;
using env::HttpResponse;

HttpResponse Refusal(int status, const std::string& why) {
  HttpResponse response;
  response.status = status;
  response.body = why + "\n";
  return response;
}

// Of "after=12&chain=3"; 0 if it is not there.
uint64_t NumberIn(const std::string& query, const std::string& name) {
  for (absl::string_view part : absl::StrSplit(query, '&')) {
    uint64_t number = 0;
    if (absl::ConsumePrefix(&part, name + "=") && absl::SimpleAtoi(part, &number)) return number;
  }
  return 0;
}

}  // namespace

Console::Console(client::Cluster& cluster, std::string log, Options options)
    : cluster_(cluster),
      log_(log),
      options_(std::move(options)),
      watch_(cluster, log),
      orders_(cluster, log, options_.own, options_.strike, options_.tell) {
  if (options_.allow.empty()) return;
  // Not the Env's generator, whose other outputs are public and would predict it.
  std::random_device device;
  for (int i = 0; i < 4; ++i) key_ += absl::StrFormat("%08x", device());
}

StatusOr<std::unique_ptr<Console>> Console::Open(client::Cluster& cluster, std::string log,
                                                 Options options) {
  std::unique_ptr<Console> console(new Console(cluster, std::move(log), std::move(options)));
  Status listens = console->Listen();
  VLOG_RETURN_IF_ERROR(listens);
  console->watch_.Start();
  return console;
}

Status Console::Listen() {
  StatusOr<std::string> numeric = env::HttpServer::LookUp(options_.listen);
  VLOG_RETURN_IF_ERROR(numeric);
  if (!numeric->starts_with("127.") && !numeric->starts_with("[::1]")) {
    return absl::InvalidArgumentError(
        options_.listen +
        " is not a loopback address, and the console has neither TLS nor a login; listen on "
        "127.0.0.1, and use 'ssh -L' for remote access");
  }
  env::HttpServerOptions http;
  // The page of a stranger may give his own name the address of this machine.
  http.hosts = {"localhost"};
  auto server =
      env::HttpServer::Listen(cluster_.env().scheduler().executor(), *numeric, std::move(http));
  VLOG_RETURN_IF_ERROR(server);
  server_ = *std::move(server);
  server_->Route("/", [this](const HttpRequest& request) { return Page(request); });
  server_->Route("/feed", [this](const HttpRequest& request) { return Feed(request); });
  server_->RoutePost("/order", [this](const HttpRequest& request) { return TakeOrder(request); });
  return absl::OkStatus();
}

std::string Console::address() const {
  return "http://" + server_->address() + "/" + (key_.empty() ? "" : "#" + key_);
}

Sentence Console::Look() {
  watch_.Want();
  return watch_.fresh() ? Tell(watch_.picture()) : Sentence{"", "Asking the nodes..."};
}

Task<void> Console::Close() {
  server_ = nullptr;
  co_await watch_.Stop();
  co_await orders_.Join();
}

HttpResponse Console::Page(const HttpRequest&) {
  HttpResponse response;
  response.content_type = "text/html; charset=utf-8";
  response.body = std::string(kConsolePage);
  return response;
}

HttpResponse Console::Feed(const HttpRequest& request) {
  watch_.Want();
  JsonObject json;
  json.Text("format", "vlog-console/1").Text("log", log_);
  json.Number("now", static_cast<uint64_t>(watch_.Elapsed() / std::chrono::milliseconds(1)));
  json.Bool("fresh", watch_.fresh()).Raw("processes", orders_.ProcessesJson());
  AddTo(&json, watch_.picture());
  watch_.samples().AddTo(&json, NumberIn(request.query, "after"));
  json.Number("tail", watch_.samples().tail().value());
  uint64_t version = watch_.chain_version().value();
  json.Number("version", version);
  if (version != NumberIn(request.query, "chain")) json.Raw("chain", ChainJson(watch_.picture()));
  JsonArray kinds;
  for (const std::string& kind : cluster_.factory().names()) kinds.Raw(JsonString(kind));
  JsonArray allowed;
  for (const std::string& group : options_.allow) allowed.Raw(JsonString(group));
  json.Raw("kinds", kinds.Finish()).Raw("allow", allowed.Finish()).Raw("orders", orders_.Json());
  HttpResponse response;
  response.content_type = "application/json";
  response.body = json.Finish();
  return response;
}

HttpResponse Console::TakeOrder(const HttpRequest& request) {
  StatusOr<Order> order = ParseOrder(request.content_type, request.body, key_, options_.allow);
  if (!order.ok()) {
    bool forbidden = absl::IsPermissionDenied(order.status());
    return Refusal(forbidden ? 403 : 400, Message(order.status()));
  }
  StatusOr<uint64_t> number = orders_.Begin(*std::move(order));
  if (!number.ok()) return Refusal(503, Message(number.status()));
  HttpResponse response;
  response.content_type = "application/json";
  response.body = JsonObject().Number("number", *number).Finish();
  return response;
}

}  // namespace vlog::cli::console
