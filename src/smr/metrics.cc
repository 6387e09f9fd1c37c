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
    {"position", "The first entry that is not applied.",
     [](const ReplicaStatus& s) { return double(s.position.value()); }},
    {"applied_total", "Entries applied since the start of the replica.",
     [](const ReplicaStatus& s) { return double(s.stats.applied); }},
    {"behind_seconds", "Age of the newest entry that is applied, 0 if nothing newer is known.",
     [](const ReplicaStatus& s) { return std::chrono::duration<double>(s.stats.behind).count(); }},
    {"stopped", "1 while nothing is applied: an error that its status() names.",
     [](const ReplicaStatus& s) { return s.stopped.ok() ? 0.0 : 1.0; }},
    {"waiting_commands", "Own commands without an answer.",
     [](const ReplicaStatus& s) { return double(s.stats.waiting_commands); }},
    {"waiting_bytes", "Bytes of own commands without an answer.",
     [](const ReplicaStatus& s) { return double(s.stats.waiting_bytes); }},
    {"replay_bytes", "Bytes of commands behind the newest image: what a start applies again.",
     [](const ReplicaStatus& s) { return double(s.commands_to_replay); }},
    {"image_due_bytes", "So many bytes of commands make the next image due.",
     [](const ReplicaStatus& s) { return double(s.image_due_after); }},
    {"images_made_total", "Images that this replica wrote and that count.",
     [](const ReplicaStatus& s) { return double(s.stats.images_made); }},
    {"images_loaded_total", "Images that this replica loaded.",
     [](const ReplicaStatus& s) { return double(s.stats.images_loaded); }},
    {"images_differing_total", "Images at which this replica and another one had other states.",
     [](const ReplicaStatus& s) { return double(s.stats.images_differing); }},
    {"diverged", "1 from a snapshot at which replicas differed until 'vlog smr resolve'.",
     [](const ReplicaStatus& s) { return s.differs ? 1.0 : 0.0; }},
    {"rebuilds_total", "Snapshots loaded because an operator made this replica's state invalid.",
     [](const ReplicaStatus& s) { return double(s.stats.rebuilds); }},
    {"trim_failing", "1 while the log cannot be trimmed: an error that status() names.",
     [](const ReplicaStatus& s) { return s.trim_error.ok() ? 0.0 : 1.0; }},
    {"clock_lead_seconds", "How far the log's clock is ahead of the wall clock.",
     [](const ReplicaStatus& s) { return std::chrono::duration<double>(s.clock_lead).count(); }},
    {"commits_total", "Commits of the machine's store.",
     [](const ReplicaStatus& s) { return double(s.stats.commits); }},
    {"failed_commits_total", "Commits that the machine's store refused.",
     [](const ReplicaStatus& s) { return double(s.stats.failed_commits); }},
    {"foreign_records", "Records in the log that are not the machine's.",
     [](const ReplicaStatus& s) { return double(s.foreign_records); }},
    {"version", "Version of the rules in force.",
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
