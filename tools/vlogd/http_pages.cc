#include "http_pages.h"

#include <utility>

#include "process_stats.h"
#include "server/metrics.h"
#include "server/node_pages.h"

namespace vlog::vlogd {
namespace {

using env::HttpRequest;
using env::HttpResponse;

HttpResponse StatusPage(const server::Node& node) {
  HttpResponse response;
  response.content_type = "application/json";
  response.body = server::StatusJson(node.status()) + "\n";
  return response;
}

HttpResponse MetricsPage(const server::Node& node) {
  HttpResponse response;
  response.content_type = server::kMetricsContentType;
  response.body = server::MetricsText(node.status(), ReadProcessStats());
  return response;
}

HttpResponse NeedsCertificate() {
  HttpResponse response;
  response.status = 403;
  response.body =
      "this page needs a certificate of the cluster (curl --cert, --key), or network.http_open\n";
  return response;
}

}  // namespace

void RoutePages(env::HttpServer& http, const server::Node& node, const std::string& open) {
  http.Route("/livez", [](const HttpRequest&) {
    HttpResponse response;
    response.body = "ok\n";
    return response;
  });
  for (const char* path : {"/readyz", "/healthz"}) {
    http.Route(path, [&node](const HttpRequest&) {
      server::Health health = server::HealthOf(node.status());
      HttpResponse response;
      response.status = health.healthy ? 200 : 503;
      response.body = std::move(health.text);
      return response;
    });
  }
  auto guarded = [&](const std::string& path, HttpResponse (*page)(const server::Node&)) {
    bool for_all = open.find(path) != std::string::npos;
    http.Route(path, [&node, for_all, page](const HttpRequest& request) {
      bool proven = request.who != nullptr && node.Admits(*request.who).ok();
      bool known = for_all || !request.secure || proven;
      return known ? page(node) : NeedsCertificate();
    });
  };
  guarded("/status", StatusPage);
  guarded("/metrics", MetricsPage);
}

}  // namespace vlog::vlogd
