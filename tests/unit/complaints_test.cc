// What a node makes of the others' words that they do not get through to it.
#include "server/complaints.h"

#include <catch2/catch.hpp>

namespace vlog::server::complaints_test {
namespace {

using std::chrono::seconds;

Instant At(int64_t second) { return Instant(seconds(second)); }

const ConnectionWord kConnected{true, "", ""};

ConnectionWord InVain(const std::string& tried) { return {false, tried, tried + ": refused"}; }

TEST_CASE("Complaints: they count once they have lasted, and while they are fresh") {
  Complaints complaints;
  CHECK(complaints.Text("a:2", "", At(100)) == "");
  for (int64_t second = 100; second < 105; ++second) {
    complaints.Note(NodeId(1), InVain("a:2"), At(second));
    complaints.Note(NodeId(3), kConnected, At(second));
    CHECK(complaints.Text("a:2", "", At(second)) == "");
  }
  complaints.Note(NodeId(1), InVain("a:2"), At(105));
  CHECK(complaints.Text("a:2", "", At(105)) ==
        "node 1 does not reach it (a:2: refused): check network.listen, network.advertise and "
        "any firewalls between the nodes");
  CHECK(complaints.Text("a:9", "", At(105)) ==
        "node 1 does not reach it (a:2: refused): it is at a:9 now; correct its address in their "
        "configuration and start them again");
  CHECK(complaints.Text("a:2", "", At(110)) == "");
  complaints.Note(NodeId(1), InVain("a:2"), At(111));
  CHECK(complaints.Text("a:2", "", At(111)) == "");
  complaints.Note(NodeId(1), kConnected, At(112));
  complaints.Note(NodeId(1), InVain("a:2"), At(117));
  CHECK(complaints.Text("a:2", "", At(117)) == "");
}

TEST_CASE("Complaints: a name that means loopback is a reason until somebody gets through") {
  Complaints complaints;
  CHECK(complaints.Text("a:2", "loopback", At(100)) == "loopback");
  complaints.Note(NodeId(1), kConnected, At(100));
  CHECK(complaints.Text("a:2", "loopback", At(101)) == "");
  for (int64_t second = 102; second < 110; ++second) {
    complaints.Note(NodeId(1), InVain("a:2"), At(second));
  }
  CHECK(complaints.Text("a:2", "loopback", At(109)) ==
        "node 1 does not reach it (a:2: refused): loopback");
}

TEST_CASE("Complaints: whoever listens on loopback by a host's name is told, nobody else") {
  env::Address loopback{"127.0.1.1", 7400};
  CHECK(NameOfLoopback({"db1", 7400}, loopback) ==
        "it is reachable only from this machine, because db1 resolves to 127.0.1.1 here: set "
        "network.listen "
        "to a non-loopback address, or to 0.0.0.0:7400 and network.advertise to the name");
  CHECK(NameOfLoopback({"db1", 7400}, {"::1", 7400}) != "");
  CHECK(NameOfLoopback({"db1", 7400}, {"10.0.0.1", 7400}) == "");
  for (const char* asked_for : {"127.0.1.1", "127.1", "localhost", "ip6-localhost", "::1"}) {
    CHECK(NameOfLoopback({asked_for, 7400}, loopback) == "");
  }
}

}  // namespace
}  // namespace vlog::server::complaints_test
