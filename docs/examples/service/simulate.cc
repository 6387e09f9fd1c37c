// The inventory service in the simulator. The servers and clients are those of inventory.cc.
#include <algorithm>

#include "inventory.h"
#include "sim/runner/service.h"
#include "smr/replica.h"

using namespace std::chrono_literals;
using vlog::Status;
using vlog::Task;
using vlog::testing::NotedEvent;
using vlog::testing::SimProcess;

namespace {

constexpr uint16_t kPort = 8400;

Task<Status> Serve(SimProcess& process) {
  return RunServer(process, absl::StrCat("0.0.0.0:", kPort), process.version());
}

// Each request has an ID, which the machine ignores at the end of a command. Clients often take all
// that they have seen, which keeps the restocking busy.
Task<Status> Shop(SimProcess& process) {
  Client client(process, process.Addresses("server", kPort));
  for (uint64_t seen = 0; !process.stop_requested();) {
    const std::string id = absl::StrCat("#", process.RandomBelow(1'000'000'000'000));
    const bool reads = process.RandomBelow(3) == 0;
    const char* verb = process.version() >= 1 && process.RandomBelow(9) == 0 ? "return" : "take";
    const uint64_t count = seen >= Inventory::kLow ? seen - process.RandomBelow(9) : 1;
    const std::string command = absl::StrCat(verb, " bolts ", count, " ", id);
    process.Note("asks " + id + " " + (reads ? "stock bolts" : command));
    auto call = reads ? client.Ask("stock bolts") : client.Send(command);
    const vlog::StatusOr<std::string> result = co_await std::move(call);
    if (!result.ok()) co_return absl::UnavailableError(result.status().message());  // a restart
    process.Note((reads ? "reads " : "gets ") + id + " " + *result);
    process.Progress();
    std::istringstream(*result) >> seen;
    (void)co_await process.Sleep(1ms * process.RandomBelow(40));
  }
  co_return absl::OkStatus();
}

Task<Status> Upgrade(SimProcess& process) {
  const Status upgraded = co_await process.AwaitUpgrade(1);
  if (!upgraded.ok()) co_return upgraded;
  Client client(process, process.Addresses("server", kPort));
  const vlog::StatusOr<std::string> enabled = co_await client.Ask("enable");
  co_return enabled.status();
}

// One more replica, which notes what the log has applied.
struct Audited final : Inventory {
  explicit Audited(SimProcess& process) : Inventory(process.version()), process(process) {}
  std::string Apply(const vlog::smr::Entry& entry) override {
    std::string result = Inventory::Apply(entry);
    process.Note(absl::StrCat("applies ", entry.lsn.value(), " ", stock.at("bolts"), " ",
                              std::string(entry.command), " ", result));
    return result;
  }
  SimProcess& process;
};

Task<Status> Audit(SimProcess& process) {
  const auto log = co_await process.cluster()->OpenLog("inventory");
  if (!log.ok()) co_return log.status();
  Audited machine(process);
  const vlog::smr::ReplicaOptions options{.passive = true, .sessions = true};
  const auto replica = co_await vlog::smr::Replica::Start(**log, machine, options);
  if (!replica.ok()) co_return replica.status();
  (void)co_await process.AwaitStop();
  const Status complete = co_await (*replica)->Sync();
  (void)co_await (*replica)->Close();
  co_return complete;
}

struct Applied {
  const NotedEvent* note = nullptr;
  int64_t bolts = 0;  // afterwards
  std::string id;     // of a request; "" for a restock
  int64_t token = 0;
  std::string result;
};
using History = std::map<uint64_t, Applied>;  // by LSN

History ReadHistory(const std::vector<NotedEvent>& notes) {
  History history = {{0, {.bolts = 100}}};
  for (const NotedEvent& note : notes) {
    std::istringstream in(note.text);
    std::string what, verb, item;
    uint64_t lsn = 0;
    Applied applied{&note};
    if (!(in >> what >> lsn >> applied.bolts >> verb >> item >> applied.token)) continue;
    if (verb != "restock") in >> applied.id;
    std::getline(in >> std::ws, applied.result);
    history.emplace(lsn + 1, applied);
  }
  return history;
}

Status Broken(const std::string& rule, const NotedEvent& note) {
  return absl::InternalError(rule + ": " + note.ToString());
}

Status Check(const std::vector<NotedEvent>& notes) {
  const History history = ReadHistory(notes);
  std::map<std::string, uint64_t> places;  // by ID
  int64_t token = 0;
  for (const auto& [place, applied] : history) {
    if (!applied.id.empty() && !places.emplace(applied.id, place).second)
      return Broken("a command was applied twice", *applied.note);
    if (place == 0 || !applied.id.empty() || applied.result == "fenced") continue;
    if (applied.token < token) return Broken("an older token was accepted", *applied.note);
    token = applied.token;
  }
  // A read lies after each command that was answered before it began, and before each that is
  // sent after its end.
  uint64_t answered = 0;
  std::map<std::string, uint64_t> not_before;                 // by ID
  std::vector<std::pair<const NotedEvent*, uint64_t>> reads;  // with their earliest places
  for (const NotedEvent& note : notes) {
    std::istringstream in(note.text);
    std::string what, id, result;
    std::getline(in >> what >> id >> std::ws, result);
    if (what == "asks") not_before[id] = answered;
    if (what == "gets") {
      if (!places.contains(id) || history.at(places[id]).result != result)
        return Broken("an answer is not the result of its command", note);
      answered = std::max(answered, places[id]);
    }
    if (what == "reads") {
      const auto has = [&](const auto& each) {
        return std::to_string(each.second.bolts) == result;
      };
      const auto found = std::find_if(history.find(not_before[id]), history.end(), has);
      if (found == history.end()) return Broken("a read is stale", note);
      reads.emplace_back(&note, found->first);
    }
    if (what != "asks" || !places.contains(id)) continue;
    for (const auto& [read, place] : std::exchange(reads, {})) {
      if (place >= places[id]) return Broken("a read is stale", *read);
    }
  }
  return absl::OkStatus();
}

}  // namespace

int main(int argc, char** argv) {
  vlog::testing::SimService service;
  service.logs = {"inventory", "restock.lease"};
  service.kinds = {{"auditor", 1, Audit},
                   {"server", vlog::testing::kOnEachNode, Serve},
                   {"client", 3, Shop},
                   {"admin", 1, Upgrade}};
  service.newest_version = 1;
  service.check = Check;
  return vlog::testing::SimulateService(argc, argv, service);
}
