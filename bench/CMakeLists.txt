# Both programs generate load and measure stalls with the engine of `vlog bench`.
vlog_library(bench_rows
  SOURCES floor.cc group.cc program.cc report.cc run_on.cc swap_costs.cc
  DEPS vlog_bench_engine VirtualLogDeps::cli11)
target_include_directories(vlog_bench_rows PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
vlog_program(vlog-bench
  SOURCES bandwidth.cc bare_loglet.cc db_bench.cc fresh_process.cc latency.cc load.cc main.cc
          many.cc opened_log.cc reading.cc replica_images.cc replicas.cc startup.cc swaps.cc
          virtualization.cc
  DEPS vlog_bench_rows vlog_embedded)
vlog_program(vlog-cluster-bench
  SOURCES cluster/bare_stream.cc cluster/idle.cc cluster/main.cc cluster/memory.cc
          cluster/opened_cluster.cc cluster/progress.cc cluster/reading.cc cluster/swaps.cc
          cluster/throughput.cc cluster/unread_run.cc cluster/tls.cc cluster/scrub.cc cluster/members.cc
          cluster/service.cc ${PROJECT_SOURCE_DIR}/docs/examples/service/inventory.cc
  DEPS vlog_bench_rows vlog_member)
target_include_directories(vlog-cluster-bench PRIVATE ${PROJECT_SOURCE_DIR}/docs/examples/service)
set_source_files_properties(${PROJECT_SOURCE_DIR}/docs/examples/service/inventory.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_dependencies(vlog-cluster-bench vlogd)
vlog_cold(vlog_bench_rows vlog-cluster-bench)
vlog_fast_malloc(vlog-cluster-bench)
# The drivers of bench/busy.
add_executable(busy-vlog EXCLUDE_FROM_ALL busy_drivers/on_vlog.cc)
target_link_libraries(busy-vlog PRIVATE vlog_client)
vlog_fast_malloc(busy-vlog)
add_executable(busy-nats EXCLUDE_FROM_ALL busy_drivers/on_nats.cc)
target_link_libraries(busy-nats PRIVATE nats)
# The drivers of bench/machines. Both keep the C library's allocator, as an embedder's program does.
add_executable(machine-vlog EXCLUDE_FROM_ALL machine/on_vlog.cc)
target_link_libraries(machine-vlog PRIVATE vlog_member)
add_executable(machine-libraft EXCLUDE_FROM_ALL machine/on_libraft.cc)
target_link_libraries(machine-libraft PRIVATE raft uv)
foreach(driver machine-vlog machine-libraft)
  target_include_directories(${driver} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_compile_features(${driver} PRIVATE cxx_std_20)
endforeach()
