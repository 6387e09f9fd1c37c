vlog_library(embedded SOURCES blocking_log.cc directory.cc home.cc open_replica.cc open_store.cc
             DEPS vlog_store vlog_keep vlog_env_real vlog_virtuallog)
vlog_cold(vlog_embedded)
