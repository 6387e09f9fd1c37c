vlog_program(vlogd
  SOURCES main.cc notify.cc program.cc recovery.cc
  DEPS vlog_archive vlog_backup vlog_engines vlog_member vlog_stop_signals)
vlog_cold(vlogd)
vlog_fast_malloc(vlogd)
