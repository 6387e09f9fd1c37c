#include "metastore/paxos/acceptor_server.h"

#include <algorithm>

#include "base/crc32c.h"
#include "env/inspector.h"
#include "metastore/paxos/register_wire.h"
#include "metastore/paxos/value_delta.h"

namespace vlog::metastore {
namespace {

constexpr uint16_t kChangesEntry = 1;

// The acceptor's stream: no positions, each entry is a list of changes.
class AcceptorStream final : public storage::StreamState {
 public:
  void Apply(const storage::Entry& entry) override {
    StatusOr<std::vector<AcceptorChange>> changes = DecodeChanges(entry.payload.view());
    VLOG_CHECK(changes.ok(), "an acceptor writes only what it knows");
    for (const AcceptorChange& change : *changes) core_.Apply(change);
  }
  void Damaged(uint64_t) override { core_.LoseMemory(); }
  void SkipTo(uint64_t) override {}
  uint64_t trim() const override { return 0; }
  uint64_t end() const override { return 0; }
  std::string Encode() const override { return core_.Encode(); }
  Status Decode(std::string_view data) override { return core_.Decode(data); }

  const AcceptorCore& core() const { return core_; }

 private:
  AcceptorCore core_;
};

env::Promiser VoterFor(const AcceptorCore& core, const std::string& log) {
  return {core.record().self, "the ballot for the register '" + log + "'"};
}

env::Promise PromiseAt(Version slot, const consensus::Ballot& ballot) {
  return {{slot.value(), ballot.round, ballot.node.value(), ballot.incarnation.value()}};
}

env::Promise PromiseOf(const AcceptorCore::Mark& mark) {
  return PromiseAt(Version(mark.version.value() + 1), mark.promised);
}

}  // namespace

std::unique_ptr<storage::StreamState> NewAcceptorStreamState(const std::string& kind) {
  if (kind != kAcceptorStreamKind) return nullptr;
  return std::make_unique<AcceptorStream>();
}

const AcceptorCore* FindAcceptor(const storage::StreamTable& streams) {
  const storage::Stream* stream = streams.Find(std::string(kAcceptorStreamKind));
  return stream == nullptr ? nullptr : &static_cast<const AcceptorStream&>(*stream->state).core();
}

storage::Entry AcceptorEntry(const std::vector<AcceptorChange>& changes) {
  storage::Entry entry;
  entry.type = kChangesEntry;
  entry.payload = EncodeChanges(changes);
  entry.payload_crc = Crc32c(entry.payload.view());
  return entry;
}

AcceptorServer::AcceptorServer(env::Env& env, storage::Journal& journal,
                               rpc::Dispatcher& dispatcher, AcceptorServerOptions options)
    : env_(env),
      journal_(journal),
      dispatcher_(dispatcher),
      options_(std::move(options)),
      stopped_(env.scheduler()) {
  storage::Stream* stream = journal.streams().Find(std::string(kAcceptorStreamKind));
  if (stream != nullptr) stream_ = stream->id;
  if (stream != nullptr && env.inspector() != nullptr) {
    for (const auto& [log, mark] : core().marks())
      env.inspector()->OnRecovered(VoterFor(core(), log), PromiseOf(mark));
  }
  constexpr rpc::Access kNode = rpc::Access::kNode;
  dispatcher.RegisterTask(kVoteMethod, kNode,
                          [this](rpc::Request r) { return Vote(std::move(r)); });
  dispatcher.RegisterTask(kWatchMethod, kNode,
                          [this](rpc::Request r) { return Watch(std::move(r)); });
  dispatcher.RegisterTask(kInfoMethod, kNode,
                          [this](rpc::Request r) { return Info(std::move(r)); });
}

AcceptorServer::~AcceptorServer() {
  for (rpc::Method method : {kVoteMethod, kWatchMethod, kInfoMethod}) {
    if (!closing_) dispatcher_.Unregister(method);
  }
}

Task<void> AcceptorServer::Close() {
  closing_ = true;
  for (rpc::Method method : {kVoteMethod, kWatchMethod, kInfoMethod}) {
    dispatcher_.Unregister(method);
  }
  for (auto& [log, news] : news_) news->NotifyAll();
  while (running_ > 0) {
    Status waited = co_await stopped_.Wait();
    if (!waited.ok()) co_return;
  }
}

const AcceptorCore& AcceptorServer::core() const {
  static const auto& kNotFormatted = *new AcceptorCore();
  const AcceptorCore* found = FindAcceptor(journal_.streams());
  return found == nullptr ? kNotFormatted : *found;
}

Task<Status> AcceptorServer::Format(ClusterRecord record) {
  Status fine = NormalizeAcceptors(&record.acceptors);
  VLOG_CO_RETURN_IF_ERROR(fine);
  if (record.cluster == ClusterId() || record.self.disk == DiskId()) {
    co_return absl::InvalidArgumentError(
        "cannot initialize a metastore voter without a cluster ID and a disk ID");
  }
  if (core().formatted()) {
    if (core().record() == record) co_return absl::OkStatus();
    co_return absl::AlreadyExistsError(
        absl::StrCat("this disk belongs to node ", core().record().self.node.value(),
                     " of cluster ", core().record().cluster.value()));
  }
  if (stream_ != storage::StreamId(0) || journal_.streams().lost_bound()) {
    co_return absl::DataLossError(
        "cannot initialize a metastore voter: this disk's journal lost entries, which may include "
        "votes");
  }
  stream_ = journal_.CreateStream(kAcceptorStreamKind, kAcceptorStreamKind, [](const Status&) {});
  AcceptorChange change;
  change.record = std::move(record);
  std::vector<AcceptorChange> changes;
  changes.push_back(std::move(change));
  Status written = co_await Persist(std::move(changes), storage::EntryClass::kControl);
  if (!written.ok()) stream_ = storage::StreamId(0);
  co_return written;
}

Task<Status> AcceptorServer::Persist(std::vector<AcceptorChange> changes,
                                     storage::EntryClass entry_class) {
  storage::Entry entry = AcceptorEntry(changes);
  entry.stream = stream_;
  co_return co_await journal_.AppendControl(std::move(entry), entry_class);
}

Status AcceptorServer::CheckCluster(ClusterId cluster) const {
  if (!core().formatted()) return absl::UnavailableError("this node belongs to no cluster yet");
  if (cluster == record().cluster) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "this node belongs to cluster ", record().cluster.value(), ", not ", cluster.value()));
}

