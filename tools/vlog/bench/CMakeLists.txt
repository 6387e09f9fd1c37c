# The benchmark engine: src/sim/measure on real processes. `vlog bench`, `vlog demo` and the
# programs in bench/ are its front ends.
vlog_library(bench_engine
  SOURCES arguments.cc director.cc drawing.cc live.cc live_text.cc number_set.cc onlooker.cc own_engine.cc
          plan.cc plan_file.cc rate_trial.cc result.cc result_json.cc result_text.cc run.cc screen.cc
          segment_facts.cc faults.cc operator.cc procedures.cc verdict.cc verifier.cc writers.cc beside/etcd.cc beside/floor.cc
          beside/engine_writer.cc beside/floor_server.cc beside/peer.cc
          beside/processes.cc beside/redis.cc beside/run.cc beside/writer.cc beside/zookeeper.cc
          beside/watchers.cc
          ../wires/pipe.cc ../wires/wires.cc ../output.cc ../own_nodes.cc
  DEPS vlog_client vlog_engines vlog_local_cluster vlog_measure)
vlog_can_build(with_dialog "the lean etcd client of 'vlog bench'" NEEDS vlog_etcd VirtualLogDeps::nghttp2)
if(with_dialog)
  target_sources(vlog_bench_engine PRIVATE beside/etcd_dialog.cc)
  target_link_libraries(vlog_bench_engine PUBLIC vlog_etcd VirtualLogDeps::nghttp2 PRIVATE protobuf::libprotobuf)
  target_include_directories(vlog_bench_engine SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/proto/vlog)
  target_compile_definitions(vlog_bench_engine PRIVATE VLOG_HAS_NGHTTP2)
endif()
