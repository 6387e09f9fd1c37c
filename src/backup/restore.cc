#include "backup/restore.h"

#include <utility>
#include <vector>

#include "backup/copy_each.h"
#include "loglets/sequencer/log_server_state_core.h"
#include "loglets/sequencer/sequencer_kind.h"
#include "metastore/paxos/acceptor_server.h"
#include "registry/registry.h"
#include "server/foreign_streams.h"
#include "server/kinds.h"
#include "server/node.h"
#include "storage/state_file.h"
#include "virtuallog/restore_steps.h"
#include "virtuallog/restored_quorum.h"

namespace vlog::backup {
namespace {

using metastore::AcceptorChange;

// Records go into sequencer segments. The active segment has the log's own type where that exists
// on nodes.
SegmentFormat NodeFormat(Replica self, const std::string& kind) {
  namespace sequencer = loglets::sequencer;
  using sequencer::LogServerState;
  SegmentFormat format;
  format.sealed.kind = loglets::kSequencerKind;
  format.sealed.reason = "restored from a backup";
  format.sealed.params =
      sequencer::EncodeParams({{self}, 1, {self.node, Incarnation(1), self.disk}});
  format.active = format.sealed;
  if (const registry::LogletType* type = registry::Find(kind);
      type != nullptr && type->restored_params) {
    format.active.kind = kind;
    format.active.params = type->restored_params(self);
  }
  format.stream_kind = sequencer::kLogServerStreamKind;
  format.stream_key = sequencer::LogServerStreamKey;
  format.batch_entry = [](const loglets::StoredBatch& stored) {
    return LogServerState::BatchEntry(sequencer::kRepairEntry, stored, stored.first, {});
  };
  format.seal_entries = [](Offset end) {
    return std::vector<storage::Entry>{LogServerState::SkipEntry(end, end),
                                       LogServerState::SealEntry(end, "")};
  };
  return format;
}

bool OfCursor(const SavedLog& log) { return IsCursor(log.name); }

class Restorer {
 public:
  Restorer(env::Env* target, embedded::Directory* backup, Manifest manifest, uint64_t segment_bytes,
           LogProgress tell)
      : target_(target),
        backup_(backup),
        manifest_(std::move(manifest)),
        segment_bytes_(segment_bytes),
        tell_(std::move(tell)) {}

  Task<Status> Fill(server::NodeIdentity identity) {
    self_ = identity.replica();
    storage::JournalOptions options;
    options.segment_bytes = segment_bytes_;
    storage::StateFactory states = NodeStreamStates();
    auto journal =
        co_await storage::Journal::Open(*target_, server::kJournalDirectory, options, states);
    VLOG_CO_RETURN_IF_ERROR(journal);
    journal_ = journal->get();
    Status written = co_await WriteAll(identity.cluster);
    Status closed = co_await journal_->Close();
    written.Update(closed);
    if (written.ok()) co_return written;
    co_return Status(written.code(), Message(written) + "; nothing is restored, so empty " +
                                         target_->disk().RootName() + " before you try again");
  }

  const virtuallog::RestoreSteps& steps() const { return steps_; }

 private:
  Task<Status> WriteAll(ClusterId cluster) {
    acceptor_ = journal_->CreateStream(metastore::kAcceptorStreamKind,
                                       metastore::kAcceptorStreamKind, [](const Status&) {});
    AcceptorChange format;
    format.record = {cluster, self_, {self_}};
    Status written = co_await Persist(std::move(format));
    VLOG_CO_RETURN_IF_ERROR(written);
    metastore::Directory directory;
    directory.default_acceptors = {self_};
    // A backup of a directory had no permissions, whatever list its manifest has.
    if (manifest_.cluster != ClusterId()) directory.access = manifest_.access;
    const std::vector<SavedLog>& logs = manifest_.logs;
    EachCopy copies([&](size_t i) { return WriteLog(logs[i]); }, tell_);
    const auto cursors = static_cast<size_t>(std::ranges::count_if(logs, OfCursor));
    written = co_await copies.RunTo(&target_->scheduler(), cursors);
    if (written.ok()) written = co_await copies.RunTo(&target_->scheduler(), logs.size());
    VLOG_CO_RETURN_IF_ERROR(written);
    for (const SavedLog& saved : logs) directory.logs[saved.name] = {Version(), {self_}};
    for (const auto& grave : births_.Graves(*target_, manifest_.logs)) {
      written = co_await Decide(grave.first, grave.second);
      VLOG_CO_RETURN_IF_ERROR(written);
      directory.logs[grave.first] = {Version(), {self_}};
    }
    co_return co_await Decide(metastore::kDirectoryLog, metastore::EncodeDirectory(directory));
  }

