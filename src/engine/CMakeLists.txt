# What the metastore and the loglet on etcd or ZooKeeper need of them: see engine.h.
vlog_library(engine SOURCES engine.cc key_watch.cc root.cc DEPS vlog_env)
