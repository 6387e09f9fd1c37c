#include "server/engine_link.h"

#include <algorithm>

#include "base/coding.h"
#include "loglets/engine/engine_kind.h"
#include "virtuallog/chain.h"

namespace vlog::server {
namespace {

constexpr char kVersionsFile[] = "engine";
constexpr uint8_t kVersionsFormat = 1;
constexpr Duration kLinkLook = std::chrono::seconds(1);

// A chain that cannot be read counts, because it might.
bool UsesEngine(const std::string& encoded) {
  StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(encoded);
  if (!chain.ok()) return true;
  auto is_there = [](const virtuallog::Segment& each) {
    return engine::IsEngineKind(each.made.kind);
  };
  return std::ranges::any_of(chain->segments(), is_there) ||
         (chain->intent() && engine::IsEngineKind(chain->intent()->successor.kind));
}

}  // namespace

EngineLink::EngineLink(env::Env& env, std::shared_ptr<engine::Engine> engine, NodeId self,
                       ClusterId cluster, std::function<Members()> members, Logger log)
    : env_(env),
      engine_(std::move(engine)),
      self_(self),
      cluster_(cluster),
      members_(std::move(members)),
      log_(std::move(log)),
      chains_(env.scheduler(), *engine_, EngineId(), cluster),
      stop_(env.scheduler()),
      tasks_(env.scheduler()) {
  for_metastore_.chains = &chains_;
  for_metastore_.uses_engine = UsesEngine;
  for_metastore_.addresses = [this] {
    std::map<NodeId, std::string> addresses;
    for (const auto& [node, member] : members_().nodes) addresses[node] = member.address;
    return addresses;
  };
}

void EngineLink::AddTo(loglets::LogletFactory* factory, WatchOptions* watch) {
  auto has_chain = [this](const std::string& log) { return chains_.held().contains(log); };
  factory->Register(loglets::NewEngineKind(env_, *engine_, has_chain));
  watch->engine = &for_metastore_;
  watch->consumers = [this, on_nodes = std::move(watch->consumers)] {
    std::vector<virtuallog::ConsumerName> names = on_nodes();
    for (const std::string& log : chains_.held()) {
      if (auto name = virtuallog::ParseConsumerLog(log)) names.push_back(*std::move(name));
    }
    return names;
  };
}

Task<Status> EngineLink::Start() {
  StatusOr<std::unique_ptr<storage::StateFile>> file =
      co_await storage::StateFile::Open(env_, kVersionsFile, env::OpenMode::kReadWrite);
  if (file.ok()) {
    file_ = *std::move(file);
    Decoder in(file_->value());
    bool known = in.Fixed<uint8_t>() == kVersionsFormat;
    EngineId id(in.Fixed<uint64_t>());
    metastore::EngineMetastore::Versions seen;
    while (in.ok() && !in.done()) {
      std::string key(in.String());
      seen[key] = in.Fixed<uint64_t>();
    }
    if (known && in.done()) chains_.Expect(id, std::move(seen));
  } else if (absl::IsDataLoss(file.status())) {
    // The other nodes have their own.
    Status removed = co_await env_.disk().Remove(kVersionsFile);
    VLOG_CO_RETURN_IF_ERROR(removed);
  } else if (!absl::IsNotFound(file.status())) {
    co_return file.status();
  }
  tasks_.Spawn(Keep());
  co_return absl::OkStatus();
}

Task<void> EngineLink::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
  engine_->Close();
  chains_.EndAllWaits();
  co_await tasks_.Join();
}

Task<void> EngineLink::Keep() {
  Status told;
  while (!stopping_) {
    Status done = co_await stop_.Wait(env_.scheduler().Now() + kLinkLook);
    if (absl::IsCancelled(done)) co_return;
    done = co_await SaveVersions();
    if (done.ok() && !stopping_) done = co_await Announce();
    if (stopping_ || std::exchange(told, done).code() == done.code()) continue;
    if (done.ok()) {
      log_.Info("the engine (etcd or ZooKeeper) is reachable again");
    } else {
      log_.Error("cannot use the engine (etcd or ZooKeeper)", {{"reason", done}});
    }
  }
}

Task<Status> EngineLink::SaveVersions() {
  if (chains_.seen().empty()) co_return absl::OkStatus();
  std::string value;
  PutFixed(&value, kVersionsFormat);
  PutFixed(&value, chains_.id().value());
  for (const auto& [key, version] : chains_.seen()) {
    PutString(&value, key);
    PutFixed(&value, version);
  }
  if (file_ == nullptr) {
    StatusOr<std::unique_ptr<storage::StateFile>> file =
        co_await storage::StateFile::Open(env_, kVersionsFile, env::OpenMode::kReadWrite);
    if (absl::IsNotFound(file.status())) {
      file = co_await storage::StateFile::Create(env_, kVersionsFile, value);
    }
    VLOG_CO_RETURN_IF_ERROR(file);
    file_ = *std::move(file);
  }
  if (file_->value() == value) co_return absl::OkStatus();
  Status written = co_await file_->Write(std::move(value));
  if (!written.ok()) file_ = nullptr;
  co_return written;
}

// Each node writes only its own address, so that two views of the members do not alternate.
Task<Status> EngineLink::Announce() {
  if (chains_.held().empty() || chains_.root().closed) co_return absl::OkStatus();
  Status read = co_await chains_.RefreshRoot();
  VLOG_CO_RETURN_IF_ERROR(read);
  std::function<Status(engine::Root&)> update = [this, members = members_()](engine::Root& root) {
    if (root.cluster != cluster_) return absl::OkStatus();
    // A node that was removed, and still runs, must not undo what the others write.
    if (std::ranges::count(members.voters, self_) == 0) return absl::OkStatus();
    root.seeds[self_] = members.nodes.at(self_).address;
    for (NodeId node : members.removed) root.seeds.erase(node);
    return absl::OkStatus();
  };
  engine::Root next = chains_.root();
  (void)update(next);
  if (next == chains_.root()) co_return absl::OkStatus();
  co_return co_await engine::ChangeRoot(engine_.get(), chains_.id(), std::move(update));
}

}  // namespace vlog::server
