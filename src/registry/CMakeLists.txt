vlog_library(registry SOURCES built_in.cc registry.cc DEPS vlog_loglet_variants vlog_loglet_raft vlog_loglet_paxos)
vlog_cold(vlog_registry)
