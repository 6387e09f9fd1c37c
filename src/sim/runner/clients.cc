#include "sim/runner/clients.h"

#include <algorithm>
#include <utility>
#include "sim/runner/other_logs.h"
#include "sim/workloads/log_workload.h"

namespace vlog::testing {

std::string Clients::HostOf(const scenario::Scenario& scenario, uint32_t number) {
  if (const auto process = scenario.ServiceProcessOf(number)) return process->name();
  uint32_t writers = scenario.write.writers;
  if (number <= writers) return "writer" + std::to_string(number);
  uint32_t before = writers + scenario.readers;
  for (const scenario::Run& run : scenario.runs) {
    if (number > before && number <= before + run.clients)
      return run.name + std::to_string(number - before);
    before += run.clients;
  }
  return "reader" + std::to_string(number - writers);
}

Clients::Clients(const scenario::Scenario& scenario, NodeWorld& nodes, HistoryRecorder& history,
                 Observations& seen, NewClient new_client,
                 const std::vector<std::unique_ptr<Workload>>& workloads)
    : scenario_(scenario),
      nodes_(nodes),
      world_(nodes.world),
      history_(history),
      seen_(seen),
      new_client_(std::move(new_client)),
      all_(scenario.write.writers + scenario.readers),
      at_end_(
          &seen.meter(),
          [this](Instant) {
            for (uint32_t number = 1; number <= all_.size(); ++number)
              NoteIfOpening(number, /*at_end=*/true);
          },
          [this] {
            for (uint32_t number = 1; number <= all_.size(); ++number) {
              if (IsOpening(number)) return true;
            }
            return false;
          }) {
  seen.meter().WatchOpening([this] {
    Instant first = Instant::Max();
    const uint32_t writers = scenario_.read_percent.value() < 100 ? scenario_.write.writers : 0;
    for (uint32_t i = 0; i < writers; ++i) {
      if (all_[i].restarted && IsOpening(i + 1))
        first = std::min(first, FirstDue(schedule_, i, writers, *all_[i].restarted));
    }
    return first;
  });
  if (scenario.poisson) schedule_.UsePoissonArrivals(world_.Stream("arrivals").Next());
  for (const auto& workload : workloads) {
    for (uint32_t index = 0; index < workload->context().run.clients; ++index) {
      all_.emplace_back().workload = workload.get();
      all_.back().index = index;
      if (const auto process = scenario.ServiceProcessOf(static_cast<uint32_t>(all_.size())))
        all_.back().node = process->node;
    }
  }
}

void Clients::StartAll() {
  for (uint32_t number = 1; number <= all_.size(); ++number) Start(number);
}

measure::LoadOptions Clients::LoadOf(uint32_t writer) const {
  const std::string log = LogOfClient(scenario_, writer);
  measure::LoadOptions options{.bytes = scenario_.write.bytes,
                               .read_percent = scenario_.read_percent,
                               .first = writer - 1,
                               .clients = scenario_.write.writers,
                               .run = static_cast<uint64_t>(all_[writer - 1].lives),
                               .meter = &seen_.meter(),
                               .on_metered_log = log == kLabLog,
                               .deliveries = &seen_.deliveries(),
                               .since = all_[writer - 1].restarted};
  for (uint32_t reader = 1; reader <= scenario_.readers; ++reader) {
    if (LogOfClient(scenario_, scenario_.write.writers + reader) == log) ++options.readers;
  }
  // For the other targets, the history checker sees the reads.
  if (scenario_.target == scenario::Target::kMachine)
    options.on_stale_read = [this] { seen_.OnStaleRead(); };
  return options;
}

bool Clients::IsOpening(uint32_t number) const {
  const ClientWork* work = all_[number - 1].work.get();
  return number <= scenario_.write.writers && IsUp(number) && (work == nullptr || !work->ready());
}

void Clients::NoteIfOpening(uint32_t number, bool at_end) {
  if (IsOpening(number)) NoteNeverOpened(schedule_, LoadOf(number), world_.now(), at_end);
}

void Clients::Start(uint32_t number) {
  if (seen_.started()) all_.at(number - 1).restarted = world_.now();
  Connect(number);
}

void Clients::Connect(uint32_t number, Duration delay) {
  if (stopped_) return;
  Client& client = all_.at(number - 1);
  client.wanted = true;
  client.node_life = NodeLifeOf(client);
  if (client.node != 0 && (client.node_life == 0 || world_.IsPaused(client.node_life))) return;
  const bool user_code = scenario_.ServiceProcessOf(number).has_value();
  ++client.lives;
  client.clock_error = Duration(0);
  client.client = new_client_(
      HostOf(number), {.log = client.workload == nullptr ? LogOfClient(scenario_, number)
                                                         : client.workload->context().run.name,
                       .user_code = user_code,
                       .delay = user_code ? delay : Duration(0)});
  client.client->env().SetClockRate(client.clock_percent);
  ++opening_;
}

env::LifeId Clients::NodeLifeOf(const Client& client) const {
  return client.node != 0 && nodes_.IsUp(client.node) ? nodes_.env(client.node).life() : 0;
}

std::vector<env::LifeId> Clients::LivesOn(uint64_t node) const {
  std::vector<env::LifeId> lives;
  for (const Client& each : all_) {
    if (each.node == node && each.client != nullptr) lives.push_back(each.client->env().life());
  }
  return lives;
}

void Clients::Restart(uint32_t number, std::optional<uint32_t> version) {
  const Client& client = all_.at(number - 1);
  if (version) client.workload->SetVersion(client.index, *version);
  if (Kill(number)) Start(number);
}

bool Clients::SetClockRate(uint32_t number, int percent) {
  Client& client = all_.at(number - 1);
  if (client.workload == nullptr) return false;
  client.clock_percent = percent;
  if (client.client != nullptr) client.client->env().SetClockRate(percent);
  return true;
}

bool Clients::Kill(uint32_t number) {
  Client& client = all_.at(number - 1);
  if (client.client == nullptr) return false;
  client.wanted = false;
  NoteIfOpening(number, /*at_end=*/false);
  opening_ -= !client.works();
  client.client->Crash();
  client.work.reset();
  client.old_work.clear();
  client.run.reset();
  client.client.reset();
  if (number <= scenario_.write.writers && schedule_.open_loop())
    seen_.meter().NoteWriterGone(world_.now());
  seen_.OnGone(HostOf(scenario_, number));
  return true;
}

bool Clients::Trim() {
  for (Client& client : all_) {
    if (client.work == nullptr) continue;
    // A measurement takes no record away from its readers.
    Lsn most = kMaxLsn;
    for (uint32_t i = 0; i < scenario_.readers && scenario_.Measures(); ++i) {
      const Client& reader = all_[scenario_.write.writers + i];
      if (reader.log == client.log) most = std::min(most, reader.read_to);
    }
    client.work->Trim(most);
    return true;
  }
  return false;
}

void Clients::Stop() {
  stopped_ = true;
  for (uint32_t number = 1; number <= all_.size(); ++number) Kill(number);
}

void Clients::StopWritersAndReaders() {
  for (uint32_t number = 1; number <= scenario_.write.writers + scenario_.readers; ++number)
    Kill(number);
}

void Clients::SetLoad(const scenario::Load& load) {
  schedule_.Set(world_.now(), load);
  for (uint32_t i = 0; i < scenario_.write.writers; ++i) {
    if (all_[i].work != nullptr) all_[i].work->OnLoadChanged();
  }
}

void Clients::MoveClock(uint32_t number, Duration by) {
  Client& client = all_.at(number - 1);
  client.client->env().SetWallClockError(client.clock_error += by);
}

// As a service manager would.
void Clients::Supervise(uint32_t number) {
  Client& client = all_[number - 1];
  if (client.node != 0 && client.wanted &&
      (client.client == nullptr || client.node_life != NodeLifeOf(client))) {
    Kill(number);
    Start(number);
  }
  bool restarts = client.workload->TakeRestart(client.index);
  if (client.run == nullptr) return;
  if (client.run->has_value() && !(*client.run)->ok()) {
    const Status& why = **client.run;
    restarts = absl::IsUnavailable(why) || absl::IsUnknown(why) || absl::IsDeadlineExceeded(why);
    if (!restarts) client.workload->Check(Annotate(why, HostOf(number)));
  }
  if (restarts && Kill(number)) Start(number);
}

void Clients::Work(uint32_t number) {
  Client& client = all_.at(number - 1);
  if (client.workload != nullptr) {
    client.run =
        StartTask(client.client->env(), client.workload->Run(client.index, client.client.get()));
    return;
  }
  std::string host = HostOf(scenario_, number);
  client.work = std::make_unique<ClientWork>(
      scenario_, *client.client, world_.Stream("client " + host), history_, seen_, client.lives);
  std::string log = HistoryNameOf(client.client->log());
  if (std::exchange(client.log, log) != log) client.read_to = Lsn();
  bool writes = number <= scenario_.write.writers;
  if (writes) client.work->Write(LoadOf(number), &schedule_);
  if (!writes) client.work->Read(&client.read_to);
}

void Clients::Turn() {
  if (stopped_) return;
  for (uint32_t number = scenario_.write.writers + scenario_.readers + 1; number <= all_.size();
       ++number)
    Supervise(number);
  for (Client& client : all_) {
    if (client.work == nullptr || !client.client->log().deleted()) continue;
    client.work->OnLogDeleted();
    client.old_work.push_back(std::move(client.work));
    client.client->Reopen();
    client.restarted = world_.now();
    ++client.lives;
    ++opening_;
  }
  for (uint32_t number = 1; opening_ > 0 && number <= all_.size(); ++number) {
    Client& client = all_[number - 1];
    bool opening = client.client != nullptr && !client.works();
    if (!opening || !client.client->opened()) continue;
    --opening_;
    if (client.client->opened()->ok()) {
      Work(number);
      continue;
    }
    // It found no cluster, or no majority of the metastore: it tries again.
    client.client.reset();
    Connect(number, std::chrono::milliseconds(200));
  }
}

uint32_t Clients::NumberOf(const std::string& host) const {
  for (uint32_t number = 1; number <= all_.size(); ++number) {
    if (HostOf(number) == host) return number;
  }
  return 0;
}

bool Clients::AllWork() const {
  return std::all_of(all_.begin(), all_.end(), [](const Client& each) {
    return each.work != nullptr ? each.work->ready() : each.works();
  });
}

bool Clients::AllKnow(uint64_t node, const env::Address& address) const {
  return std::all_of(all_.begin(), all_.end(), [&](const Client& each) {
    return !each.works() || each.client->Knows(node, address);
  });
}

std::string Clients::FindStuck(Instant since, const std::set<std::string>& blocked) const {
  const uint32_t writers = scenario_.write.writers;
  for (uint32_t number = 1; number <= writers + scenario_.readers && writers > 0; ++number) {
    // A closed loop may leave a writer idle, and with it the readers of its log.
    const bool idle =
        !schedule_.open_loop() && !schedule_.HasRoom((number - 1) % writers, writers, 0);
    const bool reads = number > writers;
    if ((idle && (!reads || scenario_.logs > 1)) ||
        (reads && scenario_.read_percent.value() == 100))
      continue;
    ClientWork* work = all_[number - 1].work.get();
    if ((reads || scenario_.target == scenario::Target::kMachine) &&
        (work == nullptr ? !blocked.empty() : blocked.contains(work->log().name())))
      continue;
    if (work == nullptr || work->served_at() < since) return HostOf(scenario_, number);
  }
  return "";
}

std::vector<virtuallog::SharedLog*> Clients::logs() const {
  std::vector<virtuallog::SharedLog*> logs;
  for (const Client& each : all_) {
    if (each.works()) logs.push_back(&each.client->log());
  }
  return logs;
}

}  // namespace vlog::testing
