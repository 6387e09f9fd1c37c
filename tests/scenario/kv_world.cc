#include "scenario/kv_world.h"

#include <catch2/catch.hpp>

#include "sim/workloads/redis_client.h"

namespace vlog::testing {
namespace {

constexpr char kClients[] = "clients";  // the process that they live in

}  // namespace

void KvWorld::Start(const std::string& name, kv::ServerOptions options) {
  auto server = w.Run(name, kv::Server::Listen(w.Env(name), std::move(options)));
  INFO(server.status().ToString());
  REQUIRE(server.ok());
  Status loaded = w.Run(name, (*server)->Load(&w.Log(name)));
  INFO(loaded.ToString());
  REQUIRE(loaded.ok());
  servers_[name] = *std::move(server);
}

void KvWorld::Kill(const std::string& name) {
  w.Env(name).Crash();
  servers_.erase(name);
  w.Crash(name);
}

void KvWorld::Send(const std::string& who, const std::string& server, const std::string& lines) {
  Client& client = clients_[who];
  if (client.connection == nullptr) {
    env::SimEnv& env = w.Env(kClients);
    env::Address to{w.HostOf(server), 6379};
    Instant deadline = env.scheduler().Now() + std::chrono::seconds(5);
    auto connected = w.Run(kClients, env.network().Connect(to, deadline));
    REQUIRE(connected.ok());
    client.connection = *connected;
  }
  BytesList bytes;
  bytes.push_back(Bytes::CopyOf(lines));
  client.connection->Write(std::move(bytes));
}

std::string KvWorld::Hear(const std::string& who) {
  Client& client = clients_.at(who);
  for (;;) {
    std::string shown;
    size_t taken = 0;
    if (TakeAnswer(client.heard, &taken, &shown)) {
      client.heard.erase(0, taken);
      return shown;
    }
    if (client.reading == nullptr) {
      client.reading = StartTask(w.Env(kClients), client.connection->Read(1));
    }
    Outcome<StatusOr<Bytes>> reading = client.reading;
    w.Until([reading] { return reading->has_value(); }, std::chrono::seconds(2));
    if (!reading->has_value()) return "";
    client.reading = nullptr;
    if (!(*reading)->ok()) return "closed";
    client.heard += (**reading)->view();
    client.connection->Consume((**reading)->size());
  }
}

void KvWorld::Leave(const std::string& who) {
  clients_.at(who).connection->Close();
  w.Pass(std::chrono::milliseconds(100));
}

}  // namespace vlog::testing
