# Simulated nodes and workloads, shared by the laboratory, the contract suites and the tests.
vlog_library(contract_world SOURCES contract_world.cc DEPS vlog_env_real vlog_env_sim)
vlog_library(harness
  SOURCES log_workload.cc node_world.cc stored_replicas.cc
  DEPS vlog_contract_world vlog_history vlog_embedded vlog_client vlog_node vlog_backup)
vlog_cold(vlog_contract_world vlog_harness)
