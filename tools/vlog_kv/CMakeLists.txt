vlog_program(vlog-kv
  SOURCES crash_report.cc main.cc process_use.cc program.cc
  DEPS vlog_kv_server vlog_archive vlog_embedded vlog_client vlog_engines vlog_stop_signals)
vlog_cold(vlog-kv)
