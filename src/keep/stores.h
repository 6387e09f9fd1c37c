// How a program reaches the object stores that hold archives. See docs/operate/archive.md.
// It includes no Asio header, because embedded/blocking_log.h includes it.
#ifndef VLOG_KEEP_STORES_H_
#define VLOG_KEEP_STORES_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace vlog::env {
class Env;
}  // namespace vlog::env

namespace vlog::keep {

// A table [stores.NAME] of a configuration file.
struct StoreConfig {
  std::string url;  // "file:///FOLDER" or "s3://BUCKET/PREFIX"; the rest is for S3
  std::string endpoint = {};
  std::string region = "us-east-1";
  bool path_style = true;
  std::string ca_file = {};
  std::string credentials_file = {};
  friend bool operator==(const StoreConfig&, const StoreConfig&) = default;
};
using Stores = std::map<std::string, StoreConfig>;

class Archiver;

// archive::Connect in archive/connect.h is the usual one. `stores` outlives the result and may
// change between calls; null means the file stores.toml on the Env's disk.
using Driver = std::function<std::shared_ptr<Archiver>(env::Env& env, const Stores* stores)>;

}  // namespace vlog::keep

#endif  // VLOG_KEEP_STORES_H_
