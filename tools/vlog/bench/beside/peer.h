// What the bench has to know of a server of somebody else, to start three of it and to load them.
// Pure.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_PEER_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_PEER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vlog/bench/beside/dialog.h"

namespace vlog::cli::bench::beside {

inline constexpr size_t kServers = 3;
inline constexpr size_t kPortsEach = 3;  // the first one is for clients
// So that $VLOG_ENGINE_CONFIG, which is for another engine, does not apply.
inline constexpr char kNoEngineConfig[] = "/dev/null";

// One of the three, as it is to be started.
struct Server {
  std::vector<std::string> words;                            // the program and its arguments
  std::vector<std::pair<std::string, std::string>> files{};  // name in its folder, and content
};

// Where the three are.
struct Place {
  std::string program;          // with its folder
  std::string folder;           // server i has the folder i in it, from 0
  std::vector<uint16_t> ports;  // kPortsEach for each server

  std::string FolderOf(size_t server) const;
  uint16_t PortOf(size_t server, size_t which = 0) const {
    return ports[server * kPortsEach + which];
  }
  std::string AddressOf(size_t server, size_t which = 0) const;
};

// What a server says of itself.
struct Health {
  bool ready = false;  // it takes part in all that the three do
  bool leads = false;  // writes go there
  std::string version = {};
};

class Peer {
 public:
  virtual ~Peer() = default;

  virtual std::string name() const = 0;
  // The program is looked for on PATH, then in `other_folder`. "": this program itself.
  virtual std::string program() const = 0;
  virtual std::string other_folder() const { return ""; }
  // What brings it: "apt-get install etcd-server".
  virtual std::string installed_by() const = 0;

  virtual std::vector<Server> Servers(const Place& place) const = 0;
  // A server answers this on its first port.
  virtual std::string HealthQuestion() const = 0;
  // `answer`: as much of it as has come.
  virtual Health ReadHealth(std::string_view answer) const = 0;

  // Whether records go to the server that leads, which sees to their copies. Else they go to all
  // three, and are stored when two of them have them.
  virtual bool copies() const { return true; }
  // How many connections to a server carry the load of so many writers best.
  virtual uint32_t ConnectionsFor(uint32_t writers) const { return writers; }
  // Of its URL, if it is an engine.
  virtual std::string scheme() const { return ""; }
  // Without a Dialog, it is written through its engine's driver.
  virtual bool has_dialog() const { return scheme().empty(); }
  // Whether it gets the readers too.
  virtual bool watches() const { return false; }
  // Of one connection to `address`; `writer`: its number, from 0.
  virtual std::unique_ptr<Dialog> NewDialog(const std::string& /*address*/,
                                            const std::string& /*version*/,
                                            uint32_t /*writer*/) const {
    return nullptr;
  }
  // With which settings it ran, and what it has done when it acknowledges: a sentence.
  virtual std::string Terms(const std::string& version) const = 0;
};

const Peer& Etcd();
const Peer& Redis();
const Peer& ZooKeeper();
// No server of anybody: what the machine gives to three processes that write and sync what has
// arrived, without any protocol.
const Peer& Floor();
// The same with files that grow instead of being overwritten: the baseline of an untrimmed log.
const Peer& GrowingFloor();

// All of them, in the order in which they are offered.
const std::vector<const Peer*>& Peers();
// REQUIRES: there is one of this name.
const Peer& PeerNamed(const std::string& name);

// What stands between `before` and the next of the letters `end`; "" if `before` is not there.
std::string_view Between(std::string_view text, std::string_view before, std::string_view end);

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_PEER_H_
