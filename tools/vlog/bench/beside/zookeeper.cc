// ZooKeeper: setData requests, to the leader.
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

class ZooKeeperPeer final : public Peer {
 public:
  std::string name() const override { return "zookeeper"; }
  std::string program() const override { return "zkServer.sh"; }
  std::string other_folder() const override { return "/usr/share/zookeeper/bin"; }
  std::string installed_by() const override { return "apt-get install zookeeper"; }

  std::vector<Server> Servers(const Place& place) const override {
    std::string all;
    for (size_t i = 0; i < kServers; ++i) {
      absl::StrAppend(&all, "server.", i + 1, "=", place.AddressOf(i, 1), ":", place.PortOf(i, 2),
                      "\n");
    }
    std::vector<Server> servers;
    for (size_t i = 0; i < kServers; ++i) {
      std::string folder = place.FolderOf(i);
      Server server;
      server.files = {{"data/myid", std::to_string(i + 1)},
                      {"zoo.cfg", absl::StrCat("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=",
                                               folder, "/data\nclientPortAddress=127.0.0.1\n",
                                               "clientPort=", place.PortOf(i), "\n",
                                               "maxClientCnxns=0\nadmin.enableServer=false\n",
                                               "4lw.commands.whitelist=srvr\n", all)}};
      // Records of a whole MiB are more than it takes by default.
      server.words = {"/usr/bin/env",
                      "JMXDISABLE=true",
                      "ZOO_LOG_DIR=" + folder,
                      "JVMFLAGS=-Dzookeeper.root.logger=WARN,CONSOLE -Djute.maxbuffer=4194304",
                      place.program,
                      "start-foreground",
                      folder + "/zoo.cfg"};
      servers.push_back(std::move(server));
    }
    return servers;
  }

  std::string HealthQuestion() const override { return "srvr"; }
  Health ReadHealth(std::string_view answer) const override {
    Health health;
    std::string_view mode = Between(answer, "Mode: ", "\n");
    health.leads = mode == "leader";
    health.ready = health.leads || mode == "follower";
    health.version = Between(answer, "Zookeeper version: ", "-,\n");
    return health;
  }

  std::string scheme() const override { return "zk"; }
  std::string Terms(const std::string&) const override {
    return "an ensemble of three with default settings; setData to the leader, fsynced by a "
           "majority";
  }
};

}  // namespace

const Peer& ZooKeeper() {
  static const ZooKeeperPeer zookeeper;
  return zookeeper;
}

}  // namespace vlog::cli::bench::beside
