vlog_library(blocking SOURCES blocking_log.cc log_session.cc store_loop.cc
             DEPS vlog_env_real vlog_virtuallog)
