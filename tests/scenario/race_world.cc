#include "scenario/race_world.h"

#include "loglets/factory.h"

namespace vlog::testing {

using checker::Op;

namespace {

constexpr char kLog[] = "races";

// The metastore as one process reaches it.
class DistantMetastore final : public metastore::Metastore {
 public:
  DistantMetastore(env::SimEnv& env, env::SimFabric& fabric, Metastore& store)
      : env_(env), fabric_(fabric), store_(store) {}

  Task<StatusOr<metastore::Versioned>> Read(std::string log) override {
    Status there = co_await Travel();
    if (absl::IsCancelled(there)) co_return there;
    co_return co_await store_.Read(log);
  }
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override {
    Status there = co_await Travel();
    VLOG_CO_RETURN_IF_ERROR(there);
    StatusOr<Version> written = co_await store_.Write(log, std::move(value), expected);
    Status back = co_await Travel();
    VLOG_CO_RETURN_IF_ERROR(back);
    co_return written;
  }
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override {
    while (env_.scheduler().Now() < deadline) {
      StatusOr<metastore::Versioned> read = co_await Read(log);
      if (read.ok() && read->version > known) co_return read->version;
      Status slept = co_await env_.scheduler().Sleep(std::chrono::milliseconds(5));
      VLOG_CO_RETURN_IF_ERROR(slept);
    }
    co_return absl::DeadlineExceededError("the chain did not change before the timeout");
  }
  Task<StatusOr<std::vector<std::string>>> List() override { return store_.List(); }

 private:
  // Mostly quick, and now and then late enough to be overtaken by a whole reconfiguration.
  Task<Status> Travel() {
    env::SimWorld& world = fabric_.world();
    const std::chrono::microseconds delay(20 +
                                          world.RandomBelow(world.Chance(0.05) ? 20'000 : 400));
    Status slept = co_await env_.scheduler().Sleep(delay);
    if (slept.ok() && world.Chance(fabric_.loss()))
      slept = absl::UnknownError("no reply from the metastore");
    co_return slept;
  }

  env::SimEnv& env_;
  env::SimFabric& fabric_;
  Metastore& store_;
};

}  // namespace

struct RaceWorld::Client {
  Client(RaceWorld& race, const std::string& client, const std::string& name)
      : host(name),
        env(race.world, race.image, name, &race.fabric),
        peers(env, ClientIdentity(env), nullptr, rpc::PeersOptions()),
        metastore(std::make_unique<DistantMetastore>(env, race.fabric, race.watched_)) {
    for (const auto& [node, address] : race.nodes.book()) peers.SetAddress(node, address);
    factory.Register(
        loglets::NewSequencerKind(env, peers, {.nodes = {NodeId(1), NodeId(2), NodeId(3)}}));
    if (race.more_kinds_) race.more_kinds_(client, env, factory);
  }
  ~Client() { env.Crash(); }

