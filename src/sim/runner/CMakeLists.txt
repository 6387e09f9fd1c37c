# Runs scenario files and the built-in simulations.
vlog_library(lab
  SOURCES actions.cc admin_commands.cc availability.cc rest_watch.cc swap_rule.cc
          cells.cc client_work.cc clients.cc coverage.cc disk_copies.cc embedded_sim.cc enumeration.cc expectations.cc
          experiment.cc experiment_end.cc experiment_judge.cc experiment_lasting.cc experiment_replicas.cc
          faults.cc faults_disks.cc hardware.cc
          lasting_faults.cc leader.cc lifecycle.cc lost_votes.cc
          machine_trials.cc observations.cc operators.cc other_logs.cc play.cc play_result.cc
          progress_watch.cc read_scenarios.cc replica_oracle.cc run_events.cc run_inspector.cc
          run_key.cc run_report.cc
          replica_agreement.cc seed_runs.cc seed_tally.cc service_run.cc shrink.cc shrink_run.cc
          sim.cc sim_main.cc status_line.cc timeline.cc trace.cc workload_set.cc
  DEPS vlog_measure vlog_workloads
  HEADERS VirtualLogDeps::cli11)
# The same with archives, which need further libraries, and with a user's machine or service.
vlog_library(sim SOURCES simulate.cc simulate_service.cc ../../env/real/shifted_clock.cc
             DEPS vlog_lab vlog_archive)
# The same with vlog-kv, which needs Lua.
vlog_library(sim_all SOURCES all_features.cc DEPS vlog_sim)
if(NOT TARGET vlog_lab)
  return()
endif()

set(built_in "")
foreach(name quorum cluster cluster-disks cluster-rivals elections raft-rivals consumers workflows replicas
             replica-mistakes services kv far-swaps long-pauses random lasting lasting-three)
  file(READ built_in/${name}.vlog text)
  string(APPEND built_in "{\"${name}\", R\"vlog(${text})vlog\"},\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS built_in/${name}.vlog)
endforeach()
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/proto/sim/runner/built_in.inc CONTENT "@built_in@" @ONLY)
target_include_directories(vlog_lab SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/proto)
set_source_files_properties(sim.cc sim_main.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(TARGET vlog_sim_all AND TARGET vlog_kv_workload)
  target_compile_definitions(vlog_sim_all PRIVATE VLOG_SIMULATES_KV)
  target_link_libraries(vlog_sim_all PUBLIC vlog_kv_workload)
endif()
vlog_cold(vlog_lab vlog_sim vlog_sim_all)
