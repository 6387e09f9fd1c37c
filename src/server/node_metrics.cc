// The metrics page of a node.
#include "config/values.h"
#include "server/metrics.h"
#include "server/node_figures.h"
#include "server/node_pages.h"

namespace vlog::server {

std::vector<RpcFigure> RpcCounters(const rpc::ServerStats& stats) {
  return {
      {"accepted", "vlog_rpc_accepted_total", "Connections that were accepted.", stats.accepted},
      {"refused_handshakes", "vlog_rpc_refused_handshakes_total",
       "Connections refused for their cluster, version or node, or as an old copy of a disk.",
       stats.refused_handshakes},
      {"refused_connections", "vlog_rpc_refused_connections_total",
       "Connections refused because limits.connections were open.", stats.refused_connections},
      {"malformed", "vlog_rpc_malformed_total", "Connections closed for malformed frames.",
       stats.malformed},
      {"silent", "vlog_rpc_silent_total", "Connections closed for keeping silent.", stats.silent},
      {"requests", "vlog_rpc_requests_total", "Requests received.", stats.requests},
      {"replies", "vlog_rpc_replies_total", "Replies sent.", stats.replies},
      {"errors", "vlog_rpc_errors_total", "Replies that carried an error.", stats.errors},
      {"unknown_methods", "vlog_rpc_unknown_methods_total",
       "Requests for methods that this node does not serve.", stats.unknown_methods},
      {"paused_reads", "vlog_rpc_paused_reads_total",
       "Times that a limit made the node stop reading from a connection.", stats.paused_reads},
      {"accept_failures", "vlog_rpc_accept_failures_total",
       "Times that no file descriptor was left for a connection.", stats.accept_failures},
      {"expired", "vlog_rpc_expired_total", "Requests skipped because their callers had given up.",
       stats.expired},
  };
}

namespace {

// Each page is made of a snapshot: the registry lives as long as the page is being made.
class Page {
 public:
  void Count(const char* name, const char* help, uint64_t value, Labels labels = {}) {
    registry_.AddCounter(name, help, std::move(labels)).Add(value);
  }
  void Measure(const char* name, const char* help, double value, Labels labels = {}) {
    registry_.AddGauge(name, help, std::move(labels)).Set(value);
  }
  void Measure(const char* name, const char* help, uint64_t value, Labels labels = {}) {
    Measure(name, help, static_cast<double>(value), std::move(labels));
  }
  void Show(const char* name, const char* help, const std::shared_ptr<const Histogram>& values) {
    if (values != nullptr) registry_.AddHistogram(name, help, values->scale()) = *values;
  }
  std::string Text() const { return registry_.Text(); }

