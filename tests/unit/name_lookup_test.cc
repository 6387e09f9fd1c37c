// Names that are slow to look up, no longer known, or mean several addresses.
#include "env/real/name_lookup.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <future>

#include "contract/net_world.h"
#include "env/real/real_network.h"

namespace vlog::env::name_lookup_test {
namespace {

using std::chrono::milliseconds;
using testing::NetWorld;

IpAddresses Ips(const std::vector<std::string>& texts) {
  IpAddresses addresses;
  for (const std::string& text : texts) addresses.push_back(boost::asio::ip::make_address(text));
  return addresses;
}

StatusOr<IpAddresses> Find(NetWorld& world, NameLookup& names, const std::string& host,
                           Instant deadline = Instant::Max()) {
  auto found = world.Run(0, names.Find(host, deadline));
  REQUIRE(found.has_value());
  return *found;
}

TEST_CASE("Names: a slow lookup holds up no other name, and its answer counts when it comes") {
  std::unique_ptr<NetWorld> world = testing::NewRealNetWorld();
  async::Scheduler& scheduler = world->env(0).scheduler();
  std::promise<void> release;
  std::shared_future<void> released = release.get_future().share();
  NameLookup names(scheduler, [released](const std::string& host) -> StatusOr<IpAddresses> {
    if (host == "slow") released.wait();
    return Ips({host == "slow" ? "10.0.0.1" : "10.0.0.2"});
  });
  StatusOr<IpAddresses> slow = Find(*world, names, "slow", scheduler.Now() + milliseconds(20));
  CHECK(DisconnectOf(slow.status()) == Disconnect::kSilent);
  CHECK(*Find(*world, names, "quick") == Ips({"10.0.0.2"}));
  CHECK(*Find(*world, names, "::1") == Ips({"::1"}));
  release.set_value();
  CHECK(*Find(*world, names, "slow") == Ips({"10.0.0.1"}));
}

TEST_CASE("Names: one that cannot be looked up any more means what it meant") {
  std::unique_ptr<NetWorld> world = testing::NewRealNetWorld();
  auto asked = std::make_shared<std::atomic<int>>(0);
  auto error = DisconnectError(Disconnect::kUnreachable, "no such name");
  NameLookup names(world->env(0).scheduler(),
                   [asked, error](const std::string& host) -> StatusOr<IpAddresses> {
                     if (++*asked > 1 || host != "node") return error;
                     return Ips({"10.0.0.1"});
                   });
  CHECK(*Find(*world, names, "node") == Ips({"10.0.0.1"}));
  CHECK(Find(*world, names, "other").status() == error);
  world->Settle(0, NameLookup::kFresh);
  CHECK(*Find(*world, names, "node") == Ips({"10.0.0.1"}));
  CHECK(world->RunUntil([&] { return *asked == 3; }));
}

// Listens and never answers: its queue is full.
class SilentPort {
 public:
  SilentPort(const std::string& ip, uint16_t port) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(port);
    REQUIRE(::inet_pton(AF_INET, ip.c_str(), &at.sin_addr) == 1);
    for (int& socket : sockets_) socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    REQUIRE(::bind(sockets_[0], reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
    REQUIRE(::listen(sockets_[0], 0) == 0);
    for (int i = 1; i < 4; ++i) ::connect(sockets_[i], reinterpret_cast<sockaddr*>(&at), sizeof at);
  }
  ~SilentPort() {
    for (int socket : sockets_) ::close(socket);
  }

 private:
  int sockets_[4];
};

TEST_CASE("Names: a silent address does not hide a good one that follows") {
  std::unique_ptr<NetWorld> world = testing::NewRealNetWorld();
  auto listening = world->Run(0, world->env(0).network().Listen({"127.0.0.1", 0}));
  REQUIRE((listening.has_value() && listening->ok()));
  uint16_t port = (**listening)->address().port;
  SilentPort silent("127.0.0.2", port);
  RealNetwork network(world->env(0).scheduler(), [](const std::string&) {
    return StatusOr<IpAddresses>(Ips({"127.0.0.2", "127.0.0.1"}));
  });
  auto connected = world->Run(0, network.Connect({"node", port}, Instant::Max()));
  REQUIRE((connected.has_value() && connected->ok()));
  CHECK((**connected)->remote() == "127.0.0.1:" + std::to_string(port));
}

}  // namespace
}  // namespace vlog::env::name_lookup_test
