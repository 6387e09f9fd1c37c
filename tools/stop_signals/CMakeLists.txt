vlog_library(stop_signals SOURCES stop_signals.cc DEPS vlog_base)
