// Each coroutine of the application headers is cancelled after each step of its process, with and
// without an outage. It must return at once, with a status that is true.
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <catch2/catch.hpp>

#include "client/cluster_admin.h"
#include "client/process.h"
#include "consume/catalog.h"
#include "consume/lease.h"
#include "consume/lease_holder.h"
#include "embedded/directory.h"
#include "scenario/command_world.h"
#include "scenario/full_size.h"
#include "smr/replica.h"

namespace vlog::testing::cancellation_test {
namespace {

using virtuallog::SharedLog;

// It must not be used once `*gone` is true.
struct Counter final : smr::SmallMachine {
  explicit Counter(std::shared_ptr<bool> gone) : gone(std::move(gone)) {}
  [[nodiscard]] std::string name() const override { return "counter"; }
  [[nodiscard]] uint32_t known_version() const override { return 1; }
  std::string Apply(const smr::Entry& /*entry*/) override {
    CHECK_FALSE(*gone);
    return std::to_string(++total);
  }
  [[nodiscard]] std::string Save() const override { return std::to_string(total); }
  Status Restore(std::string_view saved) override {
    CHECK_FALSE(*gone);
    total = std::stoi(std::string(saved));
    return absl::OkStatus();
  }
  std::shared_ptr<bool> gone;
  int total = 0;
};

template <typename T>
Task<Status> StatusOf(Task<T> task) {
  if constexpr (std::is_void_v<T>) {
    co_await std::move(task);
    co_return absl::OkStatus();
  } else if constexpr (std::is_same_v<T, consume::ConsumerInfo>) {
    const T info = co_await std::move(task);
    co_return info.problem;
  } else {
    const T result = co_await std::move(task);
    co_return vlog::internal::ToStatus(result);
  }
}

template <typename T>
Task<Status> Into(T* target, Task<StatusOr<T>> task) {
  StatusOr<T> result = co_await std::move(task);
  if (result.ok()) *target = std::move(*result);
  co_return result.status();
}

// One call that can be cancelled.
class Call {
 public:
  Call(const boost::asio::any_io_executor& executor, Task<Status> task) {
    auto done = [this](const std::exception_ptr& thrown, Status status) {
      CHECK(thrown == nullptr);
      result = std::move(status);
    };
    boost::asio::co_spawn(executor, Run(std::move(task)),
                          boost::asio::bind_cancellation_slot(signal_.slot(), done));
  }
  void Cancel() {
    if (!result) signal_.emit(boost::asio::cancellation_type::terminal);
  }

  bool begun = false;
  std::optional<Status> result;

 private:
  Task<Status> Run(Task<Status> task) {
    begun = true;
    co_return co_await std::move(task);
  }
  boost::asio::cancellation_signal signal_;
};

// The log "a" with three records, in a cluster or a directory, and what a row opens beside it.
struct Stage {
  explicit Stage(bool on_cluster) {
    if (!on_cluster) directory = *Run(embedded::Directory::OpenOn(world.person.env, {}));
    store = on_cluster ? static_cast<virtuallog::LogStore*>(&world.cluster()) : directory.get();
    log = *Run(store->OpenLog("a", /*create=*/true));
    appender = log->NewAppender();
    for (const char* record : {"0", "1", "2"}) REQUIRE(Run(appender->Append(record)).ok());
  }
  ~Stage() {
    world.person.env->Crash();
    for (Person* each : {&other, &peer}) each->env->Crash();
  }

  template <typename T>
  T Run(Task<T> task) {
    return world.person.Run(std::move(task));
  }
  void Run(Task<void> task) { Run(StatusOf(std::move(task))).IgnoreError(); }
  [[nodiscard]] Instant Now() const { return world.nodes.world.now(); }
  client::Cluster& cluster() { return world.cluster(); }

