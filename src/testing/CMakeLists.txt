# A state machine with a store of its own that needs no database.
vlog_library(stored_map SOURCES stored_map.cc DEPS vlog_env vlog_smr_machine)
# An engine that misbehaves as etcd and ZooKeeper do.
vlog_library(sim_engine SOURCES sim_engine.cc DEPS vlog_engine)
# Histories of keys that many clients use.
vlog_library(key_judge SOURCES key_judge.cc DEPS vlog_base)
# The built-in simulations of vlog-sim.
vlog_library(testing
  SOURCES chain_watch.cc cluster_faults.cc cluster_sim.cc consumer_judge.cc consumer_sim.cc
          embedded_sim.cc fake_quorum.cc
          fake_quorum_client.cc flow_judge.cc flow_sim.cc worker_sim.cc
          log_process.cc machine_judge.cc quorum_sim.cc reader_process.cc
          redis_client.cc replica_machines.cc replica_mistakes.cc replica_process.cc
          replica_sim.cc sim.cc
  DEPS vlog_flow vlog_harness vlog_stored_map)
if(TARGET vlog_testing AND TARGET vlog_kv_server)  # where Protobuf and Lua are
  target_sources(vlog_testing PRIVATE kv_sim.cc kv_users.cc)
  target_compile_definitions(vlog_testing PRIVATE VLOG_SIMULATES_KV)
  target_link_libraries(vlog_testing PUBLIC vlog_kv_server vlog_key_judge)
endif()
vlog_cold(vlog_testing)
# For users' own state machines.
vlog_library(check_machine SOURCES check_machine.cc DEPS vlog_smr_machine)
