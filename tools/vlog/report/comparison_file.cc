#include "vlog/report/comparison_file.h"

#include <boost/json.hpp>

#include "vlog/report/page.h"
#include "vlog/report/shape.h"
#include "vlog/report/template.h"

namespace vlog::report {
namespace {

// What the page reads.
constexpr char kComparisonShape[] = R"({"files": [{
  "name": "", "simulated?": null, "about?": "", "version?": "", "machine?": "", "variants": [{
  "name": "", "kind": "", "seconds": 0, "choices?": {"*": ""}, "left_out?": [""],
  "scenario?": "", "mode?": "", "buckets_per_octave?": 0, "histograms?": {"*": [[0,0]]}, "runs": [{
    "faults?": 0, "swaps?": 0, "failovers?": 0, "elections?": 0,
    "events?": [{"at_ms": 0, "what": "", "type": "", "source": "", "new_leader?": ""}],
    "events_due?": 0, "events_failed?": 0, "events_unstarted?": 0, "events_skipped?": 0,
    "events_late?": 0,
    "cluster_nodes?": 0, "log_replicas?": 0, "log_write_quorum?": 0,
    @OPERATIONS@, "generator_late_p99_ms?": 0,
    "seed": 0, "ok": 0, "appends_per_s": 0, "p50_ms": 0, "p90_ms": 0, "p99_ms": 0, "p999_ms": 0,
    "max_ms": 0, "stall_ms": 0, "failed_appends": 0, "disk_bytes_per_byte?": 0,
    "busiest_sent_per_byte?": 0, "hosts": [{"host": "", "sent": 0, "received": 0, "written": 0}]
}]}]}]})";

}  // namespace

bool IsComparison(std::string_view text) {
  return text.substr(0, 64).find(R"("vlog-comparison/1")") != std::string_view::npos;
}

StatusOr<std::string> ComparisonPage(std::string_view text) {
  boost::system::error_code error;
  boost::json::value runs = boost::json::parse({text.data(), text.size()}, error);
  if (error) return absl::InvalidArgumentError("it is not valid JSON: " + error.message());
  Status fits = FitTo(WithOperations(kComparisonShape), &runs);
  VLOG_RETURN_IF_ERROR(fits);
  constexpr std::string_view kMark = "@RUNS@";
  std::string page(kComparisonTemplate);
  return page.replace(page.find(kMark), kMark.size(), ForScript(boost::json::serialize(runs)));
}

}  // namespace vlog::report
