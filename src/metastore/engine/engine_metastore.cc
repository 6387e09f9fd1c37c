#include "metastore/engine/engine_metastore.h"

#include <algorithm>

namespace vlog::metastore {
namespace {

constexpr char kNamesLog[] = ".names";  // no log has this name
constexpr char kNamesKey[] = "names";
constexpr char kChainsFolder[] = "chains/";

std::string KeyOfLog(const std::string& log) {
  return log == kNamesLog ? kNamesKey : kChainsFolder + log;
}

std::string MovedKey(const std::string& log) { return "moved/" + log; }

Status OnNodes() {
  return Elsewhere("the logs have moved from the engine (etcd or ZooKeeper) to the nodes");
}

}  // namespace

std::string EngineMetastore::names_log() const { return kNamesLog; }

void EngineMetastore::Learn(const std::string& key, uint64_t version) {
  if (version > 0) seen_[key] = std::max(seen_[key], version);
}

void EngineMetastore::Expect(EngineId id, Versions seen) {
  if (std::exchange(id_, id) == id) return;
  seen_ = std::move(seen);
  root_ = engine::Root();
  lost_ = absl::OkStatus();
  held_.clear();
}

void EngineMetastore::Leave(const std::string& log) {
  held_.erase(log);
  EndWaits(log);
}

Status EngineMetastore::TakeRoot(const engine::Entry& entry) {
  StatusOr<engine::Root> root = engine::CheckRoot(entry, id_);
  if (!root.ok() && cluster_ != ClusterId() && root_.version == 0) {
    return absl::UnavailableError(
        "engine.url of this node is not the prefix that its cluster is attached to");
  }
  lost_.Update(root.status());
  if (root.ok() && root->version > root_.version) root_ = *std::move(root);
  return lost_;
}

Task<StatusOr<std::vector<engine::Entry>>> EngineMetastore::Get(std::vector<std::string> keys) {
  VLOG_CO_RETURN_IF_ERROR(lost_);
  keys.insert(keys.begin(), engine::kRootKey);
  std::vector<uint64_t> least;
  for (const std::string& key : keys) least.push_back(seen_.contains(key) ? seen_[key] : 0);
  StatusOr<std::vector<engine::Entry>> read = co_await engine_.Get(keys);
  VLOG_CO_RETURN_IF_ERROR(read);
  Status ours = TakeRoot(read->front());
  VLOG_CO_RETURN_IF_ERROR(ours);
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*read)[i].version < least[i]) lost_.Update(engine::WentBack(keys[i]));
    Learn(keys[i], (*read)[i].version);
  }
  VLOG_CO_RETURN_IF_ERROR(lost_);
  if (cluster_ != ClusterId() && root_.cluster != cluster_) {
    co_return absl::UnavailableError(
        "the engine is not attached to this cluster; run 'vlog engine attach' again");
  }
  read->erase(read->begin());
  co_return read;
}

Task<Status> EngineMetastore::RefreshRoot() {
  std::vector<std::string> none;
  StatusOr<std::vector<engine::Entry>> read = co_await Get(std::move(none));
  co_return read.status();
}

Task<StatusOr<EngineMetastore::Register>> EngineMetastore::ReadRegister(std::string log) {
  Status named = log == kNamesLog ? absl::OkStatus() : CheckLogName(log);
  VLOG_CO_RETURN_IF_ERROR(named);
  // In this order, a register that has moved is read as it was left. One that moves in between is
  // read at the version of the move, at which its next home begins.
  std::vector<std::string> keys = {MovedKey(log), KeyOfLog(log)};
  StatusOr<std::vector<engine::Entry>> read = co_await Get(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(read);
  Register found = {{Version(read->back().version), std::move(read->back().value)}, std::nullopt};
  if (read->front().version > 0) found.moved_to = std::move(read->front().value);
  co_return found;
}

Task<StatusOr<Versioned>> EngineMetastore::Read(std::string log) {
  StatusOr<Register> read = co_await ReadRegister(log);
  VLOG_CO_RETURN_IF_ERROR(read);
  bool absent = read->chain.version == Version();
  if (read->moved_to || (absent && root_.closed)) {
    Leave(log);
    co_return OnNodes();
  }
  if (absent) co_return absl::NotFoundError("there is no log '" + log + "'");
  held_.insert(log);
  co_return std::move(read->chain);
}

Task<Status> EngineMetastore::Reserve(std::string log, Version) {
  StatusOr<Versioned> read = co_await Read(log);
  if (!read.ok() && !absl::IsNotFound(read.status())) co_return read.status();
  held_.insert(log);
  co_return co_await engine_.CheckRoom(engine::Engine::Write::kControl);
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
  replace.checks.push_back({MovedKey(log), 0});
  replace.puts.push_back({KeyOfLog(log), expected.value(), std::move(value)});
  if (expected == Version()) {
    written = co_await Create(log, std::move(replace));
  } else {
    written = co_await engine_.Commit(std::move(replace));
  }
  VLOG_CO_RETURN_IF_ERROR(written);
  Learn(KeyOfLog(log), expected.value() + 1);
  if (auto it = waiters_.find(log); it != waiters_.end()) it->second->watch.Hint();
  co_return Version(expected.value() + 1);
}

Task<Status> EngineMetastore::Create(std::string log, engine::Transaction create) {
  std::vector<std::string> keys = {kNamesKey, KeyOfLog(log)};
  for (;;) {
    StatusOr<std::vector<engine::Entry>> read = co_await Get(keys);
    VLOG_CO_RETURN_IF_ERROR(read);
    if (read->back().version != 0) co_return absl::AbortedError("the log already exists");
    if (root_.closed) co_return OnNodes();
    engine::Transaction attempt = create;
    attempt.checks = {{engine::kRootKey, root_.version}};
    attempt.puts.push_back({kNamesKey, read->front().version, ""});
    Status created = co_await engine_.Commit(std::move(attempt));
    // The conflict may be with the creation of another log.
    if (!absl::IsAborted(created)) co_return created;
  }
}

// The chain is written again for the sake of its watches.
Task<Status> EngineMetastore::Move(std::string log, Versioned chain, std::string to) {
  engine::Transaction move;
  move.puts.push_back({KeyOfLog(log), chain.version.value(), std::move(chain.value)});
  move.puts.push_back({MovedKey(log), 0, std::move(to)});
  co_return co_await engine_.Commit(std::move(move));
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
  co_return absl::DeadlineExceededError("this process cancelled its wait for a chain update");
}

void EngineMetastore::EndWaits(const std::string& log) {
  auto found = waiters_.extract(log);
  if (found.empty()) return;
  found.mapped()->ended = true;
  found.mapped()->watch.Hint();
}

void EngineMetastore::EndAllWaits() {
  while (!waiters_.empty()) EndWaits(std::string(waiters_.begin()->first));
}

Task<StatusOr<std::vector<std::string>>> EngineMetastore::Names() {
  StatusOr<std::vector<std::string>> names = co_await engine_.List(kChainsFolder);
  VLOG_CO_RETURN_IF_ERROR(names);
  std::vector<std::string> keys(1, kNamesKey);
  StatusOr<std::vector<engine::Entry>> checked = co_await Get(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(checked);
  co_return names;
}

Task<StatusOr<std::vector<std::string>>> EngineMetastore::List() {
  StatusOr<std::vector<std::string>> names = co_await Names();
  if (names.ok() && root_.closed) co_return OnNodes();
  co_return names;
}

}  // namespace vlog::metastore
