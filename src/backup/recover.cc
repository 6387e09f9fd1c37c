#include "backup/recover.h"

#include <map>
#include <memory>
#include <set>
#include <utility>

#include "backup/restore.h"
#include "backup/salvaged_log.h"
#include "metastore/paxos/acceptor_server.h"
#include "server/kinds.h"
#include "server/node.h"

namespace vlog::backup {
namespace {

std::string UserValueOf(const Bytes& value) {
  StatusOr<metastore::RegisterValue> decoded = metastore::DecodeRegisterValue(value.view());
  return decoded.ok() ? decoded->user : std::string();
}

class Survivors {
 public:
  Task<Status> Add(env::Env* disk) {
    std::string name = disk->disk().RootName();
    StatusOr<server::NodeIdentity> identity = co_await server::ReadIdentity(*disk);
    if (absl::IsNotFound(identity.status()) || absl::IsDataLoss(identity.status())) {
      co_return absl::InvalidArgumentError(
          name + " has no readable identity; name only the data directories of nodes");
    }
    VLOG_CO_RETURN_IF_ERROR(identity);
    storage::StateFactory states = NodeStreamStates();
    auto journal = co_await storage::JournalView::Open(*disk, server::kJournalDirectory, states);
    if (!journal.ok()) co_return Annotate(journal.status(), name);
    const metastore::AcceptorCore* acceptor = metastore::FindAcceptor((*journal)->streams());
    if (journals_.empty()) cluster_ = identity->cluster;
    bool votes = acceptor != nullptr && acceptor->formatted();
    bool other_bootstrap = votes && !acceptors_.empty() &&
                           acceptor->record().acceptors != acceptors_[0]->record().acceptors;
    if (identity->cluster != cluster_ || other_bootstrap) {
      co_return absl::InvalidArgumentError(name +
                                           " belongs to another cluster than those before it");
    }
    if (votes) acceptors_.push_back(acceptor);
    journals_.push_back(*std::move(journal));
    co_return absl::OkStatus();
  }

  StatusOr<BackupSource> Describe(const std::function<void(const std::string&)>& warn) {
    if (acceptors_.empty())
      return absl::InvalidArgumentError("none of these nodes has ever served");
    StatusOr<metastore::Directory> directory = metastore::DecodeDirectory(
        Newest(metastore::kDirectoryLog).decided, acceptors_[0]->record().acceptors);
    VLOG_RETURN_IF_ERROR(directory);
    std::set<std::string> names;
    for (const auto& [name, anchor] : directory->logs) names.insert(name);
    for (const metastore::AcceptorCore* acceptor : acceptors_) {
      for (const auto& [name, mark] : acceptor->marks()) names.insert(name);
    }
    names.erase(metastore::kDirectoryLog);
    BackupSource source;
    source.cluster = cluster_;
    source.access = directory->access;
    for (const std::string& name : names) {
      StatusOr<virtuallog::Chain> chain = ChainOf(name);
      if (chain.ok() && !chain->deleted()) source.logs.push_back(name);
      if (chain.ok() && chain->archive() != nullptr &&
          chain->keeping()->floor < chain->keeping()->evicted) {
        warn(absl::StrCat("log ", name, ": the records below ", chain->keeping()->evicted.value(),
                          " are only in its archive; 'vlog restore ",
                          chain->archive()->options.store, " ", chain->archive()->table,
                          "' brings them back"));
      }
      if (chain.ok() || !directory->logs.contains(name)) continue;
      warn("log " + name + ": missing entirely, because these disks do not have its chain");
    }
    source.open = [this](std::string name) { return Open(std::move(name)); };
    return source;
  }

 private:
  struct Values {
    std::string decided;
    std::string accepted;  // for the version after that; it may have been decided elsewhere
  };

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
    for (const virtuallog::Segment& segment : chain->segments()) {
      parts.push_back(PartsOf(log, segment));
    }
    co_return ReadSalvagedLog(*chain, std::move(parts));
  }

  std::vector<SalvagedPart> PartsOf(const std::string& log, const virtuallog::Segment& segment) {
    LogletId id{log, segment.index, segment.made.id};
    std::vector<SalvagedPart> parts;
    for (const std::unique_ptr<storage::JournalView>& journal : journals_) {
      for (SalvagedPart& part :
           Salvage(journal.get(), id, segment.made.kind, segment.made.params)) {
        parts.push_back(std::move(part));
      }
    }
    return parts;
  }

  ClusterId cluster_;
  std::vector<std::unique_ptr<storage::JournalView>> journals_;
  std::vector<const metastore::AcceptorCore*> acceptors_;
};

}  // namespace

Task<Status> Recover(env::Env* target, std::vector<env::Env*> disks, LogProgress tell,
                     std::function<void(const std::string&)> warn) {
  Survivors survivors;
  for (env::Env* disk : disks) {
    Status added = co_await survivors.Add(disk);
    VLOG_CO_RETURN_IF_ERROR(added);
  }
  StatusOr<BackupSource> source = survivors.Describe(warn);
  VLOG_CO_RETURN_IF_ERROR(source);
  co_return co_await WriteBackup(target, *std::move(source), std::move(tell));
}

}  // namespace vlog::backup
