// Three nodes, a writer and readers with clients of their own. All times are simulated.
#ifndef VLOG_TESTS_SCENARIO_READING_WORLD_H_
#define VLOG_TESTS_SCENARIO_READING_WORLD_H_

#include <list>

#include "scenario/access_world.h"
#include "scenario/loaded_world.h"

namespace vlog::testing::reading {

using loaded::Kinds;
using std::chrono::milliseconds;
using std::chrono::seconds;

inline auto Protocols() {
  return Catch::Generators::values<std::string>({"sequencer", "raft", "paxos"});
}

// Each record begins with its LSN.
struct Follower {
  Follower(virtuallog::SharedLog& log, Lsn from)
      : log(log), reader(log.NewReader(from)), next(from.value()) {}

  void Start(uint64_t until = UINT64_MAX) { ended = StartTask(log.env(), Run(until)); }
  Task<Status> Run(uint64_t until) {
    while (next < until) {
      if (by_position) reader = nullptr;
      if (by_position) reader = log.NewReader(Lsn(next));
      if (by_position && !times.empty()) reader->set_continues();
      StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
      if (absl::IsUnavailable(item.status())) continue;
      VLOG_CO_RETURN_IF_ERROR(item);
      if (item->gap) co_return absl::OutOfRangeError("a gap");
      bool right = true;
      for (const virtuallog::RecordRun& run : item->runs) {
        run.ForEach([&](Lsn at, std::string_view record) {
          right = right && at == Lsn(next) && record.starts_with(absl::StrCat(next++, " "));
          times.push_back(log.env().scheduler().Now());
        });
      }
      if (!right) co_return absl::DataLossError("a skip or a repeat");
    }
    co_return absl::OkStatus();
  }
  [[nodiscard]] Status status() const { return ended->value_or(absl::OkStatus()); }

  virtuallog::SharedLog& log;
  std::unique_ptr<virtuallog::Reader> reader;
  uint64_t next;
  bool by_position = false;  // as the blocking and C interfaces read
  std::vector<Instant> times;
  Outcome<Status> ended;
};

// Node 1 leads the log "a".
struct World {
  explicit World(const std::string& kind, bool tls = false,
                 const std::function<void(NodeWorld&)>& prepare = nullptr)
      : nodes(1), tls(tls) {
    for (uint64_t node = 1; tls && node <= 3; ++node)
      nodes.fabric.SetCertificate(NodeWorld::Host(node),
                                  CertificateOf(env::PeerKind::kNode, std::to_string(node)));
    if (prepare) prepare(nodes);
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    if (tls) AdmitAllClients(nodes);
    user = &Join("user", env::PeerKind::kOperator);
    log = user->Run(user->cluster->CreateLog("a", lifecycle::OfKind(kind))).value();
    appender = log->NewAppender();
  }
  World(const World&) = delete;
  World& operator=(const World&) = delete;
  ~World() {
    for (Person& each : people) each.env->Crash();
  }

  Person& Join(const std::string& host, env::PeerKind kind = env::PeerKind::kClient) {
    if (tls) nodes.fabric.SetCertificate(host, CertificateOf(kind, host));
    people.emplace_back(nodes, host).Connect(1);
    return people.back();
  }
  // Its host is then people.back(). With `near`, the other nodes are 5 ms further away.
  Follower& NewFollower(const std::string& host, uint64_t near = 0) {
    for (uint64_t node = 1; near != 0 && node <= 3; ++node) {
      if (node != near) nodes.fabric.AddDelay(host, NodeWorld::Host(node), milliseconds(5));
    }
    Person& person = Join(host);
    return followers.emplace_back(*person.Run(person.cluster->OpenLog("a")).value(), Lsn());
  }
  // It has read all, and waits on a subscription.
  Follower& Subscribed(uint64_t near = 0) {
    Follower& follower = NewFollower("reader", near);
    follower.Start();
    Write(1);
    nodes.RunFor(seconds(6));
    REQUIRE(follower.next == sent);
    REQUIRE(Stats(near).streams == 1);
    return follower;
  }

  void Send(size_t bytes = 100) {
    appender->Append(absl::StrCat(sent++, " ", std::string(bytes, 'x')),
                     [this](const StatusOr<Lsn>& at) {
                       if (at.ok()) acked.push_back(now());
                     });
  }
  // Each is a batch of its own.
  void Write(int records, size_t bytes = 100) {
    for (; records > 0; --records) {
      Send(bytes);
      REQUIRE(nodes.RunUntil([this] { return acked.size() == sent; }));
    }
  }
  void Swap(const std::string& kind) { REQUIRE(user->Run(log->Reconfigure({.kind = kind})).ok()); }
  // How long it takes until the follower has all records.
  Duration CatchUp(const Follower& follower) {
    const Instant began = now();
    nodes.RunUntil([&] { return follower.next >= sent || follower.ended->has_value(); });
    REQUIRE(follower.status() == absl::OkStatus());
    REQUIRE(follower.next == sent);
    return now() - began;
  }
  void CutOff(uint64_t node) {
    for (uint64_t other : {node % 3 + 1, (node + 1) % 3 + 1}) {
      nodes.fabric.Cut(NodeWorld::Host(node), NodeWorld::Host(other));
      nodes.fabric.Cut(NodeWorld::Host(other), NodeWorld::Host(node));
    }
  }
  // 0: of all nodes.
  rpc::ServerStats Stats(uint64_t only = 0) {
    rpc::ServerStats sum;
    for (uint64_t node : {1, 2, 3}) {
      if ((only != 0 && node != only) || nodes.node(node) == nullptr) continue;
      const rpc::ServerStats own = nodes.node(node)->status().rpc;
      sum.streams += own.streams;
      sum.pushed_bytes += own.pushed_bytes;
      sum.bytes += own.bytes;
    }
    return sum;
  }
  [[nodiscard]] Instant now() const { return nodes.world.now(); }

  NodeWorld nodes;
  const bool tls;
  std::list<Person> people;
  std::list<Follower> followers;
  Person* user = nullptr;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
  uint64_t sent = 0;
  std::vector<Instant> acked;
};

// What the readers of this process have buffered or given as credit.
inline size_t ReadAheadOf(Person& person) {
  // NOLINTNEXTLINE(*-const-cast): it exists already, so nothing changes.
  auto& factory = const_cast<loglets::LogletFactory&>(person.cluster->factory());
  return *factory.budget(person.env->scheduler()).read_ahead;
}

}  // namespace vlog::testing::reading

#endif  // VLOG_TESTS_SCENARIO_READING_WORLD_H_
