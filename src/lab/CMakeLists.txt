# The laboratory: runs scenario files in the simulator.
vlog_library(lab
  SOURCES actions.cc admin_commands.cc agenda.cc availability.cc client_work.cc clients.cc
          comparison.cc coverage.cc experiment.cc figures.cc meter.cc
          lifecycle.cc faults.cc judge.cc lab_client.cc leader.cc observations.cc operators.cc play.cc
          play_result.cc run_key.cc run_report.cc seed_runs.cc shrink.cc shrink_run.cc sim_main.cc
          status_line.cc trace.cc
  DEPS vlog_harness vlog_trace)
vlog_cold(vlog_lab)
