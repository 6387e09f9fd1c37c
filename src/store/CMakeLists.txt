# The blocking layer. Appends and proposals pass through the first library, which is optimized.
vlog_library(blocking
  SOURCES blocking_log.cc blocking_replica.cc call.cc log_session.cc ops.cc replica_handle.cc store_loop.cc
          store_loop_close.cc swap_steps.cc
  DEPS vlog_env_real vlog_smr)
vlog_library(store SOURCES flow_handles.cc local_replays.cc handles.cc store.cc workflows.cc
             DEPS vlog_consume vlog_flow vlog_blocking)
vlog_cold(vlog_store)
