// How a program reaches an engine: etcd or ZooKeeper. See docs/operate/engines.md.
#ifndef VLOG_ENGINE_ACCESS_H_
#define VLOG_ENGINE_ACCESS_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::env {

class Env;

}  // namespace vlog::env

namespace vlog::engine {

class Engine;

// The loglet types of the engines.
inline constexpr char kEtcd[] = "etcd";
inline constexpr char kZooKeeper[] = "zookeeper";
inline bool IsEngineKind(std::string_view kind) { return kind == kEtcd || kind == kZooKeeper; }

// Tells the URL of an engine from the addresses of nodes.
inline bool IsUrl(std::string_view where) { return where.find("://") != std::string_view::npos; }

// Creates a client, which connects on first use. kInvalidArgument: what is wrong with the URL or
// with the configuration file. engine::Connect in engines/drivers.h is the usual one.
using Driver = std::function<StatusOr<std::shared_ptr<Engine>>(
    env::Env& env, const std::string& url, const std::string& config_file)>;

struct Access {
  Driver driver = nullptr;       // none: the URL of an engine is an error
  std::string config_file = {};  // certificates, login and limits; "": $VLOG_ENGINE_CONFIG, if set
};

// Calls the driver. kInvalidArgument also if there is none.
StatusOr<std::shared_ptr<Engine>> Open(env::Env& env, const std::string& url, const Access& access);

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_ACCESS_H_
