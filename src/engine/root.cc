#include "engine/root.h"

#include "base/coding.h"

namespace vlog::engine {
namespace {

constexpr std::string_view kRootMagic = "VirtualLog";
constexpr uint32_t kRootFormat = 1;

StatusOr<EngineId> DecodeRoot(const Entry& root) {
  if (root.version == 0) {
    return absl::NotFoundError(
        "the engine has no logs under this prefix; check it, or initialize it");
  }
  Decoder in(root.value);
  bool ours = in.Raw(kRootMagic.size()) == kRootMagic;
  if (ours && in.Fixed<uint32_t>() > kRootFormat) {
    return absl::InvalidArgumentError("a newer version wrote this prefix; upgrade this program");
  }
  EngineId id(in.Fixed<uint64_t>());
  if (ours && in.done()) return id;
  return absl::InvalidArgumentError("another program uses this prefix; choose another one");
}

}  // namespace

Task<StatusOr<EngineId>> Initialize(Engine* engine, env::Env* env) {
  EngineId id(env->RandomId());
  std::string value(kRootMagic);
  PutFixed(&value, kRootFormat);
  PutFixed(&value, id.value());
  Transaction create;
  create.puts.push_back({kRootKey, 0, std::move(value)});
  Status created = co_await engine->Commit(std::move(create));
  if (created.ok()) co_return id;
  if (!absl::IsAborted(created)) co_return created;
  StatusOr<EngineId> found = co_await ReadRoot(engine);
  VLOG_CO_RETURN_IF_ERROR(found);
  co_return absl::AlreadyExistsError("this prefix is initialized already");
}

Task<StatusOr<EngineId>> ReadRoot(Engine* engine) {
  std::vector<std::string> keys(1, kRootKey);
  StatusOr<std::vector<Entry>> read = co_await engine->Get(std::move(keys));
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return DecodeRoot(read->front());
}

Status CheckRoot(const Entry& root, EngineId id) {
  StatusOr<EngineId> found = DecodeRoot(root);
  if (found.ok() && *found == id) return absl::OkStatus();
  return absl::DataLossError(
      "the engine's prefix was deleted or initialized again; restore a backup under a new prefix");
}

Status WentBack(const std::string& key) {
  return absl::DataLossError("the engine has lost writes of '" + key +
                             "', as after a restore from its snapshot; restore a backup of the "
                             "logs under a new prefix");
}

}  // namespace vlog::engine