Task<StatusOr<rpc::Message>> AcceptorServer::Vote(rpc::Request request) {
  StatusOr<VoteCall> call = DecodeVoteCall(request.header, request.payload);
  VLOG_CO_RETURN_IF_ERROR(call);
  Status fine = CheckCluster(call->cluster);
  VLOG_CO_RETURN_IF_ERROR(fine);
  if (call->delta) {
    // Without the value before it, the answer asks for that one, and for the whole new value.
    std::optional<Bytes> value = core().Expand(call->request);
    RegisterReply behind;
    behind.outcome = RegisterReply::Outcome::kBehind;
    behind.slot = call->request.slot;
    if (!value) co_return EncodeVoteReply(behind);
    call->request.paxos.value = *std::move(value);
    fine = Validate(call->request);
    VLOG_CO_RETURN_IF_ERROR(fine);
  }
  fine = core().CheckReach(call->request);
  if (!fine.ok() && options_.report) options_.report(call->request.log, fine);
  VLOG_CO_RETURN_IF_ERROR(fine);
  // On a full disk a client has room that nodes have not: a trim may need a new chain.
  bool client = call->for_client || (request.peer != nullptr && request.peer->node == NodeId());
  auto entry_class = client ? storage::EntryClass::kRelief : storage::EntryClass::kControl;
  const std::string log = call->request.log;
  ++running_;
  StatusOr<RegisterReply> reply = co_await Decide(std::move(call->request), entry_class);
  --running_;
  if (closing_) stopped_.NotifyAll();
  VLOG_CO_RETURN_IF_ERROR(reply);
  if (env_.inspector() != nullptr && reply->outcome == RegisterReply::Outcome::kAnswered &&
      reply->paxos.granted && !reply->paxos.ballot.none()) {
    env_.inspector()->OnPromised(VoterFor(core(), log), PromiseAt(reply->slot, reply->paxos.ballot),
                                 PromiseOf(core().mark(log)));
  }
  co_return EncodeVoteReply(*reply);
}

