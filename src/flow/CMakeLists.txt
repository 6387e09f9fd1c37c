# Durable workflows: see machine.h and replay.h.
vlog_library(flow SOURCES client.cc commands.cc machine.cc machine_state.cc replay.cc run_state.cc
                          worker.cc
             DEPS vlog_smr)
vlog_cold(vlog_flow)
