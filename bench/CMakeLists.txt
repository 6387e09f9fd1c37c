# What both programs share: groups, rows, scratch folders.
add_library(vlog_bench_rows STATIC floor.cc group.cc program.cc report.cc run_on.cc scratch.cc swap_costs.cc)
target_include_directories(vlog_bench_rows PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_options(vlog_bench_rows PUBLIC ${VLOG_WARNINGS})
target_link_libraries(vlog_bench_rows PUBLIC vlog_async)

# The embedded log; it links no server, RPC or protobuf.
add_executable(vlog-bench
  bandwidth.cc bare_loglet.cc db_bench.cc fresh_process.cc latency.cc load.cc main.cc many.cc
  opened_log.cc reading.cc replica_images.cc replicas.cc startup.cc swaps.cc virtualization.cc)
target_link_libraries(vlog-bench PRIVATE vlog_bench_rows vlog_embedded)

add_subdirectory(cluster)