Task<StatusOr<RegisterReply>> AcceptorServer::Decide(RegisterRequest request,
                                                     storage::EntryClass entry_class) {
  for (;;) {
    AcceptorCore::Output output = core().Step(request);
    // An answer that changes nothing tells of what is durable, whatever is being written now.
    // But what is being written may be the very value that it is behind of.
    bool wait = output.send.outcome == RegisterReply::Outcome::kBehind &&
                busy_.contains(request.log) && !closing_;
    if (output.persist.empty() && !wait) co_return std::move(output.send);
    if (closing_) co_return absl::UnavailableError("the process is stopping");
    if (busy_.insert(request.log).second) {
      // It is decided whatever becomes of this disk, so watchers need not wait for it.
      if (request.announce && !output.persist.front().ballot.none()) {
        decided_[request.log] = {output.send.version, core().open_slot(request.log).value};
        Tell(request.log);
      }
      Status written = co_await Persist(std::move(output.persist), entry_class);
      decided_.erase(request.log);
      busy_.erase(request.log);
      Tell(request.log);
      VLOG_CO_RETURN_IF_ERROR(written);
      if (env::Inspector* inspector = env_.inspector()) ShowTo(*inspector, request.log);
      co_return std::move(output.send);
    }
    // Its state is being written: decide again on what comes of that.
    Status waited = co_await AwaitNews(request.log, Instant::Max());
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
}

// A ballot has one value, and so has a decided version.
void AcceptorServer::ShowTo(env::Inspector& inspector, const std::string& log) const {
  constexpr size_t kRegisterBytes = 64;
  const AcceptorCore& state = core();
  inspector.Check(state, kRegisterBytes * state.register_count());
  const uint64_t version = state.version(log).value();
  const auto name = [](const Bytes& value) {
    return absl::StrCat("proposal ", ProposalOf(value.view()).value());
  };
  if (version > 0)
    inspector.Agree(absl::StrCat("version ", version, " of the register '", log, "'"),
                    name(state.chosen(log)), env::Inspector::RegisterVersion{log, version});
  if (const AcceptorState& open = state.open_slot(log); !open.accepted.none()) {
    inspector.Agree(absl::StrCat("the value of ballot ", ToString(open.accepted), " for version ",
                                 version + 1, " of the register '", log, "'"),
                    name(open.value), env::Inspector::RegisterVersion{log, version + 1});
  }
}

AcceptorServer::Decided AcceptorServer::Newest(const std::string& log) const {
  auto early = decided_.find(log);
  return early != decided_.end() ? early->second : Decided{core().version(log), core().chosen(log)};
}

void AcceptorServer::Tell(const std::string& log) {
  auto news = news_.find(log);
  if (news != news_.end()) news->second->NotifyAll();
}

// Until Tell(log). One event for all logs would wake as many as there are logs.
Task<Status> AcceptorServer::AwaitNews(std::string log, Instant deadline) {
  std::shared_ptr<async::Event>& entry = news_[log];
  if (entry == nullptr) entry = std::make_shared<async::Event>(env_.scheduler());
  std::shared_ptr<async::Event> news = entry;
  Status waited = co_await news->Wait(deadline);
  if (absl::IsCancelled(waited)) co_return waited;  // the node stops
  if (news.use_count() == 2) news_.erase(log);
  co_return waited;
}

Task<Status> AcceptorServer::ForgetUncreated(ListLogs list) {
  std::map<std::string, AcceptorCore::Mark> before = core().marks();
  before.erase(kDirectoryLog);
  std::erase_if(before, [this](const auto& entry) { return created_.contains(entry.first); });
  if (before.empty()) co_return absl::OkStatus();
  StatusOr<std::vector<std::string>> logs = co_await list();
  VLOG_CO_RETURN_IF_ERROR(logs);
  created_.insert(logs->begin(), logs->end());
  for (const auto& [log, mark] : before) {
    bool same = core().mark(log) == mark && !busy_.contains(log);
    if (created_.contains(log) || !same || closing_) continue;
    Status forgotten = co_await Forget(log);
    VLOG_CO_RETURN_IF_ERROR(forgotten);
  }
  co_return absl::OkStatus();
}

// REQUIRES: not busy. Whoever votes meanwhile waits, and votes on an empty register.
Task<Status> AcceptorServer::Forget(std::string log) {
  // Its promises bind it no longer.
  if (env_.inspector() != nullptr) env_.inspector()->OnPromised(VoterFor(core(), log), {}, {});
  AcceptorChange change;
  change.kind = AcceptorChange::Kind::kForget;
  change.log = log;
  std::vector<AcceptorChange> changes;
  changes.push_back(std::move(change));
  busy_.insert(log);
  ++running_;
  Status written = co_await Persist(std::move(changes), storage::EntryClass::kRelief);
  --running_;
  if (closing_) stopped_.NotifyAll();
  busy_.erase(log);
  Tell(log);
  co_return written;
}

Task<StatusOr<rpc::Message>> AcceptorServer::Watch(rpc::Request request) {
  StatusOr<WatchCall> call = DecodeWatchCall(request.header);
  VLOG_CO_RETURN_IF_ERROR(call);
  Status fine = CheckCluster(call->cluster);
  VLOG_CO_RETURN_IF_ERROR(fine);
  ++running_;
  Instant now = env_.scheduler().Now();
  Instant deadline = now + call->wait;
  Instant accepted_since = now;
  auto accepted = [&] { return !core().open_slot(call->log).accepted.none(); };
  while (!closing_ && Newest(call->log).version <= call->known && now < deadline) {
    const bool was_accepted = accepted();
    Instant stalled_at = accepted_since + options_.round_trip().Nested(options_.stalled_after);
    if (accepted() && now >= stalled_at) break;
    Instant until = accepted() ? std::min(deadline, stalled_at) : deadline;
    Status waited = co_await AwaitNews(call->log, until);
    if (!waited.ok() && !absl::IsDeadlineExceeded(waited)) break;
    now = env_.scheduler().Now();
    if (!was_accepted) accepted_since = now;
  }
  --running_;
  if (closing_) stopped_.NotifyAll();
  WatchResult result;
  result.version = Newest(call->log).version;
  result.stalled =
      accepted() && now >= accepted_since + options_.round_trip().Nested(options_.stalled_after);
  if (result.version <= call->known) co_return EncodeWatchResult(result);
  Bytes newest = Newest(call->log).value;
  if (call->takes_deltas && newest.size() >= kLongValue) {
    result.deltas =
        core().Deltas(call->log, call->known, result.version > core().version(call->log));
  }
  if (result.deltas.empty()) result.chosen = std::move(newest);
  co_return EncodeWatchResult(result);
}

Task<StatusOr<rpc::Message>> AcceptorServer::Info(rpc::Request request) {
  constexpr size_t kSmallDirectory = 16 << 10;  // costs less than another round trip
  if (!core().formatted()) co_return absl::UnavailableError("this node belongs to no cluster yet");
  NodeInfo info;
  info.record = record();
  info.directory_version = core().version(kDirectoryLog);
  info.directory = core().chosen(kDirectoryLog);
  if (info.directory.size() > kSmallDirectory && IsBriefInfoCall(request.header))
    info.directory = Bytes();
  info.lost_votes = !core().votes();
  if (options_.protocols) info.protocols = options_.protocols();
  co_return EncodeNodeInfo(info);
}

}  // namespace vlog::metastore
