#include "vlog/serve/problem.h"
#include <algorithm>
#include <map>
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "base/json_text.h"
#include "base/payload.h"
#include "virtuallog/conflict.h"

namespace vlog::cli::serve {
namespace {

constexpr char kHttpStatusUrl[] = "vlog/http-status";

// By HTTP status: the last part of the problem's type, and its title.
const std::map<int, std::pair<const char*, const char*>> kProblems = {
    {400, {"invalid", "The request is invalid"}},
    {401, {"token", "A valid bearer token is required"}},
    {403, {"forbidden", "The request is not allowed"}},
    {404, {"not-found", "There is no such log or endpoint"}},
    {405, {"method", "The endpoint has no such method"}},
    {408, {"slow", "The request arrived too slowly"}},
    {409, {"conflict", "The tail is not at the expected position"}},
    {410, {"other-log", "The position belongs to another log"}},
    {413, {"too-large", "The body is too large"}},
    {415, {"encoding", "The body's encoding is not supported"}},
    {416, {"beyond-tail", "The position is above the tail"}},
    {421, {"host", "The gateway does not serve this host name; see --host"}},
    {423, {"sealed", "The log is permanently sealed"}},
    {500, {"failed", "The log cannot be used, and nothing was changed"}},
    {503, {"unavailable", "The request was not carried out, and can be repeated"}},
    {504, {"unknown", "The request may or may not take effect"}}};

}  // namespace

Status Refusal(int http_status, const std::string& detail) {
  return WithPayload(absl::InvalidArgumentError(detail), kHttpStatusUrl,
                     std::to_string(http_status));
}

Status WithoutEffect(const Status& status) {
  return absl::IsUnknown(status) ? absl::UnavailableError(Message(status)) : status;
}

int HttpStatusOf(const Status& status) {
  if (int named = 0; absl::SimpleAtoi(PayloadOf(status, kHttpStatusUrl).value_or(""), &named))
    return named;
  if (virtuallog::TailOfConflict(status)) return 409;
  using Code = absl::StatusCode;
  static const std::map<Code, int> kStatuses = {
      {Code::kInvalidArgument, 400},    {Code::kPermissionDenied, 403}, {Code::kNotFound, 404},
      {Code::kFailedPrecondition, 423}, {Code::kDataLoss, 500},         {Code::kInternal, 500},
      {Code::kUnimplemented, 500},      {Code::kUnknown, 504}};
  return kStatuses.contains(status.code()) ? kStatuses.at(status.code()) : 503;
}

env::HttpResponse ProblemResponse(const Status& status) {
  const int code = HttpStatusOf(status);
  const auto& [type, title] = kProblems.at(kProblems.contains(code) ? code : 400);
  JsonObject json;
  json.Text("type", std::string("urn:virtuallog:problem:") + type).Text("title", title);
  json.Number("status", static_cast<uint64_t>(code)).Text("detail", Message(status));
  if (const auto tail = virtuallog::TailOfConflict(status)) json.Number("tail", tail->value());
  env::HttpResponse response = JsonResponse(code, WithoutMarkup(json.Finish()));
  response.content_type = "application/problem+json";
  if (code == 401) response.headers.emplace_back("WWW-Authenticate", "Bearer");
  if (code == 503) response.headers.emplace_back("Retry-After", "1");
  return response;
}

env::HttpResponse JsonResponse(int http_status, const std::string& json) {
  return {http_status, "application/json", json + "\n"};
}

std::string WithoutMarkup(std::string json) {
  auto occurs = [&json](char c) { return json.find(c) != std::string::npos; };
  if (std::ranges::none_of(std::string_view("<>&\xE2"), occurs)) return json;
  // Some clients split lines at the last two.
  return absl::StrReplaceAll(json, {{"<", "\\u003c"},
                                    {">", "\\u003e"},
                                    {"&", "\\u0026"},
                                    {"\u2028", "\\u2028"},
                                    {"\u2029", "\\u2029"}});
}

}  // namespace vlog::cli::serve
