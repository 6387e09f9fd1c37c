# What the bench measures, decides and says; pure. What runs is a part of vlog itself.
vlog_library(bench_core
  SOURCES ../output.cc ack_samples.cc ack_series.cc arguments.cc judge.cc latency.cc live_text.cc
          measure.cc number_set.cc open_loop.cc pause_finder.cc plan.cc plan_file.cc result.cc result_json.cc
          result_text.cc verifier.cc
  DEPS vlog_base vlog_scenario_text)
