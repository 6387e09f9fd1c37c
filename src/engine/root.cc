#include "engine/root.h"

#include "base/coding.h"

namespace vlog::engine {
namespace {

constexpr std::string_view kRootMagic = "VirtualLog";
constexpr uint32_t kRootFormat = 1;
constexpr int kRootAttempts = 10;

Transaction RootWrite(const Root& root) {
  std::string value(kRootMagic);
  PutFixed(&value, kRootFormat);
  PutFixed(&value, root.id.value());
  PutFixed(&value, root.cluster.value());
  PutFixed(&value, static_cast<uint8_t>(root.closed));
  for (const auto& [node, address] : root.seeds) {
    PutFixed(&value, node.value());
    PutString(&value, address);
  }
  return {{}, {{kRootKey, root.version, std::move(value)}}};
}

StatusOr<Root> DecodeRoot(const Entry& entry) {
  if (entry.version == 0) {
    return absl::NotFoundError(
        "this prefix of the engine is not initialized; check the URL, or run 'vlog engine init' "
        "if it is new");
  }
  Decoder in(entry.value);
  bool ours = in.Raw(kRootMagic.size()) == kRootMagic;
  if (ours && in.Fixed<uint32_t>() > kRootFormat) {
    return absl::InvalidArgumentError(
        "a newer version wrote this prefix of etcd or ZooKeeper; upgrade this program");
  }
  Root root;
  root.version = entry.version;
  root.id = EngineId(in.Fixed<uint64_t>());
  root.cluster = ClusterId(in.Fixed<uint64_t>());
  root.closed = in.Fixed<uint8_t>() != 0;
  while (ours && in.ok() && !in.done()) {
    NodeId node(in.Fixed<uint64_t>());
    root.seeds[node] = in.String();
  }
  if (ours && in.done()) return root;
  return absl::InvalidArgumentError(
      "another program uses this prefix; choose another one in the etcd or ZooKeeper URL");
}

Task<StatusOr<Entry>> GetRoot(Engine* engine) {
  std::vector<std::string> keys(1, kRootKey);
  StatusOr<std::vector<Entry>> read = co_await engine->Get(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return std::move(read->front());
}

}  // namespace

Task<StatusOr<EngineId>> Initialize(Engine* engine, env::Env* env) {
  Root root;
  root.id = EngineId(env->RandomId());
  Status created;
  for (int attempt = 0; attempt < kRootAttempts; ++attempt) {
    StatusOr<Root> found = co_await ReadRoot(engine);
    if (found.ok() && found->id == root.id) co_return root.id;
    if (found.ok())
      co_return absl::AlreadyExistsError("this prefix is initialized already in etcd or ZooKeeper");
    if (!absl::IsNotFound(found.status())) co_return found.status();
    created = co_await engine->Commit(RootWrite(root));
    if (created.ok()) co_return root.id;
    if (!absl::IsAborted(created) && !absl::IsUnknown(created)) break;
  }
  co_return created;
}

Task<StatusOr<Root>> ReadRoot(Engine* engine) {
  StatusOr<Entry> entry = co_await GetRoot(engine);
  VLOG_CO_RETURN_IF_ERROR(entry);
  co_return DecodeRoot(*entry);
}

StatusOr<Root> CheckRoot(const Entry& entry, EngineId id) {
  StatusOr<Root> root = DecodeRoot(entry);
  if (root.ok() && root->id == id) return root;
  return absl::DataLossError(
      "the engine's prefix was deleted or initialized again in etcd or ZooKeeper since this "
      "process connected");
}

Task<Status> ChangeRoot(Engine* engine, EngineId id, std::function<Status(Root&)> change,
                        bool always) {
  Status written;
  for (int attempt = 0; attempt < kRootAttempts; ++attempt) {
    StatusOr<Entry> entry = co_await GetRoot(engine);
    VLOG_CO_RETURN_IF_ERROR(entry);
    StatusOr<Root> root = CheckRoot(*entry, id);
    VLOG_CO_RETURN_IF_ERROR(root);
    Root next = *root;
    Status changed = change(next);
    if (!changed.ok() || (next == *root && !always)) co_return changed;
    written = co_await engine->Commit(RootWrite(next));
    if (!absl::IsAborted(written) && !absl::IsUnknown(written)) co_return written;
  }
  co_return absl::UnknownError(Message(written));
}

Status WentBack(const std::string& key) {
  return absl::DataLossError(
      "the engine has lost writes of '" + key +
      "', as after a restore from its snapshot; see docs/operate/engines.md");
}

}  // namespace vlog::engine
