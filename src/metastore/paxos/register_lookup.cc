// How a client finds a log's register.
#include <algorithm>

#include "consensus/quorum.h"
#include "consensus/reachable.h"
#include "env/retry.h"
#include "metastore/paxos/paxos_metastore.h"

namespace vlog::metastore {

// Learns the cluster's id, the directory's first acceptors, and the newest directory that the nodes
// which answer know. Any of them will do: a stale one costs a jump.
Task<Status> PaxosMetastore::Join(Instant deadline) {
  std::vector<Replica> seeds;
  for (NodeId node : options_.seeds.empty() ? context_->peers.Nodes() : options_.seeds)
    seeds.push_back({node, DiskId()});
  // A node on a fresh disk knows only who voted first, and perhaps none of those disks is left: so
  // the newest word of several counts. Whoever is here again could not use what he was told: ask
  // all.
  size_t enough = first_acceptors_.empty() ? consensus::Majority(seeds.size()) : seeds.size();
  for (env::Retry retry(env_);;) {
    Duration wait = std::min(context_->timing().call_timeout, deadline - env_.scheduler().Now());
    std::vector<NodeInfo> infos = co_await AskNodes(context_, seeds, enough, wait);
    Status refused;
    std::erase_if(infos, [&](const NodeInfo& info) {
      const Status taken = TakeInfo(info);
      if (!taken.ok()) refused = taken;
      return !taken.ok() || !info.lacks_directory();
    });
    // A large directory is fetched from one node, the first that has the newest.
    std::ranges::stable_sort(infos, std::greater(), &NodeInfo::directory_version);
    for (const NodeInfo& info : infos) {
      const auto known = known_.find(kDirectoryLog);
      if (known != known_.end() && known->second.version >= info.directory_version) break;
      const std::vector<Replica> one(1, info.record.self);
      wait = std::min(wait, deadline - env_.scheduler().Now());
      const std::vector<NodeInfo> whole = co_await AskNodes(context_, one, 1, wait, false);
      if (!whole.empty()) refused.Update(TakeInfo(whole.front()));
    }
    if (context_->closed) co_return absl::CancelledError("the metastore is closed");
    if (!first_acceptors_.empty() && known_.contains(kDirectoryLog)) co_return absl::OkStatus();
    VLOG_CO_RETURN_IF_ERROR(refused);
    Status slept = co_await retry.Pause(deadline);
    VLOG_CO_RETURN_IF_ERROR(slept);
    if (env_.scheduler().Now() >= deadline) {
      co_return absl::UnavailableError("no node of the cluster answers");
    }
  }
}

Status PaxosMetastore::TakeInfo(const NodeInfo& info) {
  if (context_->cluster == ClusterId()) context_->cluster = info.record.cluster;
  if (context_->cluster != info.record.cluster) {
    return absl::InvalidArgumentError(
        absl::StrCat("node ", info.record.self.node.value(), " belongs to cluster ",
                     info.record.cluster.value(), ", not ", context_->cluster.value()));
  }
  // Everything that this object has cached belongs to the cluster with these founders.
  if (!first_acceptors_.empty() && first_acceptors_ != info.record.acceptors) {
    return absl::DataLossError(absl::StrCat("node ", info.record.self.node.value(),
                                            " belongs to a cluster that was created again with "
                                            "the same ID; restart this client"));
  }
  auto known = known_.find(kDirectoryLog);
  uint64_t from = known == known_.end() ? 0 : known->second.version.value();
  if (!consensus::IsReachable(info.directory_version.value(), from)) {
    return absl::DataLossError(absl::StrCat("node ", info.record.self.node.value(),
                                            " reports version ", info.directory_version.value(),
                                            " of the log catalog, which is implausibly high"));
  }
  first_acceptors_ = info.record.acceptors;
  if (info.lacks_directory()) return absl::OkStatus();
  Chosen directory = Bootstrap(first_acceptors_);
  if (info.directory_version != Version()) {
    StatusOr<RegisterValue> value = DecodeRegisterValue(info.directory.view());
    VLOG_RETURN_IF_ERROR(value);
    directory.version = info.directory_version;
    directory.value = *std::move(value);
  }
  Learn(kDirectoryLog, directory);
  return absl::OkStatus();
}

StatusOr<std::shared_ptr<const Directory>> PaxosMetastore::Decode(const Chosen& chosen) {
  if (decoded_ != nullptr && decoded_version_ == chosen.version) return decoded_;
  StatusOr<Directory> directory = DecodeDirectory(chosen.value.user, first_acceptors_);
  VLOG_RETURN_IF_ERROR(directory);
  for (const auto& [node, text] : directory->addresses) {
    if (context_->peers.AddressOf(node)) continue;  // the operator's word on the spot counts more
    StatusOr<env::Address> address = env::Address::Parse(text);
    if (address.ok()) context_->peers.LearnAddress(node, *address);
  }
  decoded_ = std::make_shared<const Directory>(*std::move(directory));
  decoded_version_ = chosen.version;
  return decoded_;
}

Status PaxosMetastore::OnEngine() {
  return Elsewhere(
      "this cluster's chains are stored in an engine, but this node has no engine.url");
}

// A decided version of the log from which its newest can be found; kNotFound: no such log.
Task<StatusOr<Chosen>> PaxosMetastore::Locate(std::string log, Instant deadline) {
  // A former acceptor tells where the register has moved, unless all were removed from the cluster.
  auto has_member = [&peers = context_->peers](const std::vector<Replica>& acceptors) {
    return std::any_of(acceptors.begin(), acceptors.end(), [&peers](const Replica& each) {
      return each.node == peers.identity().node || peers.AddressOf(each.node).has_value();
    });
  };
  auto known = known_.find(log);
  const bool purged = known != known_.end() && known->second.value.user == kPurgedValue;
  if (known != known_.end() && !purged) {
    if (has_member(known->second.value.acceptors)) co_return known->second;
    Forget(log);
  }
  if (!known_.contains(kDirectoryLog) && (log == kDirectoryLog || decoded_ == nullptr)) {
    Status joined = co_await Join(deadline);
    VLOG_CO_RETURN_IF_ERROR(joined);
  }
  known = known_.find(kDirectoryLog);
  if (log == kDirectoryLog && known != known_.end()) co_return known->second;
  SharedDirectory directory = decoded_;
  if (known != known_.end()) directory = Decode(known->second);
  VLOG_CO_RETURN_IF_ERROR(directory);
  if (*directory == nullptr || log == kDirectoryLog)
    co_return absl::UnavailableError("no node of the cluster answers");
  auto cached = (*directory)->logs.find(log);
  const bool usable =
      cached != (*directory)->logs.end() && !purged && has_member(cached->second.acceptors);
  if (!usable || std::exchange(doubts_directory_, false)) {
    // What is cached may be old; only the register itself says that there is no such log.
    const Instant now = env_.scheduler().Now();
    const Instant until = usable ? now + (deadline - now) / 2 : deadline;
    SharedDirectory read = co_await ReadDirectoryBy(until);
    if (read.ok() || !usable) directory = std::move(read);
    VLOG_CO_RETURN_IF_ERROR(directory);
  }
  std::shared_ptr<const Directory> newest = *directory;
  auto anchor = newest->logs.find(log);
  if (anchor == newest->logs.end() || IsPurgedAt(log, anchor->second)) {
    if (newest->engine != EngineId()) co_return OnEngine();
    Status none = absl::NotFoundError("there is no log '" + log + "'");
    co_return newest->floor == Version() ? none : PurgedBelow(none, newest->floor);
  }
  co_return co_await LocateByAnchor(log, anchor->second, deadline);
}

bool PaxosMetastore::IsPurgedAt(const std::string& log, const Anchor& anchor) const {
  auto known = known_.find(log);
  return known != known_.end() && known->second.value.user == kPurgedValue &&
         anchor.version <= known->second.version;
}

Task<StatusOr<Chosen>> PaxosMetastore::LocateByAnchor(std::string log, Anchor anchor,
                                                      Instant deadline) {
  Chosen start = StartOf(anchor);
  if (anchor.version == start.version) {
    Learn(log, start);
    co_return start;
  }
  // A majority of these knows the anchor's version, so whoever asks them about slot 1 is told it or
  // a newer one; it never looks empty.
  OperationCore core = OperationCore::Read(log, std::move(start), &context_->ballots);
  auto operation = std::make_shared<RunningOperation>(context_, std::move(core));
  co_await RunningOperation::Drive(operation, deadline);
  Chosen found = operation->core().known();
  if (found.version < anchor.version) {
    co_return absl::UnavailableError("the metastore voters of log '" + log + "' do not answer");
  }
  Learn(log, found);
  co_return found;
}

Task<StatusOr<Chosen>> PaxosMetastore::ReadDirectoryRegister(Instant deadline) {
  // First where it was seen last, for half of the time; then where any node says it is.
  Instant now = env_.scheduler().Now();
  Instant until = now + (deadline - now) / 2;
  for (;;) {
    StatusOr<Chosen> known = co_await Locate(kDirectoryLog, deadline);
    VLOG_CO_RETURN_IF_ERROR(known);
    StatusOr<Chosen> read = co_await ReadRegister(kDirectoryLog, *std::move(known), until);
    if (!absl::IsUnavailable(read.status())) co_return read;
    known_.erase(kDirectoryLog);
    if (until == deadline || context_->closed) co_return read;
    until = deadline;
  }
}

Task<PaxosMetastore::SharedDirectory> PaxosMetastore::ReadDirectoryBy(Instant deadline) {
  const uint64_t begun = directory_reads_;
  while (reads_directory_ && directory_read_ <= begun) {
    Status waited = co_await directory_ended_.Wait(context_->Extended(deadline));
    if (absl::IsCancelled(waited) || context_->closed)
      co_return absl::CancelledError("the metastore is closed");
    if (env_.scheduler().Now() >= context_->Extended(deadline))
      co_return absl::UnavailableError("no majority of the metastore voters answered in time");
  }
  if (directory_read_ > begun && directory_ != nullptr) co_return directory_;
  reads_directory_ = true;
  const uint64_t number = ++directory_reads_;
  StatusOr<Chosen> read = co_await ReadDirectoryRegister(deadline);
  reads_directory_ = false;
  directory_ended_.NotifyAll();
  VLOG_CO_RETURN_IF_ERROR(read);
  SharedDirectory directory = Decode(*read);
  VLOG_CO_RETURN_IF_ERROR(directory);
  directory_read_ = number;
  directory_ = *directory;
  co_return directory;
}

Task<StatusOr<std::shared_ptr<const Directory>>> PaxosMetastore::ReadSharedDirectory() {
  return ReadDirectoryBy(Patience());
}

Task<StatusOr<Directory>> PaxosMetastore::ReadDirectory() {
  StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return **directory;
}

Task<StatusOr<std::vector<NodeId>>> PaxosMetastore::NodesInService() {
  StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  std::vector<NodeId> nodes;
  for (const Replica& each : (*directory)->default_acceptors) {
    nodes.push_back(each.node);
    context_->peers.SetDisk(each.node, each.disk);
  }
  co_return nodes;
}

Task<Status> PaxosMetastore::CheckProtocol(Protocol protocol) {
  StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  std::vector<Replica> members = (*directory)->default_acceptors;
  const rpc::PeerDisks& disks = context_->peers.health().disks();
  const rpc::Identity& self = context_->peers.identity();
  std::map<Replica, Protocol> spoken;
  spoken[{self.node, self.disk}] = self.protocols.newest;
  auto is_older = [&](const Replica& member) {
    spoken[member] = std::max(spoken[member], disks.ProtocolOf(member));
    return spoken[member] < protocol;
  };
  // It may have another version by now, and whoever answers remembers those that do not.
  for (const size_t enough : {consensus::Majority(members.size()), members.size()}) {
    if (std::ranges::none_of(members, is_older)) break;
    const std::vector<NodeInfo> infos =
        co_await AskNodes(context_, members, enough, context_->timing().call_timeout);
    for (const NodeInfo& info : infos) {
      for (const auto& [member, heard] : info.protocols)
        spoken[member] = std::max(spoken[member], heard);
    }
  }
  auto older = std::find_if(members.begin(), members.end(), is_older);
  if (older == members.end()) co_return absl::OkStatus();
  std::string node = absl::StrCat("node ", older->node.value());
  if (spoken[*older] == Protocol()) {
    co_return absl::UnavailableError(node + " does not answer, and its version is unknown: " +
                                     "start it, or take it out of service ('vlog drain')");
  }
  co_return absl::UnavailableError(
      node + " runs an older version, which does not support this operation: upgrade it first");
}

Task<StatusOr<std::vector<std::string>>> PaxosMetastore::List() {
  StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  if ((*directory)->engine != EngineId()) co_return OnEngine();
  std::vector<std::string> names;
  for (const auto& [log, anchor] : (*directory)->logs) names.push_back(log);
  co_return names;
}

Task<StatusOr<Anchor>> PaxosMetastore::ReadAcceptors(std::string log) {
  Instant deadline = Patience();
  StatusOr<Chosen> known = co_await Locate(log, deadline);
  VLOG_CO_RETURN_IF_ERROR(known);
  StatusOr<Chosen> read = co_await ReadRegister(log, *std::move(known), deadline);
  if (absl::IsUnavailable(read.status())) Forget(log);
  VLOG_CO_RETURN_IF_ERROR(read);
  if (read->value.user == kPurgedValue) co_return co_await ReadAcceptors(std::move(log));
  Anchor anchor;
  anchor.version = read->version;
  anchor.acceptors = read->value.acceptors;
  co_return anchor;
}

void PaxosMetastore::DropCacheOf(const std::string& log) {
  known_.erase(log);
  reserved_.erase(log);
  ends_.erase(log);
}

}  // namespace vlog::metastore
