vlog_extensible_program(vlog-sim VlogSimMain
  SOURCES main.cc
  DEPS vlog_sim vlog_stop_signals)
