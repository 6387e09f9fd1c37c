#include "metastore/engine/engine_metastore.h"

#include <algorithm>

#include "metastore/file/file_metastore.h"

namespace vlog::metastore {
namespace {

constexpr char kNamesLog[] = ".names";  // no log has this name
constexpr char kNamesKey[] = "names";
constexpr char kChainsFolder[] = "chains/";

std::string KeyOfLog(const std::string& log) {
  return log == kNamesLog ? kNamesKey : kChainsFolder + log;
}

}  // namespace

std::string EngineMetastore::names_log() const { return kNamesLog; }

void EngineMetastore::Learn(const std::string& key, uint64_t version) {
  if (version > 0) seen_[key] = std::max(seen_[key], version);
}

Task<StatusOr<engine::Entry>> EngineMetastore::Get(std::string key) {
  auto seen = seen_.find(key);
  uint64_t least = seen == seen_.end() ? 0 : seen->second;
  std::vector<std::string> keys = {key, engine::kRootKey};
  StatusOr<std::vector<engine::Entry>> read = co_await engine_.Get(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(read);
  lost_.Update(engine::CheckRoot(read->back(), id_));
  if (read->front().version < least) lost_.Update(engine::WentBack(key));
  VLOG_CO_RETURN_IF_ERROR(lost_);
  Learn(key, read->front().version);
  co_return std::move(read->front());
}

Task<StatusOr<Versioned>> EngineMetastore::Read(std::string log) {
  Status named = log == kNamesLog ? absl::OkStatus() : CheckLogName(log);
  VLOG_CO_RETURN_IF_ERROR(named);
  StatusOr<engine::Entry> entry = co_await Get(KeyOfLog(log));
  VLOG_CO_RETURN_IF_ERROR(entry);
  if (entry->version == 0) co_return absl::NotFoundError("there is no log '" + log + "'");
  co_return Versioned{Version(entry->version), std::move(entry->value)};
}

Task<StatusOr<Version>> EngineMetastore::Write(std::string log, std::string value,
                                               Version expected) {
  Status written = CheckLogName(log);
  if (value.size() > max_value_bytes()) {
    written = absl::InvalidArgumentError("the chain of '" + log + "' is full; trim the log");
  }
  written.Update(lost_);
  VLOG_CO_RETURN_IF_ERROR(written);
  engine::Transaction replace;
  replace.puts.push_back({KeyOfLog(log), expected.value(), std::move(value)});
  if (expected == Version()) {
    written = co_await Create(std::move(replace.puts[0]));
  } else {
    written = co_await engine_.Commit(std::move(replace));
  }
  VLOG_CO_RETURN_IF_ERROR(written);
  Learn(KeyOfLog(log), expected.value() + 1);
  if (auto it = waiters_.find(log); it != waiters_.end()) it->second->watch.Hint();
  co_return Version(expected.value() + 1);
}

Task<Status> EngineMetastore::Create(engine::Put put) {
  for (;;) {
    StatusOr<engine::Entry> names = co_await Get(kNamesKey);
    VLOG_CO_RETURN_IF_ERROR(names);
    engine::Transaction create;
    create.checks.push_back({engine::kRootKey, 1});
    create.puts = {put, {kNamesKey, names->version, ""}};
    Status created = co_await engine_.Commit(std::move(create));
    if (!absl::IsAborted(created)) co_return created;
    // The conflict may be with the creation of another log.
    StatusOr<engine::Entry> chain = co_await Get(put.key);
    VLOG_CO_RETURN_IF_ERROR(chain);
    if (chain->version != 0) co_return created;
  }
}

Task<StatusOr<Version>> EngineMetastore::AwaitChange(std::string log, Version known,
                                                     Instant deadline) {
  StatusOr<Versioned> newer = co_await AwaitNewer(std::move(log), known, deadline);
  VLOG_CO_RETURN_IF_ERROR(newer);
  co_return newer->version;
}

Task<StatusOr<Versioned>> EngineMetastore::AwaitNewer(std::string log, Version known,
                                                      Instant deadline) {
  // The watch stays until EndWaits(), because a log's handle waits again at once.
  std::shared_ptr<Waiters> waiters = waiters_[log];
  if (waiters == nullptr) {
    waiters.reset(new Waiters{engine::KeyWatch(engine_, scheduler_, {KeyOfLog(log)})});
    waiters_[log] = waiters;
  }
  while (!waiters->ended) {
    uint64_t hints = waiters->watch.hints();
    StatusOr<Versioned> read = co_await Read(log);
    if (read.ok() ? read->version > known : !absl::IsNotFound(read.status())) co_return read;
    Status waited = co_await waiters->watch.Wait(hints, deadline);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return absl::DeadlineExceededError("the wait was ended");
}

void EngineMetastore::EndWaits(const std::string& log) {
  auto found = waiters_.extract(log);
  if (found.empty()) return;
  found.mapped()->ended = true;
  found.mapped()->watch.Hint();
}

Task<StatusOr<std::vector<std::string>>> EngineMetastore::List() {
  StatusOr<std::vector<std::string>> names = co_await engine_.List(kChainsFolder);
  VLOG_CO_RETURN_IF_ERROR(names);
  StatusOr<engine::Entry> checked = co_await Get(kNamesKey);
  VLOG_CO_RETURN_IF_ERROR(checked);
  co_return names;
}

}  // namespace vlog::metastore
