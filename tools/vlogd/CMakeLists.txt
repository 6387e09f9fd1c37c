vlog_program(vlogd
  SOURCES main.cc notify.cc program.cc recovery.cc
  DEPS vlog_backup vlog_node vlog_client vlog_stop_signals)
vlog_cold(vlogd)
vlog_fast_malloc(vlogd)
