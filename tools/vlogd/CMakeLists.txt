vlog_program(vlogd
  SOURCES certificates.cc file_limit.cc http_pages.cc main.cc notify.cc process_stats.cc
          program.cc recovery.cc
  DEPS vlog_backup vlog_node_tls vlog_client vlog_http_server vlog_stop_signals)
vlog_cold(vlogd)
