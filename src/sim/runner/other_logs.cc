#include "sim/runner/other_logs.h"

#include <set>
#include <utility>

#include "async/for_each.h"

namespace vlog::testing {
namespace {

constexpr size_t kLogsAtOnce = 8;

std::string NumberedLog(uint64_t index) {
  return index == 0 ? kLabLog : absl::StrCat(kLabLog, index + 1);
}

Task<Status> ExtendIdleLog(LabClient* client, std::string name, client::NewLog made,
                           uint64_t count) {
  StatusOr<virtuallog::SharedLog*> log =
      co_await client->cluster().OpenOrCreateLog(name, std::move(made));
  VLOG_CO_RETURN_IF_ERROR(log);
  std::vector<std::string> record(1, name);
  StatusOr<Lsn> at = co_await (*log)->AppendAt(Lsn(count), std::move(record));
  if (!at.ok() || count == 0) co_return at.status();
  std::unique_ptr<virtuallog::Reader> reader = (*log)->NewReader(Lsn());
  StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
  VLOG_CO_RETURN_IF_ERROR(item);
  bool intact = !item->runs.empty();
  for (const virtuallog::RecordRun& run : item->runs)
    run.ForEach([&](Lsn, std::string_view payload) { intact = intact && payload == name; });
  co_return intact ? absl::OkStatus()
                   : absl::DataLossError(
                         "the log's record was lost or changed (a background log of the scenario)");
}

Task<void> CollectError(std::string log, Task<Status> task, Status* first) {
  if (!first->ok()) co_return;
  Status done = co_await std::move(task);
  first->Update(Annotate(done, log));
}

}  // namespace

std::string WatchedLog(const scenario::Scenario& scenario) {
  bool plain = scenario.write.writers + scenario.readers > 0 || !scenario.HasWorkloads();
  if (plain) return kLabLog;
  return scenario.runs.empty() ? scenario.service.logs.front() : scenario.runs.front().name;
}

std::string LogOfClient(const scenario::Scenario& scenario, uint32_t number) {
  uint64_t writers = std::max<uint32_t>(scenario.write.writers, 1);
  return NumberedLog((number - 1) % writers * scenario.logs / writers);
}

std::vector<std::string> PlainLogs(const scenario::Scenario& scenario) {
  std::set<std::string> logs = {kLabLog};
  for (uint32_t number = 1; number <= scenario.write.writers; ++number)
    logs.insert(LogOfClient(scenario, number));
  return {logs.begin(), logs.end()};
}

Task<Status> CreateLogs(LabClient* client, const scenario::Scenario* scenario,
                        std::vector<std::string> logs) {
  const client::NewLog made = OptionsToCreate(scenario->log);
  const virtuallog::ArchiveOptions archive{"cold", scenario->archive_every, Duration(0)};
  for (const std::string& name : logs) {
    StatusOr<virtuallog::SharedLog*> log = co_await client->cluster().OpenOrCreateLog(name, made);
    Status done = log.status();
    if (done.ok() && archive.every > Duration(0)) done = co_await (*log)->SetArchive(archive);
    if (!done.ok()) co_return Annotate(done, name);
  }
  co_return absl::OkStatus();
}

Task<Status> ExtendIdleLogs(LabClient* client, const scenario::Scenario* scenario, uint64_t count) {
  const std::vector<std::string> used = PlainLogs(*scenario);
  std::vector<std::string> idle;
  for (uint32_t index = 0; index < scenario->logs; ++index) {
    if (!std::ranges::binary_search(used, NumberedLog(index))) idle.push_back(NumberedLog(index));
  }
  Status first;
  async::IndexedWork extend = [&](size_t i) {
    return CollectError(
        idle[i], ExtendIdleLog(client, idle[i], OptionsToCreate(scenario->log), count), &first);
  };
  co_await async::ForEach(&client->env().scheduler(), idle.size(), kLogsAtOnce, std::move(extend));
  co_return first;
}

Task<Status> CheckArchives(LabClient* client, std::vector<std::string> logs) {
  for (const std::string& name : logs) {
    StatusOr<virtuallog::SharedLog*> log = co_await client->cluster().OpenLog(name);
    VLOG_CO_RETURN_IF_ERROR(log);

    Status done = (co_await (*log)->ArchiveNow()).status();
    virtuallog::KeepRequest request;
    request.what = virtuallog::KeepRequest::What::kVerify;
    while (done.ok()) {
      StatusOr<virtuallog::KeepReply> reply = co_await (*log)->AskKeeper(request);
      done = reply.ok() && !reply->notes.empty() ? absl::DataLossError(reply->notes[0])
                                                 : reply.status();
      if (!done.ok() || reply->done) break;
      request.from = reply->next;
    }
    if (!done.ok()) co_return Annotate(done, name);
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::testing
