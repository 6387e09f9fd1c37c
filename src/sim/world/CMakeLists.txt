# Simulated nodes, clients, engines and stores, for the runner, the contract suites and the tests.
vlog_library(contract_world SOURCES contract_world.cc DEPS vlog_env_real vlog_env_sim)
vlog_library(harness
  SOURCES chain_watch.cc durable_journal.cc lab_client.cc log_process.cc
          node_world.cc stored_replicas.cc
  DEPS vlog_contract_world vlog_history vlog_embedded vlog_client vlog_node vlog_backup vlog_trace)
# An engine that misbehaves as etcd and ZooKeeper do.
vlog_library(sim_engine SOURCES sim_engine.cc DEPS vlog_engine)
vlog_cold(vlog_contract_world vlog_harness)