  void OpenReplica() {
    states = *Run(store->OpenLog("m", /*create=*/true));
    replica = *Run(smr::Replica::Start(*states, *counter, {.sessions = true}));
    session = *Run(replica->OpenSession());
    REQUIRE(Run(replica->Propose("first")).ok());
  }
  void OpenConsumer() { consumer = *Run(consume::Consumer::Open(*store, "a", {.name = "c"})); }
  void Deliver() {
    OpenConsumer();
    REQUIRE(Run(consumer->Next(Instant::Max())).ok());
  }
  void OpenLease() { lease = *Run(consume::Lease::Open(*store, "l", seconds(10))); }
  void OpenSockets() {
    acceptor = *peer.Run(server.Listen("peer:80"));
    socket = *other.Run(process.Connect("peer:80"));
    served = *peer.Run(acceptor->Accept());
  }
  // A callback that must not run after the call has returned.
  auto Callback() {
    return [returned = returned](auto&&...) {
      CHECK_FALSE(*returned);
      return true;
    };
  }

  // All that a call can change.
  std::string State() {
    std::string text;
    const std::vector<std::string> names = *Run(store->Logs());
    for (const std::string& name : names) {
      text += "; " + name;
      if (name != "a") continue;
      const auto chain = *Run(log->ReadChain());
      absl::StrAppend(&text, " ", Run(log->TrimPoint())->value(), " ",
                      Run(log->CheckTail())->value(), " ", chain->last().index.value(), " ",
                      chain->keeping() != nullptr);
    }
    const std::vector<consume::ConsumerInfo> consumers = *Run(consume::ListConsumers(*store, ""));
    for (const consume::ConsumerInfo& info : consumers)
      absl::StrAppend(&text, "; at ", info.cursor.value(), " ", info.tries);
    if (replica != nullptr)
      absl::StrAppend(&text, "; total ", counter->total, " ", replica->status().version);
    if (directory == nullptr)
      absl::StrAppend(&text, "; nodes ", Run(cluster().metastore().NodesInService())->size());
    return text;
  }

  // Everything is destroyed as soon as the rules allow, for the address sanitizer.
  void Close() {
    reader = nullptr;
    for (auto* each : {&appender, &ownership.appender}) {
      if (*each != nullptr) (*each)->GiveUp(absl::CancelledError());
      if (*each != nullptr) Run((*each)->Close());
      *each = nullptr;
    }
    if (replica != nullptr) Run(replica->Close(Now())).IgnoreError();
    replica = nullptr;
    counter = nullptr;
    if (consumer != nullptr) Run(consumer->Close());
    consumer = nullptr;
    if (lease != nullptr) Run(lease->Close());
    lease = nullptr;
    if (owned != nullptr) Run(owned->Close());
    owned = nullptr;
    held = nullptr;
    const Instant began = Now();
    if (directory != nullptr) CHECK(Run(directory->Close()).ok());
    Run(cluster().Close());
    CHECK(Now() - began < seconds(3));
    directory = nullptr;
    world.person.cluster = nullptr;
    if (second_cluster != nullptr) other.Run(StatusOf(second_cluster->Close())).IgnoreError();
    if (second_directory != nullptr) other.Run(second_directory->Close()).IgnoreError();
    socket = nullptr;
    own_acceptor = nullptr;
    other.Run(StatusOf(process.Close())).IgnoreError();
    world.nodes.RunFor(seconds(1));
  }

