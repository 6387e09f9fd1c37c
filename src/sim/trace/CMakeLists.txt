# Runs as drawings need them: the messages between processes, simulated or real. Pure.
vlog_library(trace SOURCES frames.cc messages.cc pause_finder.cc placement.cc proto_fields.cc
                     run_event.cc trace.cc
             DEPS vlog_scenario_text vlog_virtuallog vlog_rpc protobuf::libprotobuf)
# What clients asked for and were told, for the checker.
vlog_library(history SOURCES history_recorder.cc DEPS vlog_checker vlog_virtuallog)