  const std::string host;
  env::SimEnv env;
  rpc::Peers peers;
  std::unique_ptr<metastore::Metastore> metastore;
  loglets::LogletFactory factory;
  std::unique_ptr<virtuallog::SharedLog> log;
  std::unique_ptr<virtuallog::Appender> appender;
};

RaceWorld::RaceWorld(uint64_t seed, uint64_t node_count)
    : nodes(seed, node_count), image(world), history(world, checker::Options()) {
  VLOG_CHECK(nodes.AwaitNodes(), "the nodes start");
}

void RaceWorld::PauseNodes(Duration time) {
  for (const auto& [node, address] : nodes.book()) nodes.PauseNode(node.value(), time);
}

const virtuallog::Chain* RaceWorld::chain() const { return watched_.chain(kLog); }

RaceWorld::~RaceWorld() = default;

void RaceWorld::UseKind(std::string first_kind, RegisterKinds more_kinds) {
  VLOG_CHECK(clients_.empty(), "the kind is chosen before the first client");
  first_kind_ = std::move(first_kind);
  more_kinds_ = std::move(more_kinds);
}

RaceWorld::Client& RaceWorld::Get(const std::string& name) {
  std::unique_ptr<Client>& client = clients_[name];
  if (client != nullptr) return *client;
  client = std::make_unique<Client>(*this, name, name + "." + std::to_string(generation_++));
  virtuallog::OpenOptions options;
  options.create_with_kind = first_kind_;
  auto opened = RunTask(
      world, client->env,
      virtuallog::SharedLog::Open(client->env, *client->metastore, client->factory, kLog, options));
  VLOG_CHECK(opened && opened->ok(), "a client opens the log");
  client->log = **std::move(opened);
  client->appender = client->log->NewAppender();
  return *client;
}

virtuallog::SharedLog& RaceWorld::Log(const std::string& client) { return *Get(client).log; }
env::SimEnv& RaceWorld::Env(const std::string& client) { return Get(client).env; }
std::string RaceWorld::HostOf(const std::string& client) { return Get(client).host; }
loglets::LogletFactory& RaceWorld::Factory(const std::string& client) {
  return Get(client).factory;
}
void RaceWorld::Crash(const std::string& client) { clients_.erase(client); }

AppendOutcome RaceWorld::StartAppend(const std::string& name, const std::string& text) {
  Client& client = Get(name);
  uint64_t id =
      history.InvokeAppend(kLog, client.env.ProcessName(), client.appender->next_seq(), text);
  auto outcome = std::make_shared<std::optional<StatusOr<Lsn>>>();
  client.appender->Append(std::string_view(text), [this, id, outcome](StatusOr<Lsn> result) {
    if (result.ok()) history.Ok(kLog, Op::kAppend, id, *result);
    if (!result.ok()) history.Failed(kLog, Op::kAppend, id, result.status());
    outcome->emplace(std::move(result));
  });
  return outcome;
}

Lsn RaceWorld::Append(const std::string& client, const std::string& text) {
  AppendOutcome outcome = StartAppend(client, text);
  bool ended = Until([&] { return outcome->has_value(); });
  VLOG_CHECK(ended && (*outcome)->ok(), "an append without faults succeeds");
  return ***outcome;
}

Outcome<Status> RaceWorld::StartSwap(const std::string& client, const std::string& reason) {
  virtuallog::ReconfigureRequest request;
  request.reason = reason;
  return StartTask(Env(client), Log(client).Reconfigure(std::move(request)));
}

void RaceWorld::Swap(const std::string& client, const std::string& reason) {
  Outcome<Status> swap = StartSwap(client, reason);
  bool ended = Until([&] { return swap->has_value(); });
  VLOG_CHECK(ended && (*swap)->ok(), "a swap without faults succeeds");
}

void RaceWorld::SealOnly(const std::string& name) {
  virtuallog::Segment last = ReadChain(name)->last();
  LogletId id{kLog, last.index, last.made.id};
  StatusOr<loglets::LogletKind*> kind = Get(name).factory.Find(last.made.kind);
  auto loglet = Run(name, (*kind)->Open(id, last.made.params, std::nullopt));
  VLOG_CHECK(Run(name, (*loglet)->Seal("")).ok(), "the seal succeeds");
}

Lsn RaceWorld::Tail(const std::string& client) {
  uint64_t id = history.Invoke(kLog, Op::kTail, client);
  StatusOr<Lsn> tail = Run(client, Log(client).CheckTail());
  VLOG_CHECK(tail.ok(), Message(tail.status()));
  history.Ok(kLog, Op::kTail, id, *tail);
  return *tail;
}

Lsn RaceWorld::Trim(const std::string& client, Lsn to) {
  uint64_t id = history.InvokeTrim(kLog, client, to);
  StatusOr<Lsn> point = Run(client, Log(client).Trim(to));
  VLOG_CHECK(point.ok(), Message(point.status()));
  history.Ok(kLog, Op::kTrim, id, *point);
  return *point;
}

std::vector<std::string> RaceWorld::ReadAll(const std::string& client) {
  Lsn tail = Tail(client);
  std::unique_ptr<virtuallog::Reader> reader = Log(client).NewReader(Lsn(0));
  uint64_t id = history.InvokeRead(
      kLog, client + ".all." + std::to_string(world.now().since_start().count()), Lsn(0));
  std::vector<checker::ReadItem> items;
  std::vector<std::string> texts;
  while (reader->position() < tail) {
    StatusOr<virtuallog::ReadItem> item = Run(client, reader->Next());
    VLOG_CHECK(item.ok(), Message(item.status()));
    for (checker::ReadItem& each : HistoryRecorder::Items(*item)) {
      if (each.kind == checker::ReadItem::Kind::kRecord) texts.push_back(each.value);
      items.push_back(std::move(each));
    }
  }
  items.push_back(checker::ReadItem::Unwritten(tail.value()));
  history.OkReadToEnd(kLog, id, std::move(items));
  return texts;
}

std::shared_ptr<const virtuallog::Chain> RaceWorld::ReadChain(const std::string& client) {
  uint64_t id = history.Invoke(kLog, Op::kChain, client + ".chain");
  auto chain = Run(client, Log(client).ReadChain());
  VLOG_CHECK(chain.ok(), Message(chain.status()));
  history.OkChain(kLog, id, Log(client).chain_version(), **chain);
  return *chain;
}

std::string RaceWorld::Judge() {
  SetLoss(0);
  fabric.HealAll();
  Pass(std::chrono::seconds(2));
  ReadAll("judge");
  Append("judge", "the last word");
  ReadAll("judge");
  ReadChain("judge");
  if (!watched_.violation().ok()) return watched_.violation().ToString();
  const checker::Report& report = history.Finish();
  return report.ok ? "" : report.violation + ": " + report.explanation;
}

}  // namespace vlog::testing
