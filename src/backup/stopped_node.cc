#include "backup/stopped_node.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "backup/restore.h"
#include "env/real/file_lock.h"
#include "server/kinds.h"
#include "server/node.h"
#include "server/node_identity_core.h"
#include "server/scrubber.h"
#include "server/stream_owners.h"

namespace vlog::backup {
namespace {

std::map<LogletId, uint64_t> CountCorruptRecords(const storage::StreamTable& streams) {
  server::Hostables kinds = server::HostableKinds();
  std::map<LogletId, uint64_t> counts;
  for (const auto& [number, stream] : streams.streams()) {
    std::optional<LogletId> id = server::FindLogletOf(kinds, *stream);
    if (!id || counts.contains(*id)) continue;
    loglets::Holdings held = loglets::HoldingsOf(streams, server::FindRemains(kinds, streams, *id));
    if (held.intact.empty() && held.corrupt.empty()) continue;
    uint64_t& count = counts[*id];
    for (const auto& [from, to] : held.corrupt.ranges()) count += to - from;
  }
  return counts;
}

}  // namespace

std::string StoppedNode::DescribeDamage() const {
  std::vector<std::string> findings;
  if (lost_entries()) findings.emplace_back("its journal has lost entries");
  if (!lost_file.empty()) findings.push_back("its file " + lost_file + " is corrupt");
  uint64_t records = 0;
  for (const auto& [id, count] : corrupt_records) records += count;
  if (records > 0) findings.push_back(absl::StrCat("it cannot read ", records, " of its records"));
  if (findings.empty() && !damage.empty()) return "it has corrupt bytes, but can read all records";
  return absl::StrJoin(findings, ", and ");
}

Task<StatusOr<StoppedNode>> ReadStoppedNode(env::Env* disk) {
  StoppedNode node;
  node.name = disk->disk().RootName();
  StatusOr<server::NodeIdentity> identity = co_await server::ReadIdentity(*disk);
  if (!identity.ok() && !absl::IsDataLoss(identity.status())) co_return identity.status();
  node.identity = identity.value_or(server::NodeIdentity());
  node.lost_file = co_await server::FindLostFile(disk);
  storage::StateFactory states = NodeStreamStates();
  auto journal = co_await storage::JournalView::Open(*disk, server::kJournalDirectory, states);
  // No writer runs, so nothing but damage takes a file away.
  if (absl::IsNotFound(journal.status()) || storage::IsFileGone(journal.status())) {
    co_return absl::DataLossError(
        (node.lost_file.empty() ? "the newest journal file" : node.lost_file) +
        " is missing or corrupt, or the node has never started");
  }
  VLOG_CO_RETURN_IF_ERROR(journal);
  node.journal = *std::move(journal);
  StatusOr<std::vector<storage::Damage>> damage = co_await node.journal->Verify();
  VLOG_CO_RETURN_IF_ERROR(damage);
  node.damage = *std::move(damage);
  node.corrupt_records = CountCorruptRecords(node.journal->streams());
  co_return std::move(node);
}

bool IsInUse(const std::string& directory) {
  return env::IsLocked(directory + "/" + server::kLockFile) || env::IsDirectoryLocked(directory);
}

}  // namespace vlog::backup
