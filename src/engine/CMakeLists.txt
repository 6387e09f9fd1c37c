# What the metastore and the loglet on etcd or ZooKeeper need of them: see engine.h.
vlog_library(engine SOURCES engine.cc key_watch.cc root.cc DEPS vlog_env)

# The messages are an object of their own, so that a program can use them without gRPC.
set_source_files_properties(${PROJECT_BINARY_DIR}/proto/vlog/engine/etcd/etcd.pb.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# Each driver is built only where its client library is installed.
vlog_library(etcd SOURCES etcd/etcd_engine.cc etcd/grpc_client.cc PROTOS etcd/etcd.proto
             DEPS vlog_engine vlog_env_real VirtualLogDeps::grpc absl::synchronization)
if(TARGET vlog_etcd AND TARGET absl::log_globals)  # Debian 12's Abseil has no logging.
  target_link_libraries(vlog_etcd PUBLIC absl::log_globals)
endif()
# gRPC's headers use absl::Mutex. A shared Abseil that was built with NDEBUG links only with such code.
function(vlog_suit_abseil)
  get_target_property(installed absl::synchronization IMPORTED)
  if(NOT installed)
    return()
  endif()
  string(MAKE_C_IDENTIFIER "VIRTUALLOG_MUTEX_LINKS_${absl_DIR}" links)
  if(NOT DEFINED ${links})
    set(CMAKE_TRY_COMPILE_TARGET_TYPE EXECUTABLE)
    file(CONFIGURE OUTPUT mutex_probe.cc
         CONTENT "#undef NDEBUG\n#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }\n")
    try_compile(${links} ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR}/mutex_probe.cc
                LINK_LIBRARIES absl::synchronization)
  endif()
  if(NOT ${links})
    target_compile_definitions(vlog_etcd PRIVATE NDEBUG)
    set_target_properties(vlog_etcd PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  endif()
endfunction()
if(TARGET vlog_etcd)
  vlog_suit_abseil()
endif()
vlog_library(zookeeper SOURCES zookeeper/session.cc zookeeper/zookeeper_engine.cc
             DEPS vlog_engine vlog_env_real VirtualLogDeps::zookeeper)
