#include "backup/recover.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "backup/joined_log.h"
#include "backup/restore.h"
#include "backup/salvaged_log.h"
#include "backup/stopped_node.h"
#include "client/kinds.h"
#include "metastore/paxos/acceptor_server.h"
#include "server/foreign_streams.h"
#include "server/kinds.h"
#include "server/node.h"
#include "server/origin_core.h"
#include "virtuallog/restored_quorum.h"
#include "virtuallog/swap_guard.h"

namespace vlog::backup {
namespace {

std::string UserValueOf(const Bytes& value) {
  StatusOr<metastore::RegisterValue> decoded = metastore::DecodeRegisterValue(value.view());
  return decoded.ok() ? decoded->user : std::string();
}

// The replicas that know where a segment ends.
struct Witnesses {
  std::vector<Replica> replicas;
  size_t quorum = 1;  // so many of them hold every acknowledged record
};

Witnesses WitnessesOf(const loglets::Needs& needs) {
  const loglets::Needs& first = needs.groups()[0];
  Witnesses witnesses;
  for (const auto* lives : {&first.some_of, &first.beside}) {
    for (const loglets::NodeLife& life : *lives)
      witnesses.replicas.push_back({life.node, life.disk});
  }
  witnesses.quorum +=
      witnesses.replicas.size() - std::min(witnesses.replicas.size(), first.acknowledging());
  return witnesses;
}

class Survivors {
 public:
  Survivors(env::Env& env, std::function<void(const std::string&)> warn, keep::Archiver* archiver)
      : warn_(std::move(warn)),
        archiver_(archiver),
        no_peers_(env, rpc::Identity(), nullptr, rpc::PeersOptions()) {
    client::RegisterKinds(env, no_peers_, {}, nullptr, &types_);
  }

  Task<Status> Add(env::Env* disk) {
    std::string name = disk->disk().RootName();
    StatusOr<StoppedNode> node = co_await ReadStoppedNode(disk);
    if (absl::IsNotFound(node.status())) {
      co_return absl::InvalidArgumentError(
          name + " has no readable identity file; specify only node data directories");
    }
    if (absl::IsDataLoss(node.status())) {
      warn_("disk " + name + " is damaged and was left out: " + Message(node.status()));
      unknown_disk_ = true;
      co_return absl::OkStatus();
    }
    if (!node.ok()) co_return Annotate(node.status(), name);
    std::string damage = node->DescribeDamage();
    if (!damage.empty()) warn_("disk " + name + " is damaged: " + damage);
    if (auto skipped = server::DescribeForeignStreams(node->journal->streams()); !skipped.empty())
      warn_("disk " + name + ": " + skipped + "; that data is skipped, so keep the disk");
    const metastore::AcceptorCore* acceptor = metastore::FindAcceptor(node->journal->streams());
    bool anonymous = node->identity.cluster == ClusterId();
    unknown_disk_ = unknown_disk_ || anonymous;
    if (cluster_ == ClusterId()) cluster_ = node->identity.cluster;
    bool votes = acceptor != nullptr && acceptor->formatted();
    bool other_bootstrap = votes && !acceptors_.empty() &&
                           acceptor->record().acceptors != acceptors_[0]->record().acceptors;
    if ((!anonymous && node->identity.cluster != cluster_) || other_bootstrap) {
      co_return absl::InvalidArgumentError(
          name + " belongs to another cluster than the directories listed before it");
    }
    if (votes) acceptors_.push_back(acceptor);
    for (const auto& [id, corrupt] : node->corrupt_records) {
      newest_held_[id.log] = std::max(newest_held_[id.log], id.segment);
    }
    nodes_.push_back(*std::move(node));
    co_return absl::OkStatus();
  }

  StatusOr<BackupSource> Describe() {
    bool all_damaged = std::ranges::all_of(nodes_, &StoppedNode::lost_entries);
    if (acceptors_.empty() && all_damaged)
      return absl::DataLossError(
          "no disk has a readable list of logs; add another disk, or use a backup");
    if (all_damaged)
      Miss("whole logs may be missing, because every disk has lost entries from its journal");
    if (acceptors_.empty())
      return absl::InvalidArgumentError(
          "none of these disks has an initialized metastore; add the data directory of a voter");
    StatusOr<metastore::Directory> directory = metastore::DecodeDirectory(
        Newest(metastore::kDirectoryLog).decided, acceptors_[0]->record().acceptors);
    VLOG_RETURN_IF_ERROR(directory);
    std::set<std::string> names;
    for (const auto& [name, anchor] : directory->logs) names.insert(name);
    for (const metastore::AcceptorCore* acceptor : acceptors_) {
      for (const auto& [name, mark] : acceptor->marks()) names.insert(name);
    }
    for (const auto& [name, segment] : newest_held_) names.insert(name);
    names.erase(metastore::kDirectoryLog);
    BackupSource source;
    source.cluster = cluster_;
    source.access = directory->access;
    source.cursors_may_lead = true;
    for (const std::string& name : names) {
      if (Newest(name).decided == metastore::kPurgedValue && !newest_held_.contains(name)) continue;
      StatusOr<virtuallog::Chain> chain = ChainOf(name);
      if (chain.ok() && !chain->deleted()) source.logs.push_back(name);
      bool lacks_chain = chain.ok() ? chain->deleted() && HoldsLaterSegment(name, *chain)
                                    : directory->logs.contains(name) || newest_held_.contains(name);
      if (lacks_chain)
        Miss("log " + name + ": missing entirely, because these disks do not have its chain");
    }
    source.open = [this](std::string name) { return Open(std::move(name)); };
    return source;
  }

