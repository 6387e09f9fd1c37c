# What the metastore and the loglet on etcd or ZooKeeper need of them: see engine.h.
vlog_library(engine SOURCES engine.cc key_watch.cc root.cc DEPS vlog_env)

# Each driver is built only where its client library is installed.
find_path(GRPC_INCLUDE_DIR grpcpp/grpcpp.h)
if(GRPC_INCLUDE_DIR)
  vlog_library(etcd SOURCES etcd/etcd_engine.cc etcd/grpc_client.cc PROTOS etcd/etcd.proto
               DEPS vlog_engine vlog_env_real grpc++ grpc gpr absl::synchronization)
  if(TARGET vlog_etcd AND TARGET absl::log_globals)  # Debian 12's Abseil has no logging.
    target_link_libraries(vlog_etcd PUBLIC absl::log_globals)
  endif()
endif()
find_path(ZOOKEEPER_INCLUDE_DIR zookeeper/zookeeper.h)
if(ZOOKEEPER_INCLUDE_DIR)
  vlog_library(zookeeper SOURCES zookeeper/session.cc zookeeper/zookeeper_engine.cc
               DEPS vlog_engine vlog_env_real zookeeper_mt)
endif()
