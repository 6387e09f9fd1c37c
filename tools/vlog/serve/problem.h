// Errors as HTTP statuses and problem details (RFC 9457). Pure.
#ifndef VLOG_TOOLS_VLOG_SERVE_PROBLEM_H_
#define VLOG_TOOLS_VLOG_SERVE_PROBLEM_H_

#include <string>
#include "env/real/http/http_server.h"

namespace vlog::cli::serve {

// An error that is answered with this HTTP status. Other errors get theirs from their code.
Status Refusal(int http_status, const std::string& detail);
// For an operation without effects, whose outcome is never unknown.
Status WithoutEffect(const Status& status);

int HttpStatusOf(const Status& status);
env::HttpResponse ProblemResponse(const Status& status);
env::HttpResponse JsonResponse(int http_status, const std::string& json);
// The same JSON value without the characters that mean something in HTML.
std::string WithoutMarkup(std::string json);

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_PROBLEM_H_
