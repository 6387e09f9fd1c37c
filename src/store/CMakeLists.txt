vlog_library(store SOURCES flow_handles.cc handles.cc store.cc workflows.cc
             DEPS vlog_consume vlog_flow vlog_smr_blocking)
vlog_cold(vlog_store)