  // Adds what is known about the end of a log that has been copied.
  SavedLog Judge(SavedLog log) {
    ends_[log.name] = log.records.end;
    log.cut_short = WhyCutShort(log.name, *ChainOf(log.name));
    complete_ = complete_ && log.missing.empty() && log.cut_short.empty();
    return log;
  }

  // After the last log. Stale disks may not know a log, or its latest table.
  Task<void> FindNewerTables(std::string store) {
    const std::string writer =
        absl::StrFormat("%016x", server::ClusterIncarnation(acceptors_[0]->record().acceptors));
    virtuallog::KeepRequest request;
    request.what = virtuallog::KeepRequest::What::kListTables;
    request.archive.store = std::move(store);
    request.force = true;
    StatusOr<virtuallog::KeepReply> tables = co_await archiver_->Serve(nullptr, request);
    if (!tables.ok())
      co_return Miss("newer tables of the archive may be missing: " + Message(tables.status()));
    request.what = virtuallog::KeepRequest::What::kDescribeTable;
    request.force = false;
    for (const virtuallog::ArchivedRange& listed : tables->ranges) {
      const std::string log = virtuallog::LogOfTable(request.table = listed.name);
      StatusOr<virtuallog::Chain> chain = ChainOf(log);
      if (chain.ok() && chain->archive() != nullptr && chain->archive()->table == listed.name)
        continue;
      StatusOr<virtuallog::KeepReply> table = co_await archiver_->Serve(nullptr, request);
      if (!table.ok() || table->origin.writer != writer) continue;
      const virtuallog::ArchivedRange& range = table->ranges.front();
      bool newer = !chain.ok() || range.born > chain->last().index ||
                   (ends_.contains(log) && range.born == chain->born() && range.end > ends_[log]);
      if (newer)
        Miss(absl::StrCat("log ", log, ": the archive table ", range.name,
                          " is newer than these disks, and ends at LSN ", range.end.value()));
    }
  }

  // After the last log. False: something is missing.
  bool Conclude() const {
    if (unproven_ends_ > 0) {
      warn_(absl::StrCat("these disks are too few to prove where ", unproven_ends_,
                         " of the logs ended; other nodes may have acknowledged later records"));
    }
    return complete_;
  }

 private:
  struct Values {
    std::string decided;
    std::string accepted;  // for the version after that; it may have been decided elsewhere
  };

  void Miss(const std::string& what) {
    warn_(what);
    complete_ = false;
  }

  bool HoldsLaterSegment(const std::string& log, const virtuallog::Chain& chain) const {
    auto held = newest_held_.find(log);
    return held != newest_held_.end() && held->second > chain.last().index;
  }

  std::string WhyCutShort(const std::string& log, const virtuallog::Chain& chain) {
    if (HoldsLaterSegment(log, chain)) {
      return absl::StrCat(
          "a disk holds a later segment than the recovered chain lists",
          chain.intent()
              ? "; its records were never acknowledged if the cluster stopped during that swap"
              : "");
    }
    if (chain.ended()) return "";
    Witnesses witnesses = WitnessesOf(NeedsOfProposal(types_, chain.last().made));
    std::set<Replica> intact;
    bool damaged = unknown_disk_;
    for (const StoppedNode& node : nodes_) {
      if (std::ranges::count(witnesses.replicas, node.identity.replica()) == 0) continue;
      if (!node.lost_entries()) intact.insert(node.identity.replica());
      damaged = damaged || node.lost_entries();
    }
    if (damaged && intact.size() < witnesses.quorum)
      return "a damaged disk may have held the end of its open segment";
    if (intact.empty()) return "these disks have no replica of its open segment";
    if (intact.size() < witnesses.quorum) ++unproven_ends_;
    return "";
  }

  Values Newest(const std::string& log) const {
    const metastore::AcceptorCore* newest = acceptors_[0];
    for (const metastore::AcceptorCore* each : acceptors_) {
      if (std::pair(each->version(log), each->open_slot(log).accepted) >
          std::pair(newest->version(log), newest->open_slot(log).accepted)) {
        newest = each;
      }
    }
    return {UserValueOf(newest->chosen(log)), UserValueOf(newest->open_slot(log).value)};
  }

