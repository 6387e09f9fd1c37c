// The driver for ZooKeeper 3.5 and later. A folder of keys is one znode below the prefix, with ':'
// for each '/': the key "chains/orders" is PREFIX/chains:/orders.
#ifndef VLOG_ENGINE_ZOOKEEPER_ZOOKEEPER_ENGINE_H_
#define VLOG_ENGINE_ZOOKEEPER_ZOOKEEPER_ENGINE_H_

#include <memory>

#include "engine/engine.h"

namespace vlog::engine {

// It connects on first use. With a login, only that user may read or write what it creates.
std::unique_ptr<Engine> NewZooKeeperEngine(env::Env& env, Location location);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ZOOKEEPER_ZOOKEEPER_ENGINE_H_
