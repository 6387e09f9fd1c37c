// Simulated services whose state is a large database.
#ifndef VLOG_TESTS_SCENARIO_DATABASE_WORLD_H_
#define VLOG_TESTS_SCENARIO_DATABASE_WORLD_H_

#include <list>

#include "base/coding.h"
#include "scenario/operator_world.h"
#include "smr/repairs.h"

namespace vlog::testing::smr_database_test {

using smr::Comparison;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

inline constexpr size_t kMegabyte = 1'000'000;

// Counts commands. Open() goes back to the last Persist(), as after a power loss.
struct Database : smr::StoredMachine {
  struct State {
    uint64_t count = 0;
    smr::Rows rows;
  };
  struct Pieces final : smr::Image {
    Pieces(Database& db, int megabytes, char filler) : db(db), left(megabytes), filler(filler) {
      ++db.images;
    }
    ~Pieces() override { --db.images; }
    StatusOr<std::string> Next() override {
      std::string piece;
      if (count) PutFixed(&piece, *std::exchange(count, std::nullopt));
      if (!piece.empty()) return piece;
      db.env->Spend(db.piece_time);
      if (left-- > 0) return std::string(kMegabyte, filler);
      const Status ended = db.Call("Next");
      VLOG_RETURN_IF_ERROR(ended);
      return piece;
    }
    Database& db;
    int left;
    char filler;
    std::optional<uint64_t> count = db.applied;
  };

  Status Call(const std::string& method) const {
    ++calls[method];
    if (method != fails || spared-- > 0) return absl::OkStatus();
    ++failures;
    if (throws) throw std::runtime_error("injected");
    return absl::FailedPreconditionError("injected");
  }
  std::string Apply(const smr::Entry& /*entry*/) override { return std::to_string(++applied); }
  WallTime wakes() const override {
    Call("wakes").IgnoreError();
    return {INT64_MAX};
  }
  bool has_durable_store() const override { return durable; }
  bool has_comparable_images() const override { return comparison == Comparison::kBytes; }
  std::unique_ptr<smr::Image> Freeze() override {
    Call("Freeze").IgnoreError();
    return std::make_unique<Pieces>(*this, megabytes,
                                    has_comparable_images() ? '.' : env->ProcessName().back());
  }
  std::unique_ptr<smr::Image> FreezeDigest() override {
    Call("FreezeDigest").IgnoreError();
    return comparison == Comparison::kDigest ? std::make_unique<Pieces>(*this, 0, '.') : nullptr;
  }
  Status Load(smr::Image& image) override {
    applied = committed.count = persisted.count = 999'999;
    const StatusOr<std::string> first = image.Next();
    Status loaded = first.ok() ? Call("Load") : first.status();
    if (loaded.ok()) applied = Decoder(*first).Fixed<uint64_t>();
    return loaded;
  }
  StatusOr<smr::Rows> Open() override {
    CHECK(images == 0);
    const Status opened = Call("Open");
    VLOG_RETURN_IF_ERROR(opened);
    committed = persisted;
    applied = committed.count;
    return committed.rows;
  }
  Status Commit(const smr::Rows& changed) override {
    env->Spend(commit_time);
    // Only a failed call leads to an Open().
    const Status done = fails == "Open" ? absl::InternalError("broken") : Call("Commit");
    VLOG_RETURN_IF_ERROR(done);
    committed.count = applied;
    for (const auto& [name, row] : changed) committed.rows[name] = row;
    return absl::OkStatus();
  }
  Status Persist() override {
    Status done = Call("Persist");
    if (done.ok()) persisted = committed;
    return done;
  }

  env::SimEnv* env = nullptr;
  int megabytes = 0;
  Comparison comparison = Comparison::kBytes;
  bool durable = true;
  Duration piece_time{0};
  Duration commit_time{0};
  std::string fails;
  bool throws = false;
  mutable int spared = 0;  // calls before the first failure
  mutable int failures = 0;
  mutable std::map<std::string, int> calls;
  int images = 0;
  uint64_t applied = 0;
  State committed;
  State persisted;
};

struct Service {
  Service(NodeWorld& nodes, const std::string& host) : host(host), person(nodes, host) {
    person.Connect(1);
    log = person.Run(person.cluster->OpenOrCreateLog("db")).value();
    person.env->SeeWarnings([this](const std::string& line) { warnings += line + "\n"; });
  }
  ~Service() { person.env->Crash(); }

  Status Start() { return Start(db); }
  Status Start(Database& machine) {
    machine.env = person.env.get();
    auto started = person.Run(smr::Replica::Start(*log, machine, options));
    VLOG_RETURN_IF_ERROR(started);
    replica = *std::move(started);
    return absl::OkStatus();
  }
  void Stop() {
    REQUIRE(person.Run(replica->Close()).ok());
    replica.reset();
  }
  Status Propose(size_t bytes = 1) {
    return person.Run(replica->Propose(std::string(bytes, 'c'))).status();
  }
  void Snapshot() { REQUIRE(person.Run(replica->MakeImage()) == absl::OkStatus()); }
  uint64_t Count() {
    UNSCOPED_INFO(warnings);
    const auto count = person.Run(replica->Read([this] { return db.committed.count; }));
    REQUIRE(count.status() == absl::OkStatus());
    return *count;
  }
  smr::LogReport Inspect() { return person.Run(smr::InspectLog(*log)).value(); }
  uint64_t Tail() { return person.Run(log->CheckTail()).value().value(); }
  // In megabytes since the last call.
  double Received() {
    const uint64_t now = person.nodes.fabric.TrafficOf(host).received;
    return static_cast<double>(now - std::exchange(received, now)) / kMegabyte;
  }

  const std::string host;
  std::string warnings;
  Database db;
  smr::ReplicaOptions options;
  Person person;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<smr::Replica> replica;
  uint64_t received = 0;
};

struct World {
  explicit World(int megabytes = 0) {
    model.megabytes = megabytes;
    options.image_grace = seconds(1);
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
  }
  Service& Add() {
    Service& service = services.emplace_back(nodes, absl::StrCat("service", services.size()));
    service.db = model;
    service.options = options;
    return service;
  }
  Service& Start() {
    REQUIRE(Add().Start() == absl::OkStatus());
    return services.back();
  }

  NodeWorld nodes{1};
  Database model;
  smr::ReplicaOptions options;
  std::list<Service> services;
};

}  // namespace vlog::testing::smr_database_test

#endif  // VLOG_TESTS_SCENARIO_DATABASE_WORLD_H_