  Task<CopyOutcome> WriteLog(SavedLog saved) {
    // An open log polls its chain.
    const auto log = co_await backup_->OpenOwnedLog(saved.name, /*create=*/false);
    if (!log.ok()) co_return Annotate(log.status(), "log " + saved.name);
    CopyOutcome written = co_await WriteRecordsAndChain(log->get(), saved);
    co_await (*log)->Close();
    if (!written.ok()) co_return Annotate(written.status(), "log " + saved.name);
    co_return written;
  }

  Task<CopyOutcome> WriteRecordsAndChain(virtuallog::SharedLog* log, SavedLog saved) {
    std::unique_ptr<LogSource> source = ReadLiveLog(log, saved.records.end);
    SegmentFormat format = NodeFormat(self_, saved.policy.kind);
    format.stops_cursor = manifest_.cursors_may_lead;
    const loglets::Needs alone{.some_of = {{self_.node, Incarnation(), self_.disk}}, .least = 1};
    virtuallog::AwaitQuorum(virtuallog::QuorumToRestore(saved.write_quorum, saved.policy),
                            saved.policy, alone, &format.active);
    StatusOr<CopiedLog> copied = co_await CopyLog(target_, journal_, std::move(format), saved.name,
                                                  source.get(), saved.policy, &births_);
    VLOG_CO_RETURN_IF_ERROR(copied);
    if (copied->summary.records != saved.records || copied->summary.checksum != saved.checksum) {
      co_return absl::DataLossError(
          "the backup is corrupt or was changed. 'vlog --dir BACKUP backup NEW' saves what can "
          "still "
          "be read");
    }
    virtuallog::Keeping keeping;
    keeping.retention = saved.retention;
    if (keeping.retention.any()) keeping.keeper = self_.node;
    StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(copied->chain);
    if (chain.ok()) chain = chain->WithKeeping(std::move(keeping));
    VLOG_CO_RETURN_IF_ERROR(chain);
    if (virtuallog::AwaitedQuorum(chain->last().made, alone) > 0) steps_.waiting.insert(saved.name);
    if (copied->stopped_cursor) steps_.cursors[saved.name] = *copied->stopped_cursor;
    const Status decided = co_await Decide(saved.name, chain->Encode());
    VLOG_CO_RETURN_IF_ERROR(decided);
    co_return std::move(copied->summary);
  }

  // Makes `value` the first version of a register.
  Task<Status> Decide(std::string log, std::string value) {
    AcceptorChange change;
    change.kind = AcceptorChange::Kind::kAdvance;
    change.log = std::move(log);
    change.slot = Version(1);
    change.value = metastore::EncodeRegisterValue(metastore::NextValue(
        metastore::Bootstrap({self_}), ProposalId(target_->RandomId()), std::move(value)));
    return Persist(std::move(change));
  }

  Task<Status> Persist(AcceptorChange change) {
    return AppendEntries(target_, journal_, acceptor_,
                         {metastore::AcceptorEntry({std::move(change)})});
  }

  env::Env* target_;
  embedded::Directory* backup_;
  const Manifest manifest_;
  const uint64_t segment_bytes_;
  const LogProgress tell_;
  CursorBirths births_;
  virtuallog::RestoreSteps steps_;
  Replica self_;
  storage::Journal* journal_ = nullptr;
  storage::StreamId acceptor_;
};

}  // namespace

storage::StateFactory NodeStreamStates() {
  auto kinds = std::make_shared<decltype(server::HostableKinds())>(server::HostableKinds());
  return [kinds](const std::string& kind) { return server::NewStreamState(*kinds, kind); };
}

Task<StatusOr<server::NodeIdentity>> Restore(env::Env* target, std::shared_ptr<env::Env> backup,
                                             server::FormatRequest request, uint64_t segment_bytes,
                                             LogProgress tell, std::vector<std::string>* steps) {
  StatusOr<Manifest> manifest = co_await ReadManifest(*backup);
  VLOG_CO_RETURN_IF_ERROR(manifest);
  auto lacks = co_await storage::StateFile::Open(*backup, kIncompleteFile, env::OpenMode::kRead);
  if (lacks.ok()) backup->Warn("this backup is INCOMPLETE, because it lacks " + (*lacks)->value());
  manifest->cursors_may_lead = manifest->cursors_may_lead || lacks.ok();
  std::stable_partition(manifest->logs.begin(), manifest->logs.end(), OfCursor);
  embedded::DirectoryOptions options;
  options.access = embedded::DirectoryOptions::Access::kRead;
  auto directory = co_await embedded::Directory::OpenOn(std::move(backup), options);
  VLOG_CO_RETURN_IF_ERROR(directory);
  Restorer restorer(target, directory->get(), *std::move(manifest), segment_bytes, std::move(tell));
  request.fill = [&restorer](server::NodeIdentity identity) {
    return restorer.Fill(std::move(identity));
  };
  StatusOr<server::NodeIdentity> identity =
      co_await server::FormatDataDirectory(*target, std::move(request));
  (void)co_await (*directory)->Close();
  if (steps != nullptr) *steps = restorer.steps().Sentences();
  co_return identity;
}

}  // namespace vlog::backup