  // A chain that was only accepted counts unless it gives up records.
  StatusOr<virtuallog::Chain> ChainOf(const std::string& log) const {
    Values values = Newest(log);
    StatusOr<virtuallog::Chain> decided = virtuallog::Chain::Decode(values.decided);
    StatusOr<virtuallog::Chain> accepted = virtuallog::Chain::Decode(values.accepted);
    if (!accepted.ok()) return decided;
    if (!decided.ok() || decided->deleted()) return accepted;
    bool keeps = !accepted->deleted() && accepted->first_lsn() == decided->first_lsn();
    return keeps ? accepted : decided;
  }

  Task<StatusOr<std::unique_ptr<LogSource>>> Open(std::string log) {
    StatusOr<virtuallog::Chain> chain = ChainOf(log);
    VLOG_CO_RETURN_IF_ERROR(chain);
    std::vector<std::vector<SalvagedPart>> parts;
    size_t replicas = 0;
    size_t write_quorum = 0;
    for (const virtuallog::Segment& segment : chain->segments()) {
      if (!segment.is_marker()) {
        const loglets::Needs needs = NeedsOfProposal(types_, segment.made);
        replicas = WitnessesOf(needs).replicas.size();
        write_quorum = std::max(virtuallog::AwaitedQuorum(segment.made, needs), needs.promised());
      }
      parts.push_back(PartsOf(log, segment));
    }
    std::unique_ptr<LogSource> disks =
        ReadSalvagedLog(*chain, std::move(parts), replicas, write_quorum);
    if (chain->archive() == nullptr) co_return std::move(disks);
    Status read = co_await OpenTable(*chain);
    if (!read.ok()) {
      warn_("log " + log + ": its archive " + chain->archive()->table +
            " was not read: " + Message(read));
      complete_ = complete_ && archiver_ == nullptr;
      co_return std::move(disks);
    }
    for (const std::string& note : table_->restored().reply.notes)
      Miss(absl::StrCat("log ", log, ": ", note));
    ArchivedPart archive{table_.get(), table_->restored().origin.keeping.floor,
                         chain->archive()->end};
    co_return co_await JoinArchive(std::move(disks), archive);
  }

  Task<Status> OpenTable(virtuallog::Chain chain) {
    if (archiver_ == nullptr)
      co_return absl::InvalidArgumentError(
          "add --config with a file that defines its object store");
    virtuallog::KeepRequest request;
    request.what = virtuallog::KeepRequest::What::kRestoreReadOnly;
    request.force = true;
    auto table = archiver_->NewRestore(std::move(request), &chain);
    VLOG_CO_RETURN_IF_ERROR(table);
    table_ = *std::move(table);
    StatusOr<bool> planned = false;
    while (planned.ok() && !*planned) planned = co_await table_->Plan();
    co_return planned.status();
  }

  std::vector<SalvagedPart> PartsOf(const std::string& log, const virtuallog::Segment& segment) {
    LogletId id{log, segment.index, segment.made.id};
    std::vector<SalvagedPart> parts;
    for (const StoppedNode& node : nodes_) {
      for (SalvagedPart& part :
           Salvage(node.journal.get(), id, NeedsOfProposal(types_, segment.made))) {
        parts.push_back(std::move(part));
      }
    }
    return parts;
  }

  const std::function<void(const std::string&)> warn_;
  keep::Archiver* const archiver_;
  rpc::Peers no_peers_;
  loglets::LogletFactory types_;               // only to read parameters
  std::unique_ptr<keep::TableRestore> table_;  // of the log that is being copied
  ClusterId cluster_;
  std::vector<StoppedNode> nodes_;
  std::map<std::string, SegmentIndex> newest_held_;  // by log: the last segment with records
  bool unknown_disk_ = false;                        // a damaged disk may have been any replica
  bool complete_ = true;
  size_t unproven_ends_ = 0;
  std::map<std::string, Lsn> ends_;  // of the recovered logs
  std::vector<const metastore::AcceptorCore*> acceptors_;
};

}  // namespace

Task<StatusOr<bool>> Recover(env::Env* target, std::vector<env::Env*> disks, LogProgress tell,
                             std::function<void(const std::string&)> warn, Archives archives) {
  Survivors survivors(*target, std::move(warn), archives.archiver);
  for (env::Env* disk : disks) {
    Status added = co_await survivors.Add(disk);
    VLOG_CO_RETURN_IF_ERROR(added);
  }
  StatusOr<BackupSource> source = survivors.Describe();
  VLOG_CO_RETURN_IF_ERROR(source);
  LogProgress judge = [&](const SavedLog& log) { tell(survivors.Judge(log)); };
  Status written = co_await WriteBackup(target, *std::move(source), judge);
  VLOG_CO_RETURN_IF_ERROR(written);
  for (const std::string& store : archives.stores) co_await survivors.FindNewerTables(store);
  co_return survivors.Conclude();
}

}  // namespace vlog::backup
