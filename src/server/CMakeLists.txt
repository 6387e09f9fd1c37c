find_path(TOMLPLUSPLUS_INCLUDE toml++/toml.h)
if(NOT TOMLPLUSPLUS_INCLUDE)
  if(PROJECT_IS_TOP_LEVEL)
    message(FATAL_ERROR "toml++ is missing: run tools/setup")
  endif()
  return()
endif()
vlog_library(server
  SOURCES config/check.cc config/field.cc config/file.cc config/keys.cc config/loader.cc
          config/stores.cc config/text.cc config/values.cc log.cc log_line.cc metrics.cc node_identity.cc
          node_identity_core.cc
  DEPS vlog_engine vlog_env_real vlog_storage)
target_include_directories(vlog_server SYSTEM PRIVATE ${TOMLPLUSPLUS_INCLUDE})
vlog_cold(vlog_server)
# The node itself, apart from its configuration, log and metrics.
vlog_library(node
  SOURCES act_rights.cc act_server.cc act_server_cluster.cc act_server_keep.cc
          audit.cc cluster_join.cc cluster_watch.cc complaints.cc
          connection_health.cc consumer_watch.cc engine_link.cc health_wire.cc kinds.cc known_chains.cc known_directory.cc
          lives_format.cc member_table.cc
          node.cc node_access.cc node_limits.cc node_lives.cc node_metrics.cc
          node_pages.cc node_report.cc open_logs.cc origin_core.cc own_lives.cc peer_memory.cc
          segment_sweep.cc surplus_replicas.cc node_http.cc node_services.cc tls_watch.cc
          scrub_file.cc scrubber.cc stream_owners.cc
  PROTOS health.proto
  DEPS vlog_server vlog_admin vlog_consume vlog_keep vlog_loglet_sequencer vlog_loglet_raft vlog_loglet_paxos
       vlog_loglet_engine vlog_metastore_cluster vlog_env_tls vlog_env_uring vlog_http_server
  ALIASES health health_proto node_tls)
vlog_cold(vlog_node)