  CommandWorld world{/*seed=*/1, /*certificates=*/false};
  Person other{world.nodes, "other"};
  Person peer{world.nodes, "peer"};
  Process process{other.env};
  Process server{peer.env};
  const std::shared_ptr<bool> returned = std::make_shared<bool>(false);
  const std::shared_ptr<bool> machine_gone = std::make_shared<bool>(false);
  std::unique_ptr<embedded::Directory> directory;
  std::unique_ptr<embedded::Directory> second_directory;
  std::unique_ptr<client::Cluster> second_cluster;
  virtuallog::LogStore* store = nullptr;
  SharedLog* log = nullptr;
  SharedLog* states = nullptr;
  std::unique_ptr<SharedLog> owned;
  virtuallog::HeldLog held;
  std::unique_ptr<virtuallog::Appender> appender;
  virtuallog::Ownership ownership;
  std::unique_ptr<virtuallog::Reader> reader;
  std::unique_ptr<Counter> counter = std::make_unique<Counter>(machine_gone);
  std::unique_ptr<smr::Replica> replica;
  smr::SessionId session;
  std::unique_ptr<consume::Consumer> consumer;
  std::unique_ptr<consume::Lease> lease;
  std::unique_ptr<Acceptor> acceptor;
  std::unique_ptr<Acceptor> own_acceptor;
  std::unique_ptr<Socket> socket;
  std::unique_ptr<Socket> served;
  std::unique_ptr<Condition> condition = std::make_unique<Condition>();
  std::unique_ptr<virtuallog::ReconfigureTimes> times =
      std::make_unique<virtuallog::ReconfigureTimes>();
  std::unique_ptr<std::function<bool()>> asked =
      std::make_unique<std::function<bool()>>([] { return false; });
};

enum class Kind {
  kRead,     // it ends with kCancelled
  kWrite,    // with kUnknown, or with kCancelled if nothing changes
  kIgnores,  // it runs to its end
};
enum class Where { kAnywhere, kCluster, kDirectory, kOtherProcess };
using Step = std::function<void(Stage&)>;

struct Row {
  std::string name;
  Kind kind;
  std::function<Task<Status>(Stage&)> call;
  Step before = nullptr;
  Step after_cancelled = nullptr;  // once the cluster is back
  Where where = Where::kAnywhere;
};

#define CALL(...) [](Stage& s) { return StatusOf(__VA_ARGS__); }

std::vector<Row> With(std::vector<Row> rows, Where where, const Step& before = nullptr) {
  for (Row& row : rows) {
    row.where = where;
    if (row.before == nullptr) row.before = before;
  }
  return rows;
}

void ReadsOn(Stage& s) {
  const Lsn position = s.reader->position();
  REQUIRE(s.Run(s.appender->Append("3")).ok());
  CHECK(s.Run(s.reader->Next())->runs.at(0).begin == position);
}

Task<Status> SwapWithTimes(Stage& s) {
  virtuallog::ReconfigureRequest request;
  request.times = s.times.get();
  return s.log->Reconfigure(std::move(request));
}

Task<Status> DeleteIfWanted(Stage& s) {
  virtuallog::DeleteOrder order;
  order.is_wanted = s.Callback();
  return s.store->DeleteLog("a", std::move(order));
}

std::vector<Row> LogRows() {
  using enum Kind;
  const Step at_start = [](Stage& s) { s.reader = s.log->NewReader(Lsn(0)); };
  const Step at_tail = [](Stage& s) { s.reader = s.log->NewReader(Lsn(3)); };
  const Step from_start = [](Stage& s) {
    CHECK(s.reader->position() == Lsn(0));
    ReadsOn(s);
  };
  const Step skips = [](Stage& s) {
    s.reader->SkipTo(Lsn(3));
    ReadsOn(s);
  };
  const Step conditional = [](Stage& s) { s.ownership.appender = s.log->NewAppenderAt(Lsn(3)); };
  const Step appending = [](Stage& s) { s.appender->Append("3", [](const StatusOr<Lsn>&) {}); };
  return {
      {"Next", kRead, CALL(s.reader->Next()), at_start, from_start},
      {"Next, then SkipTo", kRead, CALL(s.reader->Next()), at_start, skips},
      {"Next at the tail", kRead, CALL(s.reader->Next()), at_tail, ReadsOn},
      {"Next, then a deadline", kRead, CALL(s.reader->Next()), at_tail,
       [](Stage& s) { CHECK(absl::IsDeadlineExceeded(s.Run(s.reader->Next(s.Now())).status())); }},
      {"Next, then a trim", kRead, CALL(s.reader->Next()), at_start,
       [](Stage& s) {
         REQUIRE(s.Run(s.log->Trim(Lsn(2))).ok());
         CHECK(s.Run(s.reader->Next())->gap.has_value());
       }},
      {"Fetch", kRead, CALL(s.reader->Fetch(s.Now() + minutes(1))), at_start, from_start},
      {"AwaitMore", kRead, CALL(s.reader->AwaitMore()), at_tail, ReadsOn},
      {"Append", kWrite, CALL(s.appender->Append("3"))},
      {"AppendAll", kWrite, CALL(s.appender->AppendAll({"3", "4"}, s.Now() + minutes(1)))},
      {"conditional Append", kWrite, CALL(s.ownership.appender->Append("3")), conditional},
      {"Flush", kRead, CALL(s.appender->Flush()), appending},
      {"Appender::Close", kIgnores, CALL(s.appender->Close()), appending},
      {"AppendAt", kWrite, CALL(s.log->AppendAt(Lsn(3), {"3"}))},
      {"TakeOver", kWrite, CALL(Into(&s.ownership, s.log->TakeOver("3")))},
      {"CheckTail", kRead, CALL(s.log->CheckTail())},
      {"TrimPoint", kRead, CALL(s.log->TrimPoint())},
      {"FindHold", kRead, CALL(s.log->FindHold()), &Stage::OpenConsumer},
      {"FindStateHold", kRead, CALL(s.log->FindStateHold())},
      {"LsnAt", kRead, CALL(s.log->LsnAt(WallTime()))},
      {"ReadChain", kRead, CALL(s.log->ReadChain())},
      {"Explain", kRead, CALL(s.log->Explain(Lsn(1)))},
      {"Trim", kWrite, CALL(s.log->Trim(kMaxLsn))},
      {"TrimToCursors", kWrite, CALL(s.log->TrimToCursors(kMaxLsn))},
      {"ForceTrim", kWrite, CALL(s.log->ForceTrim(kMaxLsn))},
      {"SetRetention", kWrite, CALL(s.log->SetRetention({hours(1)}))},
      {"Reconfigure", kWrite, SwapWithTimes},
      {"ForceReconfigure", kWrite, CALL(s.log->ForceReconfigure("", ""))},
      {"SealLog", kWrite, CALL(s.log->SealLog("end"))},
      {"OpenLog", kWrite, CALL(s.store->OpenLog("b", /*create=*/true))},
      {"HoldLog", kWrite, CALL(Into(&s.held, s.store->HoldLog("b", s.condition.get())))},
      {"Logs", kRead, CALL(s.store->Logs())},
      {"DeleteLog", kWrite, DeleteIfWanted},
  };
}

std::vector<Row> ClusterRows() {
  using enum Kind;
  const Step archived = [](Stage& s) {
    REQUIRE(s.Run(s.log->SetArchive(ArchiveWithHistory(hours(1)))).ok());
  };
  const Step drained = [](Stage& s) { REQUIRE(s.Run(client::DrainNode(s.store, 4)).ok()); };
  const Step ledger = [](Stage& s) { REQUIRE(s.Run(s.log->Reconfigure("ledger", "")).ok()); };
  return With(
      {{"OpenLog without create", kRead, CALL(s.cluster().OpenLog("b"))},
       {"CreateLog", kWrite, CALL(s.cluster().CreateLog("b"))},
       {"OpenOwnedLog", kWrite, CALL(Into(&s.owned, s.cluster().OpenOwnedLog("b", true)))},
       {"SharedLog::Close", kIgnores, CALL(s.owned->Close()),
        [](Stage& s) { s.owned = *s.Run(s.cluster().OpenOwnedLog("a", false)); }},
       {"ProposeParams", kRead, CALL(s.cluster().ProposeParams("a", "raft", {}))},
       {"AwaitNodes", kRead, CALL(s.cluster().AwaitNodes())},
       {"TakeOver of a ledger", kWrite, CALL(Into(&s.ownership, s.log->TakeOver("3"))), ledger},
       {"SetArchive", kWrite, CALL(s.log->SetArchive(ArchiveWithHistory(hours(1))))},
       {"ArchiveNow", kWrite, CALL(s.log->ArchiveNow(s.Callback())), archived},
       {"ReadClusterStatus", kRead, CALL(client::ReadClusterStatus(s.store))},
       {"DrainNode", kWrite, CALL(client::DrainNode(s.store, 4))},
       {"AddNode", kWrite, CALL(client::AddNode(s.store, 4, "")), drained},
       {"RemoveNode", kWrite, CALL(client::RemoveNode(s.store, 4, false)), drained},
       {"SetReplication", kWrite, CALL(client::SetReplication(s.store, "a", {.replicas = 4}))}},
      Where::kCluster);
}

std::vector<Row> ReplicaRows() {
  using enum Kind;
  const Step written = [](Stage& s) {
    s.OpenReplica();
    REQUIRE(s.Run(s.replica->MakeImage()).ok());
    REQUIRE(s.Run(s.replica->Propose("second")).ok());
    REQUIRE(s.Run(s.replica->Close()).ok());
    s.replica = nullptr;
    s.counter = std::make_unique<Counter>(s.machine_gone);
  };
  return With(
      {{"Replica::Start", kRead,
        CALL(Into(&s.replica, smr::Replica::Start(*s.states, *s.counter, {.sessions = true},
                                                  {.cancelled = s.asked.get()}, nullptr))),
        written},
       {"Propose", kWrite, CALL(s.replica->Propose("x"))},
       {"ProposeWithLsn", kWrite, CALL(s.replica->ProposeWithLsn("x", s.Now() + minutes(1)))},
       {"OpenSession", kWrite, CALL(s.replica->OpenSession())},
       {"ProposeOnce", kWrite, CALL(s.replica->ProposeOnce(s.session, 1, "x"))},
       {"CloseSession", kWrite, CALL(s.replica->CloseSession(s.session))},
       {"Enable", kWrite, CALL(s.replica->Enable(1))},
       {"Adopt", kWrite, CALL(s.replica->Adopt())},
       {"RebaseClock", kWrite, CALL(s.replica->RebaseClock())},
       {"MakeImage", kWrite, CALL(s.replica->MakeImage())},
       {"Sync", kRead, CALL(s.replica->Sync())},
       {"SyncWithin", kRead, CALL(s.replica->SyncWithin(seconds(1)))},
       {"Read", kRead, CALL(s.replica->Read(s.Callback()))},
       {"ReadAfter", kRead, CALL(s.replica->ReadAfter(Lsn(100), s.Callback()))},
       {"Visit", kRead, CALL(s.replica->Visit(s.Callback()))},
       {"VisitWithin", kRead,
        CALL(s.replica->VisitWithin(Duration(0), s.Callback(), {.cancelled = s.asked.get()}))},
       {"VisitAfter", kRead, CALL(s.replica->VisitAfter(Lsn(1), s.Callback(), {}))},
       {"FinishImage", kIgnores, CALL(s.replica->FinishImage(s.Now() + seconds(5)))},
       {"Replica::Close", kIgnores, CALL(s.replica->Close())},
       {"Replica::Release", kIgnores, CALL(s.replica->Release())}},
      Where::kAnywhere, &Stage::OpenReplica);
}

std::vector<Row> ConsumerRows() {
  using enum Kind;
  const Step holding = [](Stage& s) {
    s.OpenLease();
    REQUIRE(s.Run(s.lease->Acquire()).ok());
  };
  const Step is_free = [](Stage& s) {
    CHECK_FALSE(s.lease->held());
    CHECK_FALSE(s.Run(consume::FindLeaseHolder(*s.store, "l"))->has_value());
    CHECK(s.Run(s.lease->Acquire()).ok());
  };
  const Step failed = [](Stage& s) {
    s.Deliver();
    REQUIRE(s.Run(s.consumer->Fail("no")).ok());
  };
  auto delivers = [](uint32_t attempt) -> Step {
    return [attempt](Stage& s) {
      const consume::Delivery delivery = *s.Run(s.consumer->Next(Instant::Max()));
      CHECK(delivery.first == Lsn(0));
      CHECK(delivery.attempt == attempt);
    };
  };
  const Step open = &Stage::OpenConsumer;
  return {
      {"Consumer::Open", kWrite,
       CALL(Into(&s.consumer, consume::Consumer::Open(*s.store, "a", {.name = "c"})))},
      {"Consumer::Next", kRead, CALL(s.consumer->Next(Instant::Max())), open, delivers(1)},
      {"Consumer::Next of a retry", kRead, CALL(s.consumer->Next(Instant::Max())), failed,
       delivers(2)},
      {"Ack", kWrite, CALL(s.consumer->Ack({})), &Stage::Deliver},
      {"Fail", kWrite, CALL(s.consumer->Fail("no")), &Stage::Deliver},
      {"Consumer::Close", kIgnores, CALL(s.consumer->Close()), &Stage::Deliver},
      {"OpenOrCreate", kWrite, CALL(consume::OpenOrCreate(*s.store, s.log, {.name = "c"}))},
      {"Describe", kRead, CALL(consume::Describe(*s.store, {"a", "c"})), open},
      {"Inspect", kRead,
       CALL(consume::Inspect({"a", "c"}, *s.Run(s.store->OpenLog("a.consumer.c", false)), s.log)),
       open},
      {"ListConsumers", kRead, CALL(consume::ListConsumers(*s.store, "")), open},
      {"Seek", kWrite, CALL(consume::Seek(*s.store, {"a", "c"}, Lsn(2))), open},
      {"TrimOldStates", kWrite,
       CALL(consume::TrimOldStates(**s.Run(s.store->OpenLog("a.consumer.c", false)))), open},
      {"DeleteConsumer", kWrite, CALL(consume::DeleteConsumer(*s.store, {"a", "c"})), open},
      {"Lease::Open", kWrite,
       CALL(Into(&s.lease, consume::Lease::Open(*s.store, "l", seconds(1))))},
      {"Acquire", kRead, CALL(s.lease->Acquire()), &Stage::OpenLease, is_free},
      {"FindLeaseHolder", kRead, CALL(consume::FindLeaseHolder(*s.store, "l")), holding},
      {"Lease::Release", kIgnores, CALL(s.lease->Release()), holding},
      {"Lease::Close", kIgnores, CALL(s.lease->Close()), holding},
  };
}

Task<Status> Connect(Stage& s) {
  client::ClusterOptions options;
  options.seeds = {NodeWorld::AddressOf(1)};
  return Into(&s.second_cluster, client::Cluster::ConnectOn(s.other.env, options));
}

Task<Status> OpenDirectory(Stage& s) {
  return Into(&s.second_directory, embedded::Directory::OpenOn(s.other.env, {}));
}

std::vector<Row> ProcessRows() {
  using enum Kind;
  const Step connected = [](Stage& s) { REQUIRE(s.other.Run(Connect(s)).ok()); };
  const Step opened = [](Stage& s) { REQUIRE(s.other.Run(OpenDirectory(s)).ok()); };
  const Step readable = [](Stage& s) {
    const auto env = std::make_shared<env::SimEnv>(s.world.nodes.world, s.other.image, "writer");
    const auto writer = *RunTask(s.world.nodes.world, *env, embedded::Directory::OpenOn(env, {}));
    REQUIRE(RunTask(s.world.nodes.world, *env, (*writer)->Close())->ok());
    env->Crash();
    const embedded::DirectoryOptions options{embedded::DirectoryOptions::Access::kRead, {}};
    s.second_directory = *s.other.Run(embedded::Directory::OpenOn(s.other.env, options));
  };
  const Step sent = [](Stage& s) {
    s.OpenSockets();
    REQUIRE(s.peer.Run(s.served->Write("ab")).ok());
    s.world.nodes.RunFor(milliseconds(10));
    REQUIRE(s.peer.Run(s.served->Write("c\r\nd")).ok());
  };
  const Step receives = [](Stage& s) {
    CHECK(s.other.Run(s.socket->ReadLine()).value_or("") == "abc");
  };
  const Step congested = [](Stage& s) {
    s.OpenSockets();
    REQUIRE(s.other.Run(s.socket->Write(std::string(32 << 20, 'x'))).ok());
  };
  const Step knocked = [](Stage& s) {
    s.own_acceptor = *s.other.Run(s.process.Listen("other:80"));
    s.served = *s.peer.Run(s.server.Connect("other:80"));
  };
  return With({{"Connect", kRead, Connect},
               {"Cluster::Close", kIgnores, CALL(s.second_cluster->Close()), connected},
               {"Directory::Open", kRead, OpenDirectory},
               {"KeepAll", kWrite, CALL(s.second_directory->KeepAll()), opened},
               {"Verify", kRead, CALL(s.second_directory->Verify()), readable},
               {"Directory::Close", kIgnores, CALL(s.second_directory->Close()), opened},
               {"Sleep", kRead, CALL(s.process.Sleep(seconds(1)))},
               {"AwaitStop", kRead, CALL(s.process.AwaitStop())},
               {"Listen", kRead, CALL(Into(&s.own_acceptor, s.process.Listen("other:80"))), nullptr,
                [](Stage& s) { CHECK(s.other.Run(s.process.Listen("other:80")).ok()); }},
               {"Process::Connect", kRead, CALL(s.process.Connect("peer:80")), &Stage::OpenSockets},
               {"Accept", kRead, CALL(s.own_acceptor->Accept()), knocked,
                [](Stage& s) { CHECK(s.other.Run(s.own_acceptor->Accept()).ok()); }},
               {"ReadLine", kRead, CALL(s.socket->ReadLine()), sent, receives},
               {"Socket::Read", kRead, CALL(s.socket->Read(6)), sent, receives},
               {"Write", kRead, CALL(s.socket->Write("y")), congested},
               {"Join", kIgnores, CALL(s.process.Join())},
               {"Process::Close", kIgnores, CALL(s.process.Close())}},
              Where::kOtherProcess);
}

// False: the call has ended, or waits for news, before it has taken so many steps.
bool Play(const Row& row, bool on_cluster, bool outage, int steps) {
  CAPTURE(row.name, on_cluster, outage, steps);
  Stage s(on_cluster);
  env::SimWorld& world = s.world.nodes.world;
  if (row.before) row.before(s);
  const bool compares = row.kind == Kind::kWrite && row.name != "TakeOver of a ledger";
  const std::string before = compares ? s.State() : "";
  env::SimEnv& env = row.where == Where::kOtherProcess ? *s.other.env : *s.world.person.env;
  Task<Status> task = row.call(s);
  if (outage) s.world.nodes.fabric.Isolate({env.ProcessName()});
  Call call(env.scheduler().executor(), std::move(task));
  REQUIRE(world.RunUntil([&] { return call.begun; }, s.Now() + seconds(1)));
  int taken = 0;
  world.SetStepHook([&](env::LifeId life) { taken += life == env.life() ? 1 : 0; });
  world.RunUntil([&] { return call.result || taken >= steps; }, s.Now() + milliseconds(700));
  world.SetStepHook(nullptr);
  const bool reached = !call.result && taken >= steps;
  const Instant cancelled_at = s.Now();
  call.Cancel();
  REQUIRE(world.RunUntil([&] { return call.result.has_value(); }, s.Now() + minutes(1)));
  const Status result = *call.result;
  INFO(result);

  // The caller frees what it has passed.
  *s.returned = true;
  s.condition = nullptr;
  s.times = nullptr;
  s.asked = nullptr;
  if (s.replica == nullptr) {
    *s.machine_gone = true;
    s.counter = nullptr;
  }
  if (row.kind == Kind::kIgnores) {
    CHECK(result.ok());
  } else {
    CHECK(s.Now() - cancelled_at < milliseconds(5));
    CHECK((result.ok() || absl::IsCancelled(result) || row.name == "OpenLog without create" ||
           (row.kind == Kind::kWrite && absl::IsUnknown(result))));
  }
  // In every other outage, the store is closed before the cluster returns.
  if (row.kind != Kind::kIgnores && (!outage || steps % 2 == 0)) {
    s.world.nodes.fabric.HealAll();
    s.world.nodes.RunFor(seconds(outage ? 8 : 2));
    if (absl::IsCancelled(result) && compares) CHECK(s.State() == before);
    if (absl::IsCancelled(result) && row.after_cancelled) row.after_cancelled(s);
    // The store, and the handle of the call, still work.
    if (s.replica != nullptr) CHECK(s.Run(s.replica->Sync()).ok());
    if (s.consumer != nullptr && absl::IsUnknown(result) && row.name != "DeleteConsumer")
      CHECK(s.Run(s.consumer->Next(Instant::Max())).ok());
  }
  s.Close();
  return reached;
}

// A call in an outage soon repeats itself, as do the long operations on a cluster. The strides are
// odd, because Play() treats odd and even steps differently.
int Stride(int steps, bool outage) {
  if (outage) return steps < 6 ? 1 : 1 + 2 * (steps / 2);
  if (AtFullSize()) return steps < 100 ? 1 : 1 + 2 * (steps / 20);
  return 1 + 2 * (steps / 8);
}

void PlayAll(const std::vector<Row>& rows) {
  for (const Row& row : rows) {
    for (const bool on_cluster : {true, false}) {
      if (!on_cluster && row.where != Where::kAnywhere) continue;
      for (const bool outage : {false, true}) {
        if (outage && (!on_cluster || row.kind == Kind::kIgnores)) continue;
        for (int steps = 0; Play(row, on_cluster, outage, steps);) steps += Stride(steps, outage);
      }
    }
  }
}

TEST_CASE("Cancellation: the calls of logs, appenders and readers", "[sweep]") {
  PlayAll(LogRows());
}
TEST_CASE("Cancellation: the calls of a cluster", "[sweep]") { PlayAll(ClusterRows()); }
TEST_CASE("Cancellation: the calls of a replica", "[sweep]") { PlayAll(ReplicaRows()); }
TEST_CASE("Cancellation: the calls of consumers and leases", "[sweep]") { PlayAll(ConsumerRows()); }
TEST_CASE("Cancellation: opening a store, and the calls of a process", "[sweep]") {
  PlayAll(ProcessRows());
}

TEST_CASE("Cancellation: callers that share the work of a cancelled call get their results") {
  const int steps = GENERATE(range(0, 12));
  Stage s(/*on_cluster=*/true);
  s.OpenReplica();
  const auto make = GENERATE(as<std::function<Task<Status>(Stage&)>>(), CALL(s.log->CheckTail()),
                             CALL(s.replica->Sync()), CALL(s.appender->Append("x")),
                             CALL(s.replica->Propose("x")), CALL(s.store->OpenLog("b", true)));
  Call cancelled(s.world.person.env->scheduler().executor(), make(s));
  Call other(s.world.person.env->scheduler().executor(), make(s));
  s.world.nodes.RunUntil([&] { return cancelled.begun && other.begun; });
  for (int step = 0; step < steps; ++step) s.world.nodes.world.Step();
  cancelled.Cancel();
  REQUIRE(s.world.nodes.RunUntil([&] { return cancelled.result && other.result; }));
  CHECK(other.result->ok());
  s.Close();
}

TEST_CASE("Cancellation: a reader that is cancelled more often than a read takes gets on") {
  Stage s(/*on_cluster=*/true);
  s.world.nodes.fabric.SetDelay(milliseconds(5), milliseconds(5));
  s.reader = s.log->NewReader(Lsn(0));
  int calls = 0;
  for (; s.reader->position() < Lsn(3) && calls < 1000; ++calls) {
    Call call(s.world.person.env->scheduler().executor(), StatusOf(s.reader->Next()));
    s.world.nodes.RunFor(milliseconds(1));
    call.Cancel();
    s.world.nodes.RunFor(milliseconds(1));
    REQUIRE(call.result.has_value());
  }
  CHECK(calls > 1);
  CHECK(s.reader->position() == Lsn(3));
  s.Close();
}

}  // namespace
}  // namespace vlog::testing::cancellation_test
