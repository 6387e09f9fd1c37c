vlog_program(vlog-sim
  SOURCES main.cc runner.cc
  DEPS vlog_lab vlog_testing)
vlog_cold(vlog-sim)
vlog_fast_malloc(vlog-sim)
