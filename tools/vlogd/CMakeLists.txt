vlog_extensible_program(vlogd VlogdMain
  SOURCES main.cc notify.cc program.cc recovery.cc
  DEPS vlog_archive vlog_backup vlog_engines vlog_member vlog_stop_signals)
