#include "server/cluster_watch.h"

namespace vlog::server {

namespace {

Task<StatusOr<std::vector<std::string>>> ListUnlessPurged(metastore::ClusterMetastore* store) {
  StatusOr<std::vector<std::string>> names = co_await store->List();
  auto directory = co_await store->ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  if ((*directory)->floor != Version())
    co_return absl::FailedPreconditionError(
        "cannot list every log that has existed: deleted logs were purged from the log catalog");
  co_return names;
}

// After a purge, a register without a name in the catalog may be one that must never be revived.
SegmentSweep::Options KeepingPurged(metastore::ClusterMetastore* store,
                                    SegmentSweep::Options options) {
  if (!options.forget_registers) return options;
  options.forget_registers =
      [store, forget = options.forget_registers](const SegmentSweep::Options::ListLogs&) {
        return forget([store] { return ListUnlessPurged(store); });
      };
  return options;
}

}  // namespace

ClusterWatch::ClusterWatch(env::Env& env, rpc::Peers& peers, loglets::LogletFactory& factory,
                           std::vector<loglets::KindHost*> hosts, WatchOptions options, Logger log)
    : log_(std::move(log)),
      metastore_(
          metastore::NewClusterMetastore(env, peers, MetastoreOptions(peers), options.engine)),
      health_(env, peers, options.bounds),
      monitor_(env, *metastore_, factory, health_, MakeOptions(peers, options)),
      surplus_(
          env, *metastore_, factory,
          {{peers.identity().node, peers.identity().disk}, options.rehome_after, options.moves},
          log_),
      sweep_(env, *metastore_, std::move(hosts), surplus_,
             KeepingPurged(metastore_.get(), std::move(options.sweep)), log_),
      consumers_(env, *metastore_, factory, std::move(options.consumers)),
      stopping_(env.scheduler()) {}

void ClusterWatch::Start() {
  monitor_.Start();
  sweep_.Start();
  consumers_.Start();
}

metastore::ClusterMetastoreOptions ClusterWatch::MetastoreOptions(const rpc::Peers& peers) {
  metastore::ClusterMetastoreOptions options;
  options.cluster = peers.identity().cluster;
  options.node = peers.identity().node;
  return options;
}

virtuallog::MonitorOptions ClusterWatch::MakeOptions(rpc::Peers& peers, const WatchOptions& watch) {
  virtuallog::MonitorOptions options;
  options.self = peers.identity().node;
  options.replace_after = watch.replace_after;
  options.rehome_after = watch.rehome_after;
  options.kept = watch.kept;
  options.leads = watch.leads;
  options.unreached_by = watch.unreached_by;
  options.zones = &peers.health().zones();
  options.spares = [this] { return NodesInService(); };
  options.report = [this](const std::string& log, const std::string& what, const Status& status) {
    if (status.ok()) {
      log_.Info(what, {{"log", log}});
    } else {
      log_.Warning(what, {{"log", log}, {"reason", status}});
    }
  };
  return options;
}

// Monitor and sweep first hear that they stop; then what they ask of the metastore ends, or they
// would wait for as long as a call without a majority may take.
Task<void> ClusterWatch::Stop() {
  stopping_.Spawn(monitor_.Stop());
  stopping_.Spawn(sweep_.Stop());
  stopping_.Spawn(consumers_.Stop());
  co_await metastore_->Close();
  co_await stopping_.Join();
}

}  // namespace vlog::server
