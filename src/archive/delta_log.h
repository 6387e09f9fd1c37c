// The transaction log of a table: its commits, the state that they lead to, and its checkpoints.
// Pure.
//
// Invariant: the files and gaps of a state cover every LSN of [begin, end) exactly once.
#ifndef VLOG_ARCHIVE_DELTA_LOG_H_
#define VLOG_ARCHIVE_DELTA_LOG_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/table.pb.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"

namespace vlog::archive {

inline constexpr uint32_t kTableFormat = 1;
// Readers of other tools may still use what a commit has removed, so it stays this long.
inline constexpr int64_t kKeepRemovedMillis = int64_t{24} * 3600 * 1000;

// Names within a table. All but the last begin with a folder and the number of a commit.
std::string CommitName(uint64_t number);
std::string CheckpointName(uint64_t number);
std::string StateName(uint64_t number);
std::string DataName(uint64_t commit, uint64_t begin, const std::string& digest);
inline constexpr char kLastCheckpoint[] = "_delta_log/_last_checkpoint";
// The number with which an entry of such a folder begins.
std::optional<uint64_t> NumberOf(std::string_view entry);
// The first LSN in the name of a data file; none for any other entry of data/.
std::optional<uint64_t> BeginOf(std::string_view entry);

// A commit after `state` that changes nothing yet. An empty state has no commit.
pb::Commit NextCommit(const std::string& table, const pb::State& state, WallTime now);
// The Delta commit: `commit` in its first line, and the actions that follow from it.
std::string CommitText(const pb::State& state, const pb::Commit& commit);
// kDataLoss. kInvalidArgument: it has a newer format.
StatusOr<pb::Commit> ParseCommit(std::string_view text);
// kDataLoss, and `state` is unchanged, if the commit does not follow it.
Status Apply(const pb::Commit& commit, const std::string& digest, pb::State* state);

// The file or gap with `lsn`; null if there is none.
const pb::File* FileAt(const pb::State& state, Lsn lsn);
const pb::Gap* GapAt(const pb::State& state, Lsn lsn);

// The Delta checkpoint of a state.
std::string CheckpointFile(const std::string& table, const pb::State& state);
// These are the same in commits and checkpoints.
std::string TableUuid(const std::string& table);
std::string SchemaJson();
std::string StatsJson(const pb::File& file);
inline constexpr int kReaderVersion = 1;
inline constexpr int kWriterVersion = 7;
// Other writers do not know this feature, so they refuse to change the table.
inline constexpr char kWriterFeature[] = "vlogOwned";
// Their cleanup ignores that feature, but deletes no commit that is younger than this.
inline constexpr char kRetentionProperty[] = "delta.logRetentionDuration";
inline constexpr char kRetentionValue[] = "interval 36500 days";

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_DELTA_LOG_H_
