# The cluster against etcd, and under faults. etcd is loaded over gRPC; without it, which building and
# testing must not need, the program is built all the same and says what is missing.
find_path(GRPCPP_INCLUDE grpcpp/generic/generic_stub.h)
find_library(GRPCPP_LIBRARY grpc++)
find_library(GRPC_LIBRARY grpc)
find_library(GPR_LIBRARY gpr)
set(VIRTUALLOG_BENCH_ETCD AUTO CACHE STRING "vlog-cluster-bench loads etcd over gRPC: ON, OFF, AUTO (if gRPC is there)")
set(with_etcd ${VIRTUALLOG_BENCH_ETCD})
if(with_etcd STREQUAL AUTO)
  if(GRPCPP_INCLUDE AND GRPCPP_LIBRARY AND GRPC_LIBRARY AND GPR_LIBRARY)
    set(with_etcd ON)
  else()
    set(with_etcd OFF)
  endif()
endif()

add_library(vlog_bench_etcd STATIC ack_tally.cc etcd_nodes.cc)
target_link_libraries(vlog_bench_etcd PUBLIC vlog_bench_rows vlog_local_cluster)
if(with_etcd)
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
  file(MAKE_DIRECTORY ${generated})
  add_custom_command(OUTPUT ${generated}/etcd_kv.pb.cc ${generated}/etcd_kv.pb.h
                     COMMAND protobuf::protoc --proto_path=${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${generated}
                             ${CMAKE_CURRENT_SOURCE_DIR}/etcd_kv.proto
                     DEPENDS etcd_kv.proto VERBATIM)
  add_library(vlog_bench_etcd_proto STATIC ${generated}/etcd_kv.pb.cc ${generated}/etcd_kv.pb.h)
  target_compile_options(vlog_bench_etcd_proto PRIVATE -w)
  target_include_directories(vlog_bench_etcd_proto SYSTEM PUBLIC ${generated})
  target_link_libraries(vlog_bench_etcd_proto PUBLIC protobuf::libprotobuf)
  target_sources(vlog_bench_etcd PRIVATE etcd_client.cc)
  target_include_directories(vlog_bench_etcd SYSTEM PRIVATE ${GRPCPP_INCLUDE})
  target_link_libraries(vlog_bench_etcd PRIVATE vlog_bench_etcd_proto ${GRPCPP_LIBRARY} ${GRPC_LIBRARY}
                        ${GPR_LIBRARY} absl::synchronization)
else()
  target_sources(vlog_bench_etcd PRIVATE etcd_client_absent.cc)
endif()

add_executable(vlog-cluster-bench
  ack_load.cc bare_stream.cc degraded.cc fault_row.cc flood.cc idle.cc kill.cc kinds.cc main.cc memory.cc moves.cc
  opened_cluster.cc pairs.cc pause.cc process.cc reading.cc sides.cc speed.cc
  swaps.cc tls.cc)
target_link_libraries(vlog-cluster-bench PRIVATE vlog_bench_etcd vlog_client vlog_loglet_sequencer)
# It runs the nodes as processes of their own.
add_dependencies(vlog-cluster-bench vlogd)
