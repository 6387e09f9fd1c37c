add_subdirectory(bench)
add_subdirectory(console)
add_subdirectory(report)
add_executable(vlog
  access.cc
  access_commands.cc
  append.cc
  append_run.cc
  bench/beside/etcd.cc
  bench/beside/floor.cc
  bench/beside/floor_server.cc
  bench/beside/grpc_calls.cc
  bench/beside/hpack.cc
  bench/beside/peer.cc
  bench/beside/processes.cc
  bench/beside/redis.cc
  bench/beside/run.cc
  bench/beside/writer.cc
  bench/beside/zookeeper.cc
  bench/command.cc
  bench/director.cc
  bench/drawing.cc
  bench/flags.cc
  bench/follower.cc
  bench/live.cc
  bench/load.cc
  bench/machine.cc
  bench/outlet.cc
  bench/run.cc
  bench/run_files.cc
  bench/screen.cc
  bench/segment_facts.cc
  bench/swapper.cc
  cert.cc
  chain.cc
  chain_text.cc
  check.cc
  cluster.cc
  command_line.cc
  completion.cc
  console/beside.cc
  console/command.cc
  console/console.cc
  console/flags.cc
  console/order_book.cc
  console/watch.cc
  delete.cc
  control.cc
  demo/demo.cc
  demo/measure.cc
  demo/report.cc
  demo/run.cc
  demo/stage.cc
  demo/text.cc
  demo/timeline.cc
  exit_code.cc
  explain.cc
  input.cc
  json_text.cc
  log_commands.cc
  machine.cc
  main.cc
  node_commands.cc
  operate.cc
  other_commands.cc
  own_nodes.cc
  read.cc
  record_commands.cc
  report.cc
  scratch.cc
  shell.cc
  status.cc
  status_json.cc
  status_text.cc
  table.cc
  verify.cc
  wires/pipe.cc
  wires/wires.cc)
target_compile_options(vlog PRIVATE ${VLOG_WARNINGS})
vlog_precompiled(vlog)
# CLI11 costs each source that reads it twelve seconds, precompiled or not; together they pay once.
set_target_properties(vlog PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
set_source_files_properties(access_commands.cc bench/flags.cc command_line.cc completion.cc
                            console/flags.cc log_commands.cc main.cc
                            node_commands.cc other_commands.cc record_commands.cc
                            PROPERTIES UNITY_GROUP arguments)
target_compile_definitions(vlog PRIVATE VLOG_VERSION="${PROJECT_VERSION}")
target_link_libraries(vlog PRIVATE vlog_bench_core vlog_console_core vlog_embedded vlog_client
                      vlog_checker vlog_http_server
                      vlog_local_cluster vlog_report vlog_stop_signals vlog_history vlog_trace)