 private:
  MetricsRegistry registry_;
};

void AddNode(const NodeStatus& status, Page* page) {
  const NodeIdentity& identity = status.identity;
  page->Measure("vlog_node_info", "One, with who this node is.", uint64_t{1},
                {{"cluster", HexIdText(identity.cluster.value())},
                 {"node", std::to_string(identity.node.value())},
                 {"name", status.name},
                 {"version", status.version}});
  for (NodeState state :
       {NodeState::kJoining, NodeState::kServing, NodeState::kStopping, NodeState::kFailed}) {
    page->Measure("vlog_node_state", "One for the state that the node is in.",
                  uint64_t{state == status.state}, {{"state", ToString(state)}});
  }
  page->Measure("vlog_node_healthy", "One while /healthz passes.",
                uint64_t{HealthOf(status).healthy});
  page->Count("vlog_failovers_total", "Failovers and elections that have made this node a leader.",
              status.failovers);
  page->Measure("vlog_fullest_chain_ratio",
                "The largest share of its limit that a log's chain uses.", status.fullest_chain);
  page->Measure("vlog_node_boot", "How often the node has been started.",
                identity.incarnation.value());
  page->Measure("vlog_node_uptime_seconds", "Since the node was started.",
                std::chrono::duration<double>(status.uptime).count());
  page->Measure("vlog_node_unreached", "One while other nodes say that they do not reach this one.",
                uint64_t{!status.unreached.empty()});
  page->Measure("vlog_metastore_votes", "One if the node's acceptor votes.",
                uint64_t{status.votes});
}

void AddJournal(const JournalStatus& journal, Page* page) {
  page->Count("vlog_journal_groups_total", "Groups written, each synced once.",
              journal.stats.groups);
  page->Count("vlog_journal_entries_total", "Entries written.", journal.stats.entries);
  page->Count("vlog_journal_bytes_total", "Bytes written.", journal.stats.bytes);
  page->Measure("vlog_journal_segments", "Files of the journal.", journal.segments);
  page->Measure("vlog_journal_damaged",
                "Corrupt replicas that are not repaired yet, plus stretches that recovery lost.",
                journal.damaged);
  page->Count("vlog_journal_corruptions_total", "Corrupt ranges and files found.",
              journal.scrub.found);
  page->Count("vlog_scrub_passes_total", "Number of the last finished scrub pass.",
              journal.scrub.finished);
  page->Measure("vlog_scrub_finished_timestamp_seconds",
                "When the last scrub pass finished; 0 if none has.",
                static_cast<uint64_t>(journal.scrub.finished_at.unix_millis / 1000));
  page->Measure("vlog_journal_stopped", "One if the journal has stopped for good.",
                uint64_t{!journal.problem.empty()});
  page->Measure("vlog_disk_full", "One while the disk has no room for records.",
                uint64_t{!journal.full.empty()});
  if (!journal.disk_free) return;
  page->Measure("vlog_disk_free_bytes", "Free on the disk that holds the journal.",
                *journal.disk_free);
}

void AddLoad(const LoadStatus& load, Page* page) {
  auto seconds = [](Duration time) { return std::chrono::duration<double>(time).count(); };
  page->Measure("vlog_journal_stalled_seconds", "Age of the journal's unfinished write.",
                seconds(load.stalled));
  page->Measure("vlog_journal_delay_seconds",
                "Time that a write needs at present, with its wait in the queue.",
                seconds(load.disk_delay));
  page->Measure("vlog_journal_queued_bytes", "Bytes that wait for a write.", load.queued_bytes);
  page->Measure("vlog_link_delay_seconds",
                "Time that data waits on its way to a majority of the nodes.",
                seconds(load.link_delay));
  page->Measure("vlog_peers_unreachable", "Peers that this node neither reaches nor hears.",
                uint64_t{load.unheard.size()});
  page->Measure("vlog_node_impaired",
                "One while its disk hangs, it takes no new connections, or it stays slow.",
                uint64_t{load.impaired});
}

void AddRpc(const rpc::ServerStats& stats, Page* page) {
  for (const RpcFigure& figure : RpcCounters(stats)) {
    page->Count(figure.metric, figure.help, figure.value);
  }
  page->Measure("vlog_rpc_connections", "Connections that are open.", uint64_t{stats.connections});
  page->Measure("vlog_subscriptions", "Subscriptions of readers that are open.",
                uint64_t{stats.streams});
  page->Count("vlog_pushes_total", "Messages pushed to subscribed readers.", stats.pushes);
  page->Count("vlog_pushed_bytes_total", "Bytes of records in those messages.", stats.pushed_bytes);
  page->Measure("vlog_rpc_bytes", "Bytes of requests and replies that the node works on.",
                uint64_t{stats.bytes});
}

void AddTls(const TlsStatus& tls, Page* page) {
  for (const TlsStatus::End& end : tls.certificates) {
    page->Measure("vlog_certificate_ends_seconds", "When it ends, in seconds since 1970.",
                  static_cast<double>(end.ends.unix_millis) / 1000, {{"name", end.name}});
  }
  page->Measure("vlog_tls_required", "One if nobody comes without a certificate.",
                uint64_t{tls.mode == "required"});
  page->Measure("vlog_tls_plain_peers", "Processes that are connected without a certificate.",
                uint64_t{tls.plain.size()});
}

void AddPeers(const std::vector<PeerStatus>& peers, Page* page) {
  for (const PeerStatus& peer : peers) {
    Labels labels{{"peer", std::to_string(peer.node.value())}};
    page->Measure("vlog_peer_boot", "The boot number that the peer told last; 0: none.",
                  peer.incarnation.value(), labels);
    page->Measure("vlog_peer_failed", "One if the last connection to the peer failed.",
                  uint64_t{!peer.failure.empty()}, labels);
    if (!peer.silence) continue;
    using Seconds = std::chrono::duration<double>;
    page->Measure("vlog_peer_round_trip_seconds", "Shortest recent round-trip time to the peer.",
                  Seconds(peer.round_trip).count(), labels);
    page->Measure("vlog_peer_delay_seconds", "Recurring delay of the peer's heartbeats.",
                  Seconds(peer.delay).count(), labels);
    page->Measure("vlog_peer_suspect_after_seconds", "Silence after which the peer is suspected.",
                  Seconds(peer.suspect_after).count(), labels);
    page->Measure("vlog_peer_silent_seconds", "Since the peer was last heard.",
                  std::chrono::duration<double>(*peer.silence).count(), labels);
  }
}

void AddLoglets(const NodeStatus& status, Page* page) {
  for (const auto& [problem, segments] : status.segment_problems) {
    page->Measure("vlog_segment_problems",
                  "Segments with this replication problem, of those that this node repairs.",
                  segments, {{"problem", problem}});
  }
  page->Measure(
      "vlog_under_replicated_bytes",
      "Estimated size of the segments that lack a replica, of those that this node repairs.",
      status.under_replicated_bytes);
  page->Count("vlog_rehome_bytes_total", "Bytes that re-replication has read and written here.",
              status.rehome_bytes);
  page->Measure("vlog_loglets", "Loglets on this node; those beyond 1000 have no lines here.",
                status.loglet_count);
  for (const LogletStatus& each : status.loglets) {
    const loglets::HostedLoglet& loglet = each.loglet;
    Labels labels{{"kind", each.kind},
                  {"role", loglet.role},
                  {"log", loglet.id.log},
                  {"segment", std::to_string(loglet.id.segment.value())},
                  {"proposal", HexIdText(loglet.id.proposal.value())}};
    page->Measure("vlog_loglet_trim", "First offset that is not trimmed.", loglet.trim.value(),
                  labels);
    page->Measure("vlog_loglet_tail", "First offset that is not durable here.", loglet.tail.value(),
                  labels);
    page->Measure("vlog_loglet_known_tail", "First offset not known here to be committed.",
                  loglet.known_tail.value(), labels);
    page->Measure("vlog_loglet_sealed", "One if it is sealed here.", uint64_t{loglet.sealed},
                  labels);
  }
}

void AddConsumers(const std::vector<ConsumerStatus>& consumers, Page* page) {
  for (const ConsumerStatus& each : consumers) {
    Labels labels{{"log", each.log}, {"consumer", each.name}};
    page->Measure("vlog_consumer_readable", "One if the consumer's state and its log can be read.",
                  uint64_t{each.readable}, labels);
    if (!each.readable) continue;
    page->Measure("vlog_consumer_cursor", "First LSN that the consumer has not handled.",
                  each.cursor.value(), labels);
    page->Measure("vlog_consumer_lag_records", "Records between the cursor and the tail.", each.lag,
                  labels);
    page->Measure("vlog_consumer_tries", "Recorded tries of the record at the cursor.",
                  uint64_t{each.tries}, labels);
    page->Measure("vlog_consumer_held", "One while a process renews the consumer's lease.",
                  uint64_t{each.held}, labels);
  }
}

void AddKeptLogs(const std::vector<KeptStatus>& logs, Page* page) {
  for (const KeptStatus& each : logs) {
    Labels labels{{"log", each.log}};
    page->Measure("vlog_keeper_failing", "One while the log's retention or archive has an error.",
                  uint64_t{each.failing}, labels);
    if (!each.archived) continue;
    page->Measure("vlog_archive_lag_records", "Records that are not in the store yet.", each.lag,
                  labels);
    page->Measure("vlog_archive_last_upload_timestamp_seconds",
                  "Time of the last upload, or 0. An idle log has no uploads.",
                  static_cast<uint64_t>(each.uploaded_at.unix_millis / 1000), labels);
  }
}

void AddProcess(const ProcessStats& process, Page* page) {
  page->Measure("process_resident_memory_bytes", "Memory in use.", process.resident_bytes);
  page->Measure("process_virtual_memory_bytes", "Address space in use.", process.virtual_bytes);
  page->Measure("process_open_fds", "Open file descriptors.", process.open_files);
  page->Measure("process_threads", "Threads.", process.threads);
}

}  // namespace

std::string MetricsText(const NodeStatus& status, const ProcessStats& process) {
  Page page;
  AddNode(status, &page);
  AddJournal(status.journal, &page);
  AddLoad(status.load, &page);
  page.Show("vlog_journal_fsync_seconds", "Time to write and fsync a group.", status.fsync_nanos);
  page.Show("vlog_commit_seconds", "Time from an append's arrival at its leader to the reply.",
            status.commit_nanos);
  AddRpc(status.rpc, &page);
  AddTls(status.tls, &page);
  AddPeers(status.peers, &page);
  AddLoglets(status, &page);
  AddConsumers(status.consumers, &page);
  AddKeptLogs(status.kept, &page);
  for (const LogSize& each : status.largest_logs) {
    page.Measure("vlog_log_stored_bytes",
                 "Estimated untrimmed bytes on this disk, for the 20 largest logs.", each.bytes,
                 {{"log", each.log}});
  }
  AddProcess(process, &page);
  return page.Text();
}

}  // namespace vlog::server
