#include "server/node_http.h"

#include <utility>

#include "server/metrics.h"
#include "server/node_pages.h"

namespace vlog::server {
namespace {

using env::HttpRequest;
using env::HttpResponse;

HttpResponse StatusPage(const NodeStatus& status) {
  return {200, "application/json", StatusJson(status) + "\n"};
}

HttpResponse MetricsPage(const NodeStatus& status) {
  return {200, kMetricsContentType, MetricsText(status, env::ReadProcessStats())};
}

HttpResponse TextPage(int code, std::string text) {
  HttpResponse response;
  response.status = code;
  response.body = std::move(text);
  return response;
}

StatusOr<NodeStatus> StatusShownTo(const HttpRequest& request, const NodePages& pages) {
  bool for_all = pages.open.find(request.path) != std::string::npos;
  if (for_all || !request.secure) return pages.status();
  if (request.who != nullptr) return pages.status_for(*request.who);
  return absl::PermissionDeniedError(
      "this endpoint needs a client certificate (curl --cert, --key), unless network.http_open "
      "lists it");
}

}  // namespace

void RoutePages(env::HttpServer& http, const NodePages& pages) {
  http.Route("/livez", [](const HttpRequest&) { return TextPage(200, "ok\n"); });
  auto probe = [&](const std::string& path, std::function<Health(const NodeStatus&)> judge) {
    http.Route(path, [brief = pages.brief, judge = std::move(judge)](const HttpRequest&) {
      Health health = judge(brief());
      return TextPage(health.healthy ? 200 : 503, std::move(health.text));
    });
  };
  auto readiness = std::make_shared<Readiness>();
  probe("/healthz", HealthOf);
  probe("/readyz", std::bind_front(&Readiness::Plain, readiness));
  probe("/readyz/strict", std::bind_front(&Readiness::Strict, readiness));
  auto guarded = [&](const std::string& path, HttpResponse (*page)(const NodeStatus&)) {
    http.Route(path, [pages, page](const HttpRequest& request) {
      StatusOr<NodeStatus> shown = StatusShownTo(request, pages);
      if (shown.ok()) return page(*shown);
      pages.refused(request, shown.status());
      return TextPage(403, Message(shown.status()) + "\n");
    });
  };
  guarded("/status", StatusPage);
  guarded("/metrics", MetricsPage);
}

}  // namespace vlog::server
