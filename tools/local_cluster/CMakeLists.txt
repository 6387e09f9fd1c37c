vlog_library(local_cluster
  SOURCES child_process.cc local_cluster.cc loopback.cc process.cc
  DEPS vlog_base vlog_env)
vlog_cold(vlog_local_cluster)
