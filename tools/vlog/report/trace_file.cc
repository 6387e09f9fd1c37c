#include "vlog/report/trace_file.h"

#include <boost/json.hpp>

#include "vlog/report/page.h"
#include "vlog/report/shape.h"
#include "vlog/report/template.h"

namespace vlog::report {
namespace {

namespace json = boost::json;

constexpr std::string_view kTraceFormat = R"("vlog-trace/1")";
constexpr size_t kHead = 50;  // bytes in which the format stands
constexpr std::string_view kTraceMark = "@RUN@";

// What the page reads.
constexpr char kTraceShape[] = R"({
  "title?": "", "origin?": "", "end": 0,
  "lanes": [{"id": "", "label": "", "kind": ""}], "classes": [""], "names": [""],
  "messages": [[0,0,0,0,0,0,0,0,0]], "ops": [[0]],
  "segments": [{"index": 0, "kind": "", "from": 0, "to": 0, "why?": ""}],
  "marks": [{"t": 0, "lane": 0, "kind": "", "text": "", "source?": "", "new_leader?": ""}],
  "changes": [{"segment": 0, "steps": [["",0,0]]}], "leads": [[0,0,0,""]],
  "away": [{"lane": 0, "from": 0, "to": 0, "kind": "", "words?": ""}], "gaps": [[0,0,0]],
  "acked": 0, "violation?": {"rule": "", "why": "", "ops": [0]}
})";

// Numbers of lanes, names, classes and appends lead into other lists.
bool IsWithin(const json::value& number, size_t size) {
  auto value = number.to_number<double>();
  return value >= 0 && value < static_cast<double>(size);
}

bool HasAllThatItNames(const json::object& run) {
  size_t lanes = run.at("lanes").get_array().size();
  size_t names = run.at("names").get_array().size();
  size_t classes = run.at("classes").get_array().size();
  for (const json::value& each : run.at("messages").get_array()) {
    const json::array& row = each.get_array();
    bool good = IsWithin(row[2], lanes) && IsWithin(row[3], lanes) && IsWithin(row[4], classes) &&
                IsWithin(row[5], names);
    if (!good) return false;
  }
  const json::array& ops = run.at("ops").get_array();
  for (const json::value& each : ops) {
    const json::array& row = each.get_array();
    if (row.size() < 4 || !IsWithin(row[0], lanes)) return false;
  }
  for (const json::value& each : run.at("leads").get_array()) {
    if (!IsWithin(each.get_array()[0], lanes)) return false;
  }
  for (const json::value& each : run.at("away").get_array()) {
    if (!IsWithin(each.get_object().at("lane"), lanes)) return false;
  }
  const json::value* violation = run.if_contains("violation");
  if (violation == nullptr) return true;
  for (const json::value& op : violation->get_object().at("ops").get_array()) {
    if (!IsWithin(op, ops.size())) return false;
  }
  return true;
}

}  // namespace

bool IsTrace(std::string_view text) {
  return text.substr(0, kHead).find(kTraceFormat) != text.npos;
}

StatusOr<std::string> TracePage(std::string_view text) {
  boost::system::error_code error;
  json::value run = json::parse(json::string_view(text.data(), text.size()), error);
  if (error) return absl::InvalidArgumentError("it is not valid JSON: " + error.message());
  Status fits = FitTo(kTraceShape, &run);
  VLOG_RETURN_IF_ERROR(fits);
  const json::object& fields = run.get_object();
  bool good = fields.at("end").to_number<double>() > 0 && HasAllThatItNames(fields);
  if (!good)
    return absl::InvalidArgumentError(
        "the trace has no duration, or refers to processes or messages that it does not define");
  size_t mark = kTraceTemplate.find(kTraceMark);
  std::string page(kTraceTemplate.substr(0, mark));
  page += ForScript(json::serialize(run));
  return page + std::string(kTraceTemplate.substr(mark + kTraceMark.size()));
}

}  // namespace vlog::report
