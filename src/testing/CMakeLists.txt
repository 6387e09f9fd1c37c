# A state machine with a store of its own that needs no database.
vlog_library(stored_map SOURCES stored_map.cc DEPS vlog_env vlog_smr_machine)
# Histories of keys that many clients use.
vlog_library(key_judge SOURCES key_judge.cc DEPS vlog_base)
vlog_library(contract_world SOURCES contract_world.cc DEPS vlog_env_real vlog_env_sim)
vlog_library(testing
  SOURCES chain_watch.cc cluster_faults.cc cluster_sim.cc embedded_sim.cc
          fake_quorum.cc fake_quorum_client.cc log_process.cc log_workload.cc
          machine_judge.cc node_world.cc quorum_sim.cc reader_process.cc redis_client.cc
          replica_machines.cc replica_process.cc replica_sim.cc sim.cc
  DEPS vlog_contract_world vlog_history vlog_embedded vlog_metastore_memory
       vlog_client vlog_node vlog_stored_map)
if(TARGET vlog_testing AND TARGET vlog_kv_server)  # where Protobuf and Lua are
  target_sources(vlog_testing PRIVATE kv_sim.cc kv_users.cc)
  target_compile_definitions(vlog_testing PRIVATE VLOG_SIMULATES_KV)
  target_link_libraries(vlog_testing PUBLIC vlog_kv_server vlog_key_judge)
endif()
# Scenario files, played in the simulator.
vlog_library(lab
  SOURCES lab/ack_times.cc lab/actions.cc lab/agenda.cc lab/client_work.cc lab/clients.cc lab/coverage.cc
          lab/experiment.cc lab/faults.cc lab/judge.cc lab/lab_client.cc lab/leader.cc
          lab/observations.cc lab/operators.cc lab/play.cc lab/play_result.cc
          lab/run_key.cc lab/run_report.cc lab/seed_runs.cc lab/shrink.cc
          lab/shrink_run.cc lab/sim_main.cc lab/status_line.cc lab/trace.cc
  DEPS vlog_testing vlog_trace)
# For users' own state machines.
vlog_library(check_machine SOURCES check_machine.cc DEPS vlog_smr_machine)
