// Clusters whose nodes and clients have certificates, in the simulated world: ends, clocks, and the
// way from plain connections to protected ones.
#include <catch2/catch.hpp>

#include "scenario/operator_world.h"

namespace vlog::testing::certificates_test {
namespace {

using std::chrono::seconds;

constexpr Duration kDay = std::chrono::hours(24);
constexpr WallTime kEpoch{1'700'000'000'000};  // where the machines' clocks begin
constexpr env::SimTls kRequired{false, 30 * kDay};
constexpr env::SimTls kBoth{true, 30 * kDay};

// Three nodes that may get certificates.
struct SecureWorld : NodeWorld {
  explicit SecureWorld(uint64_t seed) : NodeWorld(seed) {}

  void Give(const std::string& host, env::PeerKind kind, const std::string& name, Duration lasts) {
    auto certificate = std::make_shared<env::Certificate>();
    certificate->cluster = cluster();
    certificate->kind = kind;
    certificate->name = name;
    if (kind == env::PeerKind::kNode) certificate->node = NodeId(std::stoull(name));
    auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(lasts).count();
    certificate->ends = WallTime{kEpoch.unix_millis + millis};
    fabric.SetCertificate(host, std::move(certificate));
  }
  void GiveNode(uint64_t node, Duration lasts) {
    Give(Host(node), env::PeerKind::kNode, std::to_string(node), lasts);
  }
  void StartWith(uint64_t node, env::SimTls rules) {
    Start(node);
    env(node).SetTls(rules);
  }
  void Begin(Duration lasts) {
    for (uint64_t node : {1, 2, 3}) GiveNode(node, lasts);
    for (uint64_t node : {1, 2, 3}) StartWith(node, kRequired);
  }
  void PassDays(int days) {
    for (uint64_t node : {1, 2, 3}) SetWallClockError(node, days * kDay);
  }
};

// A user of the log "a".
struct User : Person {
  User(SecureWorld& nodes, const std::string& host) : Person(nodes, host) {}
  User(SecureWorld& nodes, const std::string& host, Duration lasts) : Person(nodes, host) {
    nodes.Give(host, env::PeerKind::kOperator, host, lasts);
    env->SetTls(kRequired);
  }
  Status Open() {
    client::ClusterOptions options;
    options.seeds = {NodeWorld::AddressOf(1)};
    auto found = Run(client::Cluster::ConnectOn(env, std::move(options)));
    VLOG_RETURN_IF_ERROR(found);
    cluster = *std::move(found);
    auto log = Run(cluster->OpenOrCreateLog("a"));
    VLOG_RETURN_IF_ERROR(log);
    appender = (*log)->NewAppender();
    return absl::OkStatus();
  }
  // False: not acknowledged after a while.
  bool Append() {
    auto appended = StartTask(*env, appender->Append("x"));
    return nodes.RunUntil([&] { return appended->has_value(); }) && (*appended)->ok();
  }
  std::unique_ptr<virtuallog::Appender> appender;
};

TEST_CASE("Certificates: nodes whose certificates have ended go on, and find each other again") {
  SecureWorld cluster(1);
  cluster.Begin(kDay);
  REQUIRE(cluster.AwaitJoined());
  User user(cluster, "user", 100 * kDay);
  REQUIRE(user.Open().ok());
  REQUIRE(user.Append());
  cluster.PassDays(2);
  cluster.RunFor(seconds(10));
  CHECK(user.Append());
  for (uint64_t node : {1, 2, 3}) cluster.Crash(node);
  for (uint64_t node : {1, 2, 3}) cluster.StartWith(node, kRequired);
  CHECK(cluster.AwaitJoined());
  // The grace ends as well; new certificates help without a restart.
  for (uint64_t node : {1, 2, 3}) cluster.Crash(node);
  cluster.PassDays(40);
  for (uint64_t node : {1, 2, 3}) cluster.StartWith(node, kRequired);
  CHECK(!cluster.AwaitJoined());
  for (uint64_t node : {1, 2, 3}) cluster.GiveNode(node, 100 * kDay);
  CHECK(cluster.AwaitJoined());
}

TEST_CASE("Certificates: clocks that are a day apart keep nobody out") {
  SecureWorld cluster(2);
  cluster.SetWallClockError(1, kDay);
  cluster.SetWallClockError(3, -kDay);
  cluster.Begin(10 * kDay);
  CHECK(cluster.AwaitJoined());
  User user(cluster, "user", 10 * kDay);
  REQUIRE(user.Open().ok());
  CHECK(user.Append());
}

TEST_CASE("Certificates: a client's connections end with its certificate, and another one helps") {
  SecureWorld cluster(3);
  cluster.Begin(100 * kDay);
  REQUIRE(cluster.AwaitJoined());
  User user(cluster, "user", kDay);
  REQUIRE(user.Open().ok());
  REQUIRE(user.Append());
  cluster.RunFor(seconds(GENERATE(0, 4, 7)));  // an idle connection rests
  cluster.PassDays(2);
  cluster.RunFor(seconds(5));
  auto appended = StartTask(*user.env, user.appender->Append("late"));
  cluster.RunFor(seconds(20));
  CHECK((!appended->has_value() || !(*appended)->ok()));
  cluster.Give("user", env::PeerKind::kOperator, "user", 100 * kDay);
  REQUIRE(cluster.RunUntil([&] { return appended->has_value(); }));
  CHECK(user.Append());
}

TEST_CASE("Certificates: calls during the handshake with a renewed certificate wait for it") {
  SecureWorld cluster(GENERATE(1, 2, 3));
  cluster.Begin(100 * kDay);
  REQUIRE(cluster.AwaitJoined());
  User user(cluster, "user", kDay);
  REQUIRE(user.Open().ok());
  cluster.PassDays(2);
  cluster.RunFor(seconds(20));
  for (int i = 0; i < 5; ++i) REQUIRE_FALSE(user.Run(user.cluster->metastore().List()).ok());
  SECTION("It is renewed during the pause after a refusal") {}
  SECTION("It is renewed during a handshake with the expired one") {
    cluster.RunFor(seconds(60));
    StartTask(*user.env, user.cluster->metastore().List());
    cluster.RunFor(std::chrono::microseconds(GENERATE(10, 100, 300)));
  }
  cluster.Give("user", env::PeerKind::kOperator, "user", 100 * kDay);
  std::vector calls{StartTask(*user.env, user.cluster->metastore().List())};
  while (calls.size() < 20) {
    cluster.RunFor(std::chrono::microseconds(100));
    calls.push_back(StartTask(*user.env, user.cluster->metastore().List()));
  }
  for (const auto& call : calls) {
    REQUIRE(cluster.RunUntil([&] { return call->has_value(); }));
    CHECK(call->value().status() == absl::OkStatus());
  }
}

TEST_CASE("Certificates: a cluster gets them while it is used, and then takes nobody without") {
  uint64_t seed = GENERATE(range(1, 5));
  CAPTURE(seed);
  SecureWorld cluster(seed);
  cluster.StartAll();
  REQUIRE(cluster.AwaitJoined());
  User plain(cluster, "plain");
  REQUIRE(plain.Open().ok());
  REQUIRE(plain.Append());
  for (uint64_t node : {1, 2, 3}) {
    cluster.Crash(node);
    cluster.GiveNode(node, 100 * kDay);
    cluster.StartWith(node, kBoth);
    REQUIRE(cluster.AwaitJoined());
    CHECK(plain.Append());
  }
  User user(cluster, "user", 100 * kDay);
  REQUIRE(user.Open().ok());
  CHECK(user.Append());
  for (uint64_t node : {1, 2, 3}) cluster.env(node).SetTls(kRequired);
  cluster.RunFor(seconds(5));
  CHECK(user.Append());
  Status late = User(cluster, "late").Open();
  CHECK(absl::IsPermissionDenied(late));
  CHECK(Message(late).find("TLS is needed here") != std::string::npos);
  // Back in the same way.
  for (uint64_t node : {1, 2, 3}) cluster.env(node).SetTls(kBoth);
  CHECK(User(cluster, "later").Open().ok());
}

}  // namespace
}  // namespace vlog::testing::certificates_test
