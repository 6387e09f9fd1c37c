# Retention, and the part of archiving that needs no object store.
vlog_library(keep
  SOURCES context.cc free_names.cc keeper.cc keepers.cc log_source.cc marker.cc refill.cc requests.cc
          stopped_cursor.cc transfers.cc
  DEPS vlog_smr)
vlog_cold(vlog_keep)
