# Consumers and leases: see consumer.h.
vlog_library(consume SOURCES catalog.cc consumer.cc consumer_fetch.cc consumer_parts.cc
  dead_letter.cc lease.cc lease_holder.cc output.cc source_watch.cc
             DEPS vlog_virtuallog)
