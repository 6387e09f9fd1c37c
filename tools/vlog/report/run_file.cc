#include "vlog/report/run_file.h"

#include <algorithm>
#include <boost/json.hpp>

#include "base/json_text.h"
#include "vlog/report/demo_run.h"
#include "vlog/report/shape.h"
#include "vlog/report/thin.h"

namespace vlog::report {
namespace {

namespace json = boost::json;

constexpr char kFormat[] = "vlog-bench/1";
constexpr char kFamily[] = "vlog-bench/";

// What the page reads (docs/reference/results.md); null takes anything.
constexpr char kShape[] = R"({
  "title?": "", "command?": null, "version?": null, "machine?": null, "scenario?": "",
  "setup?": {"*": null},
  "verdict": {"acked": 0, "read?": 0, "lost?": 0, "twice?": 0, "reordered?": 0, "foreign?": 0,
              "failed?": 0, "unknown?": 0, "low_tails?": 0, "violations?": 0, "events_due?": 0,
              "events_failed?": 0, "events_unstarted?": 0, "events_skipped?": 0,
              "events_late?": 0},
  "got_per_second?": 0, "rate_reached?": null, "generator_late_ms?": [0,0,0],
  "longest_gap_ms?": 0, "longest_gap_at_ms?": 0,
  "expectations?": [{"text": "", "met": null}], "left_out?": [""], "not_checked?": [""],
  @OPERATIONS@,
  "duration_ms": 0, "tick_ms": 0, "acked": [0],
  "buckets_per_octave?": 0, "latency_tick_ms?": 0, "latency?": [[[0,0]]], "kinds?": {"*": [[0,0]]},
  "segments?": [{"kind": "", "from_ms": 0, "to_ms": 0, "leader?": 0, "base?": 0, "end?": 0,
                 "why?": ""}],
  "events": [{"kind": "", "at_ms": 0, "due_ms?": 0,
              "call_ms?": 0, "from?": "", "to?": "", "node?": 0,
              "gap_ms?": 0, "gap_at_ms?": 0, "seal_at_ms?": 0, "what?": "", "error?": "",
              "observed?": null, "failover?": null, "type?": "", "source?": "", "new_leader?": "",
              "parts_ms?": {"plan": 0, "prepare": 0, "seal": 0, "write_chain": 0,
                            "first_append": 0},
              "acks?": [[0,0]]}],
  "beside?": [{"name": "", "version?": "", "terms?": "", "error?": "", "got_per_second?": 0,
               "latency_ms?": {"p50": 0, "p99": 0, "p999": 0, "max": 0}}]
})";
constexpr char kShapeToCompare[] = R"({
  "title?": "", "command?": null, "version?": null, "machine?": null, "scenario?": "",
  "setup?": null,
  "events": [{"kind": "", "at_ms": 0, "from?": "", "to?": "", "gap_ms?": 0, "error?": ""}]
})";

Status NoRun(const std::string& why) { return absl::InvalidArgumentError(why); }

StatusOr<json::value> ParseJson(std::string_view text) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return NoRun("it is empty; wait for the run that writes it to finish");
  }
  json::parser parser;
  boost::system::error_code error;
  size_t read = parser.write_some(text.data(), text.size(), error);
  if (error == json::error::incomplete) {
    return NoRun(absl::StrCat("it is cut off after ", text.size(),
                              " bytes: copy it again, or repeat the run"));
  }
  if (!error && text.find_first_not_of(" \t\r\n", read) != std::string_view::npos) {
    error = json::error::extra_data;
  }
  if (error) {
    auto line = 1 + std::count(text.begin(), text.begin() + static_cast<ptrdiff_t>(read), '\n');
    return NoRun(absl::StrCat("it is not JSON: ", error.message(), " in line ", line, ", byte ",
                              read, " of the file"));
  }
  return parser.release();
}

Status CheckFormat(const json::object& run) {
  const json::value* format = run.if_contains("format");
  if (format == nullptr || !format->is_string()) {
    return NoRun("it is JSON, but not the result of a run: \"format\" is missing");
  }
  std::string name = json::value_to<std::string>(*format);
  if (name == kFormat) return absl::OkStatus();
  if (name.starts_with(kFamily)) {
    return NoRun(absl::StrCat("its format is ", JsonString(name), ", and this vlog reads ", kFormat,
                              ": use the vlog that wrote it, or a newer one"));
  }
  return NoRun(absl::StrCat("its format is ", JsonString(name), ", not that of a run, ", kFormat));
}

// The page divides by these.
Status CheckTimes(const json::object& run) {
  for (const char* time : {"duration_ms", "tick_ms", "latency_tick_ms", "buckets_per_octave"}) {
    const json::value* value = run.if_contains(time);
    if (value != nullptr && !(value->to_number<double>() > 0)) {
      return NoRun(
          absl::StrCat(time, " is not above 0; the run may have been stopped at its start"));
    }
  }
  if (run.contains("latency") && !run.contains("latency_tick_ms")) {
    return NoRun("the JSON field latency_tick_ms is missing");
  }
  return absl::OkStatus();
}

std::string Serialize(const json::value& value) { return json::serialize(value); }

}  // namespace

struct RunFile::Value {
  json::value json;
};

RunFile::RunFile(std::unique_ptr<Value> value) : value_(std::move(value)) {}
RunFile::RunFile(RunFile&& other) noexcept = default;
RunFile& RunFile::operator=(RunFile&& other) noexcept = default;
RunFile::~RunFile() = default;

StatusOr<RunFile> RunFile::Parse(std::string_view text, std::string_view chain) {
  StatusOr<json::value> run = ParseJson(text);
  VLOG_RETURN_IF_ERROR(run);
  if (!run->is_object()) return NoRun("it is JSON, but not the result of a run");
  if (IsDemo(run->get_object())) {
    json::value chain_value;
    if (!chain.empty()) {
      StatusOr<json::value> parsed = ParseJson(chain);
      if (!parsed.ok()) return Annotate(parsed.status(), "its chain.json");
      chain_value = *std::move(parsed);
    }
    run = RunOfDemo(*std::move(run), chain_value);
    VLOG_RETURN_IF_ERROR(run);
  } else {
    Status format = CheckFormat(run->get_object());
    VLOG_RETURN_IF_ERROR(format);
  }
  Status fits = FitTo(WithOperations(kShape), &*run);
  VLOG_RETURN_IF_ERROR(fits);
  fits = CheckTimes(run->get_object());
  VLOG_RETURN_IF_ERROR(fits);
  return RunFile(std::make_unique<Value>(Value{*std::move(run)}));
}

std::string RunFile::Json() const {
  json::value run = value_->json;
  ThinOut(&run.get_object());
  return Serialize(run);
}

std::string RunFile::JsonToCompare() const {
  json::value run = value_->json;
  Status fits = FitTo(kShapeToCompare, &run);  // it does: it is a part of the other shape
  return fits.ok() ? Serialize(run) : "null";
}

}  // namespace vlog::report
