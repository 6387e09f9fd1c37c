vlog_library(stop_signals SOURCES stop_signals.cc DEPS vlog_base)
vlog_cold(vlog_stop_signals)
