// Which certificates are taken (env/trust.h).
#include "env/trust.h"

#include <catch2/catch.hpp>

namespace vlog::env::trust_test {
namespace {

constexpr int64_t kDay = 24 * 3600 * 1000;
constexpr WallTime kNow{1'800'000'000'000};
constexpr char kNode[] = "vlog://00000000000000ab/node/3";
constexpr char kClient[] = "vlog://00000000000000ab/client/billing";

WallTime Days(int64_t days) { return WallTime{kNow.unix_millis + days * kDay}; }

Presented Shown(std::string uri, int64_t begins = -1, int64_t ends = 1) {
  Presented shown;
  shown.uris = {std::move(uri)};
  shown.serial = "c0ffee";
  shown.begins = Days(begins);
  shown.ends = Days(ends);
  return shown;
}

std::string Refusal(const Presented& shown, const TrustRules& rules) {
  StatusOr<Certificate> judged = Judge(shown, rules, kNow);
  if (judged.ok()) return "it was taken";
  CHECK(absl::IsPermissionDenied(judged.status()));
  return Message(judged.status());
}

TEST_CASE("Trust: a certificate is whom its one URI names") {
  StatusOr<Certificate> node = Judge(Shown(kNode), TrustRules(), kNow);
  REQUIRE(node.ok());
  CHECK(node->cluster == ClusterId(0xab));
  CHECK(node->kind == PeerKind::kNode);
  CHECK(node->node == NodeId(3));
  CHECK(node->serial == "c0ffee");
  CHECK(UriOf(*node) == kNode);
  StatusOr<Certificate> client = Judge(Shown(kClient), TrustRules(), kNow);
  REQUIRE(client.ok());
  CHECK(client->node == NodeId());
  CHECK(NameOf(*client) == "client/billing");
}

TEST_CASE("Trust: what names nobody, or two, is refused") {
  for (std::string uri :
       {"", "vlog://", "https://ab/node/3", "vlog://ab/node/3", "vlog://00000000000000ab/node",
        "vlog://00000000000000ab/node/", "vlog://00000000000000ab/node/03",
        "vlog://00000000000000ab/node/0", "vlog://00000000000000ab/node/4294967296",
        "vlog://00000000000000ab/ca/3", "vlog://0000000000000000/node/3",
        "vlog://00000000000000ab/client/a b", "vlog://00000000000000ab/client/a/b",
        "vlog://00000000000000ab/client/.a", "vlog://00000000000000AG/client/a"}) {
    CAPTURE(uri);
    CHECK(Refusal(Shown(uri), TrustRules()).find("was rejected") != std::string::npos);
  }
  Presented two = Shown(kNode);
  two.uris.push_back(kClient);
  CHECK(Refusal(two, TrustRules()).find("several URIs") != std::string::npos);
  two.uris.clear();
  CHECK(Refusal(two, TrustRules()).find("no URI") != std::string::npos);
}

TEST_CASE("Trust: other clusters, strangers and clients in the place of nodes are refused") {
  TrustRules rules;
  rules.cluster = ClusterId(0xab);
  CHECK(Judge(Shown(kNode), rules, kNow).ok());
  rules.cluster = ClusterId(0xac);
  CHECK(Refusal(Shown(kNode), rules).find("cluster 00000000000000ab") != std::string::npos);
  rules = TrustRules();
  rules.nodes_only = true;
  CHECK(Judge(Shown(kNode), rules, kNow).ok());
  CHECK(Refusal(Shown(kClient), rules).find("it names no node") != std::string::npos);
  Presented stranger = Shown(kNode);
  stranger.flaw = "nobody vouches for it";
  CHECK(Refusal(stranger, rules).find("nobody vouches for it") != std::string::npos);
}

TEST_CASE("Trust: dates count, and between nodes an ended certificate has its grace") {
  CHECK(Refusal(Shown(kNode, 1, 9), TrustRules()).find("check the clocks") != std::string::npos);
  CHECK(Refusal(Shown(kClient, -9, -1), TrustRules())
            .find("of client/billing was rejected: it "
                  "expired at 2027-01-14") != std::string::npos);
  CHECK(Refusal(Shown(kNode, -9, -1), TrustRules()).find("expired") != std::string::npos);
  TrustRules kind;
  kind.node_grace = std::chrono::hours(30 * 24);
  CHECK(Judge(Shown(kNode, -90, -29), kind, kNow).ok());
  CHECK(Refusal(Shown(kNode, -90, -31), kind).find("expired") != std::string::npos);
  CHECK(Refusal(Shown(kClient, -90, -1), kind).find("expired") != std::string::npos);
}

}  // namespace
}  // namespace vlog::env::trust_test
