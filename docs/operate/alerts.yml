# Prometheus alert rules for vlogd. They expect the nodes in a scrape job named "vlogd".
groups:
  - name: virtuallog
    rules:
      - alert: VlogNodeDown
        expr: up{job="vlogd"} == 0 or vlog_node_state{state="serving"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not serve. Read its log, then restart or replace it."
      - alert: VlogNodeUnhealthy
        expr: vlog_node_healthy == 0 and ignoring (state) vlog_node_state{state="serving"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} runs but fails /healthz, whose body says why. Check its certificate."
      - alert: VlogChainFillsUp
        expr: max by (job) (vlog_fullest_chain_ratio) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A log's chain is over half full, and a full one ends appends. 'vlog status' names the log; trim it."
      - alert: VlogPeerUnreachable
        expr: vlog_peer_failed == 1 or vlog_node_unreached == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost a connection to a peer. Check the peer and the network."
      - alert: VlogUnderReplicated
        expr: sum by (job, problem) (vlog_segment_problems{problem=~"incomplete|unavailable|too_few|low_quorum"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Segments have the problem '{{ $labels.problem }}'. Run 'vlog status --check'."
      - alert: VlogReplicationUnknown
        expr: sum by (job) (vlog_segment_problems{problem="unknown"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Replicas do not say what they hold. Run 'vlog status --check'."
      - alert: VlogNodeNotVoting
        expr: vlog_metastore_votes == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no vote. Undrain it, replace its disk or remove it."
      - alert: VlogDiskFull
        expr: vlog_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full. Trim logs or add space."
      - alert: VlogNodeImpaired
        expr: vlog_node_impaired == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a hung disk, takes no new connections or stays slow. Run 'vlog status'."
      - alert: VlogDiskSlow
        expr: vlog_journal_delay_seconds > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow or overloaded."
      - alert: VlogFsyncSlow
        expr: histogram_quantile(0.99, rate(vlog_journal_fsync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the fsyncs on {{ $labels.instance }} take over 0.25 s."
      - alert: VlogCommitSlow
        expr: histogram_quantile(0.99, rate(vlog_commit_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the commits on {{ $labels.instance }} take over 0.5 s."
      - alert: VlogLinksOverloaded
        expr: vlog_link_delay_seconds > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The links of {{ $labels.instance }} do not carry its load."
      - alert: VlogPeersUnreachable
        expr: vlog_peers_unreachable > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach some of its peers. Run 'vlog status'."
      - alert: VlogDiskFillsUp
        expr: predict_linear(vlog_disk_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within six hours. Trim logs or add space."
      - alert: VlogJournalCorrupt
        expr: vlog_journal_damaged > 0 or vlog_journal_stopped == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has unrepaired corruption or I/O errors. Run vlog status."
      - alert: VlogCorruptionFound
        expr: increase(vlog_journal_corruptions_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has corrupted data. Replace it if that recurs."
      - alert: VlogConsumerStalled
        expr: >-
          max by (job, log, consumer) (vlog_consumer_lag_records) > 0
          and max by (job, log, consumer) (changes(vlog_consumer_cursor[5m])) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Consumer {{ $labels.consumer }} of {{ $labels.log }} makes no progress. Run 'vlog consumers'."
      - alert: VlogConsumerUnreadable
        expr: max by (job, log, consumer) (vlog_consumer_readable) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Consumer {{ $labels.consumer }} of {{ $labels.log }} cannot be read. Run 'vlog consumers'."
      - alert: VlogKeeperFailing
        expr: max by (job, log) (vlog_keeper_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The retention or the archive of {{ $labels.log }} fails. Run 'vlog status'."
      - alert: VlogCertificateExpires
        expr: vlog_certificate_ends_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 30 days. Renew it."
      - alert: VlogUnauthenticatedClients
        expr: vlog_tls_required == 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} accepts clients without a certificate. Check tls.mode."
