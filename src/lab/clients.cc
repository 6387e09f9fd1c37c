#include "lab/clients.h"

#include <algorithm>
#include <utility>
#include "harness/log_workload.h"

namespace vlog::testing {

WritePlan PlanOf(const scenario::Scenario& scenario, uint32_t number) {
  const scenario::Writers& load = scenario.write;
  WritePlan plan;
  plan.batch_bytes = Measures(scenario) ? scenario.batch_bytes : MaxBatchBytes(load.bytes);
  plan.bytes = load.bytes;
  if (const auto* rate = std::get_if<scenario::Writers::Rate>(&load.load)) {
    double seconds = load.writers / rate->a_second.value();
    plan.period = std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
    plan.period = std::max(plan.period, Duration(1));
    return plan;
  }
  uint32_t records = std::get<scenario::Writers::Outstanding>(load.load).records;
  uint32_t more = number < records % load.writers ? 1 : 0;
  plan.outstanding = std::max<uint32_t>(records / load.writers + more, 1);
  return plan;
}

std::string Clients::HostOf(const scenario::Scenario& scenario, uint32_t number) {
  uint32_t writers = scenario.write.writers;
  if (number <= writers) return "writer" + std::to_string(number);
  return "reader" + std::to_string(number - writers);
}

Clients::Clients(const scenario::Scenario& scenario, env::SimWorld& world, HistoryRecorder& history,
                 AppendWatch& watch, NewClient new_client)
    : scenario_(scenario),
      world_(world),
      history_(history),
      watch_(watch),
      new_client_(std::move(new_client)),
      all_(scenario.write.writers + scenario.readers) {}

void Clients::StartAll() {
  for (uint32_t number = 1; number <= all_.size(); ++number) Start(number);
}

void Clients::Start(uint32_t number) {
  if (stopped_) return;
  Client& client = all_.at(number - 1);
  ++client.lives;
  client.client = new_client_(HostOf(scenario_, number));
  ++opening_;
}

bool Clients::Kill(uint32_t number) {
  Client& client = all_.at(number - 1);
  if (client.client == nullptr) return false;
  opening_ -= client.work == nullptr;
  client.client->Crash();
  client.work.reset();
  client.old_work.clear();
  client.client.reset();
  watch_.OnGone(HostOf(scenario_, number));
  return true;
}

bool Clients::Trim() {
  for (Client& client : all_) {
    if (client.work == nullptr) continue;
    client.work->Trim();
    return true;
  }
  return false;
}

void Clients::Stop() {
  stopped_ = true;
  for (uint32_t number = 1; number <= all_.size(); ++number) Kill(number);
}

void Clients::Work(uint32_t number) {
  Client& client = all_.at(number - 1);
  std::string host = HostOf(scenario_, number);
  client.work =
      std::make_unique<ClientWork>(*client.client, world_.Stream("client " + host), history_,
                                   watch_, host + "." + std::to_string(client.lives));
  std::string log = HistoryNameOf(client.client->log());
  if (std::exchange(client.log, log) != log) client.read_to = Lsn();
  client.work->Look();
  bool writes = number <= scenario_.write.writers;
  if (writes) client.work->Write(PlanOf(scenario_, number - 1));
  if (!writes) client.work->Read(&client.read_to);
}

void Clients::Turn() {
  for (Client& client : all_) {
    if (client.work == nullptr || !client.client->log().deleted()) continue;
    client.old_work.push_back(std::move(client.work));
    client.client->Reopen();
    ++client.lives;
    ++opening_;
  }
  for (uint32_t number = 1; opening_ > 0 && number <= all_.size(); ++number) {
    Client& client = all_[number - 1];
    bool opening = client.client != nullptr && client.work == nullptr;
    if (!opening || !client.client->opened()) continue;
    --opening_;
    if (client.client->opened()->ok()) {
      Work(number);
      continue;
    }
    // It found no cluster, or no majority of the metastore: it tries again.
    client.client.reset();
    Start(number);
  }
}

uint32_t Clients::NumberOf(const std::string& host) const {
  for (uint32_t number = 1; number <= all_.size(); ++number) {
    if (HostOf(number) == host) return number;
  }
  return 0;
}

bool Clients::AllWork() const {
  return std::all_of(all_.begin(), all_.end(),
                     [](const Client& each) { return each.work != nullptr; });
}

bool Clients::AllKnow(uint64_t node, const env::Address& address) const {
  return std::all_of(all_.begin(), all_.end(), [&](const Client& each) {
    return each.work == nullptr || each.client->Knows(node, address);
  });
}

std::string Clients::FindStuck(Instant since) const {
  for (uint32_t number = 1; number <= all_.size() && scenario_.write.writers > 0; ++number) {
    const ClientWork* work = all_[number - 1].work.get();
    if (work == nullptr || work->served_at() < since) return HostOf(scenario_, number);
  }
  return "";
}

std::vector<virtuallog::SharedLog*> Clients::logs() const {
  std::vector<virtuallog::SharedLog*> logs;
  for (const Client& each : all_) {
    if (each.work != nullptr) logs.push_back(&each.client->log());
  }
  return logs;
}

}  // namespace vlog::testing
