#include "smr/metrics.h"

#include <string_view>

#include "absl/strings/str_replace.h"

namespace vlog::smr {
namespace {

struct Family {
  std::string_view name;  // those that end in "_total" are counters
  std::string_view help;
  double (*value)(const ReplicaStatus& status);
};

constexpr Family kFamilies[] = {
    {"position", "Applied position: the first LSN that is not yet applied.",
     [](const ReplicaStatus& s) { return double(s.position.value()); }},
    {"applied_total", "Entries applied since the start of the replica.",
     [](const ReplicaStatus& s) { return double(s.stats.applied); }},
    {"behind_seconds", "Age of the newest entry that is applied, 0 if nothing newer is known.",
     [](const ReplicaStatus& s) { return std::chrono::duration<double>(s.stats.behind).count(); }},
    {"stopped", "1 while an error prevents applying entries; status() reports it.",
     [](const ReplicaStatus& s) { return s.stopped.ok() ? 0.0 : 1.0; }},
    {"waiting_commands", "Commands proposed by this replica that await a result.",
     [](const ReplicaStatus& s) { return double(s.stats.waiting_commands); }},
    {"waiting_bytes", "Bytes of commands proposed by this replica that await a result.",
     [](const ReplicaStatus& s) { return double(s.stats.waiting_bytes); }},
    {"replay_bytes", "Bytes of commands after the newest snapshot, replayed on restart.",
     [](const ReplicaStatus& s) { return double(s.commands_to_replay); }},
    {"image_due_bytes", "Bytes of commands that trigger the next snapshot.",
     [](const ReplicaStatus& s) { return double(s.image_due_after); }},
    {"images_made_total", "Valid snapshots that this replica wrote.",
     [](const ReplicaStatus& s) { return double(s.stats.images_made); }},
    {"snapshot_attempts", "Snapshots begun since the newest one; above 1, one was abandoned.",
     [](const ReplicaStatus& s) { return double(s.snapshot_attempts); }},
    {"images_loaded_total", "Snapshots that this replica loaded.",
     [](const ReplicaStatus& s) { return double(s.stats.images_loaded); }},
    {"images_differing_total", "Snapshots at which this replica's state differed from another's.",
     [](const ReplicaStatus& s) { return double(s.stats.images_differing); }},
    {"diverged", "1 from a snapshot at which replicas differed until 'vlog smr resolve'.",
     [](const ReplicaStatus& s) { return s.differs ? 1.0 : 0.0; }},
    {"rebuilds_total", "Snapshots loaded because an operator made this replica's state invalid.",
     [](const ReplicaStatus& s) { return double(s.stats.rebuilds); }},
    {"trim_failing", "1 while an error prevents trimming the log; status() reports it.",
     [](const ReplicaStatus& s) { return s.trim_error.ok() ? 0.0 : 1.0; }},
    {"clock_lead_seconds", "How far the log's clock is ahead of the wall clock.",
     [](const ReplicaStatus& s) { return std::chrono::duration<double>(s.clock_lead).count(); }},
    {"commits_total", "Commits to the state machine's store.",
     [](const ReplicaStatus& s) { return double(s.stats.commits); }},
    {"failed_commits_total", "Failed commits to the state machine's store.",
     [](const ReplicaStatus& s) { return double(s.stats.failed_commits); }},
    {"foreign_records", "Records in the log that do not belong to the state machine.",
     [](const ReplicaStatus& s) { return double(s.foreign_records); }},
    {"version", "Active state machine version.",
     [](const ReplicaStatus& s) { return double(s.version); }},
};

}  // namespace

std::string MetricsText(const std::vector<NamedReplica>& replicas) {
  std::string text;
  for (const Family& family : kFamilies) {
    std::string name = absl::StrCat("vlog_replica_", std::string(family.name));
    const char* type = name.ends_with("_total") ? "counter" : "gauge";
    absl::StrAppend(&text, "# HELP ", name, " ", std::string(family.help), "\n");
    absl::StrAppend(&text, "# TYPE ", name, " ", type, "\n");
    for (const NamedReplica& replica : replicas) {
      std::string log =
          absl::StrReplaceAll(replica.log, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}});
      absl::StrAppend(&text, name, "{log=\"", log, "\"} ",
                      absl::StrFormat("%.17g", family.value(replica.status)), "\n");
    }
  }
  return text;
}

}  // namespace vlog::smr
