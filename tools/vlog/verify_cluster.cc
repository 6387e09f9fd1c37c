// vlog verify on a cluster: every node scrubs its journal.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/user_text.h"
#include "client/log_health.h"
#include "client/scrub.h"
#include "commands.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

constexpr Duration kScrubProgressEvery = std::chrono::seconds(5);

std::string ScrubbedText(const server::ScrubStatus& status) {
  return absl::StrFormat("%d of %d files, %.1f MiB", status.files_done, status.files,
                         static_cast<double>(status.bytes) / (1 << 20));
}

void SayScrubProgress(const client::ScrubProgress& progress) {
  std::vector<std::string> parts;
  for (const auto& [node, scrub] : progress) {
    if (scrub.done) continue;
    parts.push_back(absl::StrCat("node ", node.value(), ": ",
                                 scrub.waiting ? "waiting for an earlier scrub pass to finish"
                                               : ScrubbedText(scrub.status)));
  }
  if (!parts.empty()) Say(absl::StrJoin(parts, "; "));
}

bool IsCorrupt(const client::NodeScrub& scrub) {
  return scrub.found > 0 || scrub.status.corrupt_replicas > 0;
}

std::string ScrubResultText(const client::NodeScrub& scrub) {
  if (!scrub.outcome.ok()) return "not verified: " + Printable(Message(scrub.outcome));
  std::string read = "read " + ScrubbedText(scrub.status);
  if (!IsCorrupt(scrub)) return read + "; no corrupt records";
  return absl::StrCat(read, "; new corrupt ranges: ", scrub.found,
                      ", replicas to repair: ", scrub.status.corrupt_replicas);
}

// The replicas that lack records, and the disks that cannot be repaired.
std::vector<std::string> ScrubFindings(const client::ClusterView& view) {
  std::vector<std::string> findings;
  for (NodeId node : client::DisksToReplace(view))
    findings.push_back(client::ReplaceDiskText(view, node));
  for (const client::LogView& log : view.logs) {
    for (const client::LogProblem& each : client::ProblemsOf(view, log)) {
      if (each.problem.fault != virtuallog::Fault::kIncomplete) continue;
      for (SegmentIndex segment : each.segments) {
        findings.push_back(
            absl::StrCat("log ", log.name, ": segment ", segment.value(), ": ", each.problem.text));
      }
    }
  }
  return findings;
}

}  // namespace

Task<int> VerifyCluster(Shell& shell, uint64_t rate) {
  StatusOr<client::Cluster*> cluster = co_await shell.OpenNodes();
  if (!cluster.ok()) co_return Fail(cluster.status());
  Instant next = shell.scheduler().Now() + kScrubProgressEvery;
  auto tell = [&](const client::ScrubProgress& progress) {
    if (shell.scheduler().Now() < next) return;
    next = shell.scheduler().Now() + kScrubProgressEvery;
    SayScrubProgress(progress);
  };
  std::vector<NodeId> all;
  if (rate == 0) rate = client::kAwaitedScrubRate;
  client::ScrubProgress scrubs = co_await client::ScrubNodes(**cluster, rate, tell, all);
  client::LookOptions options;
  options.survey = true;
  client::ClusterView view = co_await client::Look(**cluster, options);

  bool corrupt = !client::DisksToReplace(view).empty();
  bool complete = true;
  std::vector<std::string> lines;
  JsonArray nodes;
  for (const auto& [node, scrub] : scrubs) {
    corrupt = corrupt || IsCorrupt(scrub);
    complete = complete && scrub.outcome.ok();
    lines.push_back(absl::StrCat("node ", node.value(), ": ", ScrubResultText(scrub)));
    JsonObject json;
    json.Number("node", node.value())
        .Text("problem", scrub.outcome.ok() ? "" : Message(scrub.outcome));
    json.Number("bytes", scrub.status.bytes).Number("found", scrub.found);
    nodes.Raw(json.Number("corrupt_replicas", scrub.status.corrupt_replicas).Finish());
  }
  JsonArray findings;
  for (const std::string& finding : ScrubFindings(view))
    findings.Raw(JsonString(lines.emplace_back(finding)));
  JsonObject json;
  json.Bool("ok", complete && !corrupt)
      .Raw("nodes", nodes.Finish())
      .Raw("findings", findings.Finish());
  shell.Answer(absl::StrJoin(lines, "\n"), json);
  if (corrupt) {
    Say("corruption was found; the nodes repair what another replica has, and 'vlog status "
        "--check' passes once nothing is left");
    co_return kDamage;
  }
  if (!complete) Say("not every node was verified; correct the cause and run it again");
  co_return complete ? kDone : kNotDone;
}

}  // namespace vlog::cli
