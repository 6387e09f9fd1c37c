#include <cstdio>

#include "kv/numbers.h"
#include "kv/server/local_commands.h"

namespace vlog::kv {
namespace {

int64_t WholeSeconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

std::string ServerPart(Shared& shared) {
  int64_t uptime = WholeSeconds(shared.env.scheduler().Now() - shared.started);
  return absl::StrCat("# Server\r\nredis_version:7.2.0\r\nredis_mode:standalone\r\nos:Linux\r\n",
                      "arch_bits:64\r\nprocess_id:", shared.options.process_use().id,
                      "\r\nrun_id:", absl::StrFormat("%040x", shared.run_id),
                      "\r\ntcp_port:", shared.address.port, "\r\nuptime_in_seconds:", uptime,
                      "\r\nuptime_in_days:", uptime / 86400,
                      "\r\nvlog_version:", shared.options.program_version, "\r\n");
}

std::string ClientsPart(Shared& shared) {
  return absl::StrCat("# Clients\r\nconnected_clients:", shared.sessions.size(),
                      "\r\nmaxclients:", shared.options.max_clients,
                      "\r\nblocked_clients:", shared.waiters->size(), "\r\n");
}

std::string MemoryPart(Shared& shared) {
  uint64_t resident = shared.options.process_use().resident_bytes;
  uint64_t used = shared.data().used_memory();
  return absl::StrFormat(
      "# Memory\r\nused_memory:%d\r\nused_memory_rss:%d\r\nused_memory_peak:%d\r\nmaxmemory:%d\r\n"
      "maxmemory_policy:noeviction\r\nmem_fragmentation_ratio:%.2f\r\n",
      used, resident, std::max(used, shared.peak_memory), shared.data().max_memory(),
      used == 0 ? 1.0 : static_cast<double>(resident) / static_cast<double>(used));
}

std::string PersistencePart(Shared& shared) {
  smr::Replica* replica = shared.log->replica();
  smr::ReplicaStatus status = replica == nullptr ? smr::ReplicaStatus() : replica->status();
  uint64_t changes =
      status.commands_to_replay == 0 ? 0 : status.position - status.image.value_or(Lsn());
  return absl::StrCat(
      "# Persistence\r\nloading:", replica == nullptr ? 1 : 0,
      "\r\nrdb_changes_since_last_save:", changes,
      "\r\nrdb_bgsave_in_progress:", shared.saves > 0 ? 1 : 0,
      "\r\nrdb_last_save_time:", status.image_time.unix_millis / 1000,
      "\r\nrdb_last_bgsave_status:", shared.save_failed || status.differs ? "err" : "ok",
      "\r\naof_enabled:1\r\naof_rewrite_in_progress:0\r\n");
}

std::string StatsPart(Shared& shared) {
  const Counts& counts = shared.counts;
  return absl::StrCat(
      "# Stats\r\ntotal_connections_received:", counts.connections,
      "\r\ntotal_commands_processed:", counts.commands,
      "\r\ninstantaneous_ops_per_sec:", counts.in_second_before,
      "\r\ntotal_net_input_bytes:", counts.bytes_in,
      "\r\ntotal_net_output_bytes:", counts.bytes_out, "\r\nrejected_connections:", counts.refused,
      "\r\nexpired_keys:", shared.machine.expired(),
      "\r\nevicted_keys:0\r\nkeyspace_hits:", counts.hits, "\r\nkeyspace_misses:", counts.misses,
      "\r\npubsub_channels:", shared.subscriptions.channels().size(),
      "\r\npubsub_patterns:", shared.subscriptions.patterns().size(), "\r\n");
}

std::string ReplicationPart(Shared& shared) {
  return absl::StrCat("# Replication\r\nrole:master\r\nconnected_slaves:0\r\nmaster_repl_offset:",
                      shared.data().position(), "\r\n");
}

std::string CpuPart(Shared& shared) {
  ProcessUse use = shared.options.process_use();
  auto seconds = [](Duration cpu) { return std::chrono::duration<double>(cpu).count(); };
  return absl::StrFormat("# CPU\r\nused_cpu_sys:%f\r\nused_cpu_user:%f\r\n",
                         seconds(use.system_cpu), seconds(use.user_cpu));
}

std::string CommandsPart(Shared& shared) {
  std::string text = "# Commandstats\r\n";
  for (const auto& [name, counts] : shared.counts.by_command) {
    absl::StrAppend(&text, "cmdstat_", std::string(name), ":calls=", counts.calls,
                    ",usec=0,usec_per_call=0.00,rejected_calls=", counts.rejected,
                    ",failed_calls=0\r\n");
  }
  return text;
}

std::string ClusterPart(Shared&) { return "# Cluster\r\ncluster_enabled:0\r\n"; }

std::string KeyspacePart(Shared& shared) {
  std::string text = "# Keyspace\r\n";
  for (int i = 0; i < kDatabases; ++i) {
    size_t keys = shared.data().size(i);
    if (keys == 0) continue;
    absl::StrAppend(&text, "db", i, ":keys=", keys, ",expires=", shared.data().expiring(i),
                    ",avg_ttl=0\r\n");
  }
  return text;
}

// The replica under the data.
std::string VlogPart(Shared& shared) {
  std::string text = "# Vlog\r\n";
  if (shared.log->replica() == nullptr) return text;
  smr::ReplicaStatus status = shared.log->replica()->status();
  absl::StrAppend(
      &text, "vlog_position:", status.position.value(), "\r\nvlog_rules:", status.version,
      "\r\nvlog_stopped:", Message(status.stopped), "\r\nvlog_differs:", status.differs ? 1 : 0,
      "\r\nvlog_bytes_behind_image:", status.commands_to_replay,
      "\r\nvlog_replica:", absl::StrFormat("%016x", status.id),
      "\r\nvlog_trim_error:", Message(status.trim_error),
      "\r\nvlog_clock_lead_ms:", status.clock_lead / std::chrono::milliseconds(1), "\r\n");
  return text;
}

struct Part {
  std::string_view name;
  std::string (*text)(Shared& shared);
  bool usual = true;  // told to whoever asks for nothing special
};
constexpr Part kParts[] = {{"server", ServerPart},   {"clients", ClientsPart},
                           {"memory", MemoryPart},   {"persistence", PersistencePart},
                           {"stats", StatsPart},     {"replication", ReplicationPart},
                           {"cpu", CpuPart},         {"commandstats", CommandsPart, false},
                           {"cluster", ClusterPart}, {"keyspace", KeyspacePart},
                           {"vlog", VlogPart}};

}  // namespace

void Info(Session& session, const Words& words, Reply& reply) {
  std::string text;
  for (const Part& part : kParts) {
    bool wanted = words.size() == 1 && part.usual;
    for (size_t i = 1; i < words.size(); ++i) {
      std::string name = Lower(words[i]);
      wanted = wanted || name == part.name || name == "all" || name == "everything" ||
               (name == "default" && part.usual);
    }
    if (!wanted) continue;
    if (!text.empty()) text += "\r\n";
    text += part.text(session.shared());
  }
  reply.Verbatim(text);
}

}  // namespace vlog::kv
