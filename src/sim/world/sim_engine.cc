#include "sim/world/sim_engine.h"

#include <set>

#include "base/check.h"

namespace vlog::testing {
namespace {

class SimEngine final : public engine::Engine {
 public:
  SimEngine(env::Env& env, SimEngineServer& server, Duration delay)
      : Engine(server.location), env_(env), server_(server), delay_(delay) {}

  Task<Status> Commit(engine::Transaction transaction) override {
    Status sent = engine::CheckSize(transaction);
    if (sent.ok()) sent = co_await CheckRoom(Write::kControl);
    if (sent.ok()) sent = co_await Travel();
    while (sent.ok() && server_.holds && server_.holds(transaction)) sent = co_await Travel();
    VLOG_CO_RETURN_IF_ERROR(sent);
    if (closed_ || Fails())
      co_return absl::UnavailableError("not connected to the simulated etcd or ZooKeeper");
    if (!server_.has_quorum || Fails()) {
      server_.late.push_back(std::move(transaction));
      co_return absl::UnknownError("the request timed out");
    }
    Status applied = server_.Apply(transaction);
    Status answered = co_await Travel();
    VLOG_CO_RETURN_IF_ERROR(answered);
    co_return Fails()
        ? absl::UnknownError("simulated engine error: the transaction's outcome is unknown")
        : applied;
  }

  Task<StatusOr<std::vector<engine::Entry>>> Get(std::vector<std::string> keys) override {
    VLOG_CHECK(keys.size() <= engine::kMostOperations, "a read fits one request");
    Status reached = co_await Reach();
    std::vector<engine::Entry> entries;
    for (const std::string& key : keys) {
      auto found = server_.keys.find(key);
      entries.push_back(found == server_.keys.end() ? engine::Entry() : found->second);
      if (reached.ok() && (&key == &keys.back() || Fails())) reached = co_await Travel();
    }
    VLOG_CO_RETURN_IF_ERROR(reached);
    co_return entries;
  }

  Task<StatusOr<std::vector<std::string>>> List(std::string folder) override {
    Status reached = co_await Reach();
    VLOG_CO_RETURN_IF_ERROR(reached);
    std::vector<std::string> names;
    for (auto it = server_.keys.lower_bound(folder);
         it != server_.keys.end() && it->first.starts_with(folder); ++it) {
      names.push_back(it->first.substr(folder.size()));
      VLOG_CHECK(names.back().find('/') == std::string::npos, "a listed folder has no subfolders");
    }
    co_return names;
  }

  Task<Status> Delete(std::vector<std::string> keys) override {
    VLOG_CHECK(keys.size() <= engine::kMostOperations, "a deletion fits one request");
    Status reached = co_await Reach();
    while (reached.ok() && !keys.empty()) {
      std::swap(keys.back(), keys[env_.RandomBelow(keys.size())]);
      if (server_.keys.erase(keys.back()) > 0) server_.Hint(keys.back());
      keys.pop_back();
      if (Fails()) reached = co_await Reach();
    }
    co_return reached;
  }

  std::shared_ptr<void> Watch(std::string key, std::function<void()> hint) override {
    // The server has a weak reference to the first function, and each hint on its way to the
    // second.
    auto deliver = std::make_shared<std::function<void()>>(std::move(hint));
    auto send = std::make_shared<std::function<void()>>([this, deliver] {
      if (Fails()) return;
      env_.scheduler().StartTimer(env_.scheduler().Now() + Delay(),
                                  [weak = std::weak_ptr(deliver)] {
                                    if (auto alive = weak.lock()) (*alive)();
                                  });
    });
    server_.watches.emplace(std::move(key), send);
    (*send)();
    return send;
  }

  Task<Status> CheckRoom(Write write) override {
    bool full = server_.quota_exceeded || (write == Write::kRecords && server_.over_budget);
    co_return full
        ? absl::ResourceExhaustedError("the engine is full (simulated etcd or ZooKeeper quota)")
        : absl::OkStatus();
  }
  Task<Status> Overwrite(std::string key, std::string value) override {
    engine::Transaction put;
    put.puts.push_back({key, server_.keys[key].version, std::move(value)});
    co_return server_.Apply(put);
  }
  void Close() override { closed_ = true; }

 private:
  bool Fails() { return env_.RandomBelow(100) < server_.fault_percent; }
  Duration Delay() { return Duration(env_.RandomBelow(static_cast<uint64_t>(delay_.count()))); }

  // Meanwhile the servers may apply or lose a late transaction.
  Task<Status> Travel() {
    Status slept = co_await env_.scheduler().Sleep(Delay());
    if (server_.has_quorum && !server_.late.empty() && env_.RandomBelow(30) == 0) {
      if (env_.RandomBelow(4) > 0) (void)server_.Apply(server_.late.front());
      server_.late.pop_front();
    }
    co_return slept;
  }

  Task<Status> Reach() {
    Status sent = co_await Travel();
    if (sent.ok() && (closed_ || !server_.has_quorum || Fails()))
      sent = absl::UnavailableError("the simulated etcd or ZooKeeper has no leader");
    co_return sent;
  }

  env::Env& env_;
  SimEngineServer& server_;
  const Duration delay_;
  bool closed_ = false;
};

}  // namespace

Status SimEngineServer::Apply(const engine::Transaction& transaction) {
  std::set<std::string> named;
  bool holds = true;
  auto check = [&](const std::string& key, uint64_t version) {
    VLOG_CHECK(named.insert(key).second, "a transaction names each key once");
    auto found = keys.find(key);
    holds = holds && version == (found == keys.end() ? 0 : found->second.version);
  };
  for (const engine::Check& each : transaction.checks) check(each.key, each.version);
  for (const engine::Put& put : transaction.puts) check(put.key, put.version);
  if (!holds) return absl::AbortedError("transaction conflict: a key has changed");
  ++commits;
  for (const engine::Put& put : transaction.puts) {
    keys[put.key] = {put.version + 1, put.value};
    Hint(put.key);
  }
  return absl::OkStatus();
}

void SimEngineServer::Hint(const std::string& key) {
  for (auto [it, end] = watches.equal_range(key); it != end;) {
    auto watch = it->second.lock();
    if (watch != nullptr) (*watch)();
    it = watch == nullptr ? watches.erase(it) : std::next(it);
  }
}

std::unique_ptr<engine::Engine> NewSimEngine(env::Env& env, SimEngineServer& server,
                                             Duration delay) {
  return std::make_unique<SimEngine>(env, server, delay);
}

}  // namespace vlog::testing
