vlog_library(store SOURCES handles.cc store.cc DEPS vlog_consume vlog_smr_blocking)
vlog_cold(vlog_store)
