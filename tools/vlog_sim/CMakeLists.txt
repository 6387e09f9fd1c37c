vlog_extensible_program(vlog-sim VlogSimMain
  SOURCES main.cc
  DEPS vlog_sim_all vlog_stop_signals)
