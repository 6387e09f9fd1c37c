#include "archive/delta_log.h"

#include <google/protobuf/util/json_util.h>
#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/time/time.h"
#include "archive/digest.h"
#include "base/check.h"
#include "base/json_text.h"

namespace vlog::archive {
namespace {

constexpr size_t kNumberDigits = 20;

// The index of the first entry that ends above `lsn`.
template <typename Ranges>
int FirstAbove(const Ranges& ranges, uint64_t lsn) {
  auto found = std::partition_point(ranges.begin(), ranges.end(),
                                    [lsn](const auto& each) { return each.end() <= lsn; });
  return static_cast<int>(found - ranges.begin());
}

// The files [first, second) that a commit removes: those that it merges, or that have expired.
std::pair<int, int> RemovedBy(const pb::State& state, const pb::Commit& commit) {
  if (commit.files().empty() || commit.files(0).begin() >= state.end()) {
    return {0, FirstAbove(state.files(), commit.begin())};
  }
  return {FirstAbove(state.files(), commit.files(0).begin()),
          FirstAbove(state.files(), commit.files(0).end())};
}

bool Merges(const pb::State& state, const pb::Commit& commit) {
  return !commit.files().empty() && commit.files(0).begin() < state.end();
}

bool Follows(const pb::State& state, const pb::Commit& commit) {
  bool first = state.digest().empty();
  if (commit.previous() != state.digest() || commit.number() != (first ? 0 : state.number() + 1) ||
      commit.begin() < state.begin() || commit.begin() > commit.end()) {
    return false;
  }
  for (const pb::File& file : commit.files()) {
    if (!file.path().starts_with("data/") || file.path().rfind('/') != file.path().find('/')) {
      return false;
    }
  }
  if (Merges(state, commit)) {
    auto [from, to] = RemovedBy(state, commit);
    uint64_t next = commit.files(0).begin();
    for (int i = from; i < to && state.files(i).begin() == next; ++i) next = state.files(i).end();
    return next == commit.files(0).end() && from < to && commit.files_size() == 1 &&
           commit.gaps().empty() && commit.begin() == state.begin() && commit.end() == state.end();
  }
  std::vector<std::pair<uint64_t, uint64_t>> ranges;
  for (const pb::File& file : commit.files()) ranges.emplace_back(file.begin(), file.end());
  for (const pb::Gap& gap : commit.gaps()) ranges.emplace_back(gap.begin(), gap.end());
  std::sort(ranges.begin(), ranges.end());
  uint64_t next = first ? commit.begin() : state.end();
  // The first file of a restored table may begin earlier.
  if (first && !ranges.empty() && ranges[0].second > next) next = std::min(next, ranges[0].first);
  for (const auto& [begin, end] : ranges) {
    if (begin != next || end <= begin) return false;
    next = end;
  }
  return next == commit.end();
}

template <typename Entries, typename Drops>
void DropFront(Entries* entries, Drops drops) {
  entries->erase(entries->begin(), std::find_if_not(entries->begin(), entries->end(), drops));
}

std::string DeltaTime(int64_t millis) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(millis),
                          absl::UTCTimeZone());
}

std::string Action(std::string_view name, const JsonObject& action) {
  return JsonObject().Raw(name, action.Finish()).Finish() + "\n";
}

std::string TableActions(const std::string& table) {
  JsonObject protocol;
  protocol.Number("minReaderVersion", kReaderVersion).Number("minWriterVersion", kWriterVersion);
  protocol.Raw("writerFeatures", JsonArray().Raw(JsonString(kWriterFeature)).Finish());
  JsonObject meta;
  meta.Text("id", TableUuid(table)).Raw("format", R"({"provider":"parquet","options":{}})");
  meta.Text("schemaString", SchemaJson()).Raw("partitionColumns", "[]");
  meta.Raw("configuration", JsonObject().Text(kRetentionProperty, kRetentionValue).Finish());
  return Action("protocol", protocol) + Action("metaData", meta);
}

}  // namespace

std::string CommitName(uint64_t number) { return absl::StrFormat("_delta_log/%020d.json", number); }

std::string CheckpointName(uint64_t number) {
  return absl::StrFormat("_delta_log/%020d.checkpoint.parquet", number);
}

std::string StateName(uint64_t number) { return absl::StrFormat("_vlog/%020d.state", number); }

std::string DataName(uint64_t commit, uint64_t begin, const std::string& digest) {
  return absl::StrFormat("data/%020d-%020d-%s.parquet", commit, begin, digest);
}

std::optional<uint64_t> NumberOf(std::string_view entry) {
  uint64_t number = 0;
  auto [end, error] = std::from_chars(entry.data(), entry.data() + entry.size(), number);
  if (error != std::errc() || end != entry.data() + kNumberDigits) return std::nullopt;
  return number;
}

std::optional<uint64_t> BeginOf(std::string_view entry) {
  if (!NumberOf(entry) || !entry.ends_with(".parquet")) return std::nullopt;
  return NumberOf(entry.substr(kNumberDigits + 1));
}

std::string TableUuid(const std::string& table) {
  std::string id = Sha256(table);
  return absl::StrCat(id.substr(0, 8), "-", id.substr(8, 4), "-4", id.substr(12, 3), "-8",
                      id.substr(15, 3), "-", id.substr(18, 12));
}

std::string SchemaJson() {
  JsonArray fields;
  auto add = [&fields](const char* name, const char* type) {
    JsonObject field;
    field.Text("name", name).Text("type", type).Bool("nullable", false).Raw("metadata", "{}");
    fields.Raw(field.Finish());
  };
  add("lsn", "long");
  add("time", "timestamp");
  add("writer", "long");
  add("seq", "long");
  add("payload", "binary");
  return JsonObject().Text("type", "struct").Raw("fields", fields.Finish()).Finish();
}

std::string StatsJson(const pb::File& file) {
  auto values = [](uint64_t lsn, int64_t time) {
    return JsonObject().Number("lsn", lsn).Text("time", DeltaTime(time)).Finish();
  };
  JsonObject stats;
  stats.Number("numRecords", file.end() - file.begin());
  stats.Raw("minValues", values(file.begin(), file.oldest()));
  stats.Raw("maxValues", values(file.end() - 1, file.newest()));
  return stats.Raw("nullCount", R"({"lsn":0,"time":0})").Finish();
}

pb::Commit NextCommit(const std::string& table, const pb::State& state, WallTime now) {
  pb::Commit commit;
  commit.set_format(kTableFormat);
  commit.set_table(table);
  commit.set_number(state.digest().empty() ? 0 : state.number() + 1);
  commit.set_time(std::max(now.unix_millis, state.time()));
  commit.set_previous(state.digest());
  commit.set_begin(state.begin());
  commit.set_end(state.end());
  return commit;
}

std::string CommitText(const pb::State& state, const pb::Commit& commit) {
  std::string own;
  bool printed = google::protobuf::util::MessageToJsonString(commit, &own).ok();
  VLOG_CHECK(printed, "a commit can be written as JSON");
  bool merges = Merges(state, commit);
  auto [from, to] = RemovedBy(state, commit);
  const char* operation = from == to ? "WRITE" : "DELETE";
  JsonObject info;
  info.Number("timestamp", commit.time()).Text("operation", merges ? "OPTIMIZE" : operation);
  std::string text = Action("commitInfo", info.Text("engineInfo", "VirtualLog").Raw("vlog", own));
  bool upgrades = commit.settings().keeps_commits() && !state.settings().keeps_commits();
  if (commit.number() == 0 || upgrades) text += TableActions(commit.table());
  for (const pb::File& file : commit.files()) {
    JsonObject add;
    add.Text("path", file.path()).Raw("partitionValues", "{}").Number("size", file.size());
    add.Number("modificationTime", commit.time()).Bool("dataChange", !merges);
    text += Action("add", add.Text("stats", StatsJson(file)));
  }
  for (int i = from; i < to; ++i) {
    JsonObject remove;
    remove.Text("path", state.files(i).path()).Number("deletionTimestamp", commit.time());
    text += Action("remove", remove.Bool("dataChange", !merges));
  }
  return text;
}

StatusOr<pb::Commit> ParseCommit(std::string_view text) {
  pb::FirstLine line;
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  std::string first(text.substr(0, text.find('\n')));
  if (!google::protobuf::util::JsonStringToMessage(first, &line, options).ok() ||
      line.commit_info().vlog().format() == 0) {
    return absl::DataLossError("it is not a VirtualLog commit of a Delta table");
  }
  if (line.commit_info().vlog().format() > kTableFormat) {
    return absl::InvalidArgumentError("it has a newer format; upgrade this program");
  }
  return line.commit_info().vlog();
}

Status Apply(const pb::Commit& commit, const std::string& digest, pb::State* state) {
  if (!Follows(*state, commit))
    return absl::DataLossError("it does not follow the previous commit in the archive's Delta log");
  bool merges = Merges(*state, commit);
  auto [from, to] = RemovedBy(*state, commit);
  for (int i = from; i < to; ++i) {
    pb::Removed* removed = state->add_removed();
    removed->set_path(state->files(i).path());
    removed->set_time(commit.time());
  }
  if (merges) *state->mutable_files(from++) = commit.files(0);
  state->mutable_files()->DeleteSubrange(from, to - from);
  if (!merges) state->mutable_files()->MergeFrom(commit.files());
  state->mutable_gaps()->MergeFrom(commit.gaps());
  if (commit.has_trim()) (*state->add_trims() = commit.trim()).set_saved(commit.time());
  if (commit.has_settings()) *state->mutable_settings() = commit.settings();
  if (!commit.state_digest().empty()) {
    pb::Checkpoint* checkpoint = state->add_checkpoints();
    checkpoint->set_number(state->number());
    checkpoint->set_time(commit.time());
  }
  int64_t old = commit.time() - kKeepRemovedMillis;
  DropFront(state->mutable_gaps(), [&](const pb::Gap& gap) { return gap.end() <= commit.begin(); });
  DropFront(state->mutable_trims(),
            [&](const pb::Trim& trim) { return trim.floor() < commit.begin(); });
  DropFront(state->mutable_removed(),
            [old](const pb::Removed& each) { return each.time() <= old; });
  // Two old ones stay, so that one can stand in for the other.
  while (state->checkpoints_size() > 2 && state->checkpoints(2).time() <= old) {
    state->mutable_checkpoints()->DeleteSubrange(0, 1);
  }
  state->set_number(commit.number());
  state->set_digest(digest);
  state->set_time(commit.time());
  state->set_begin(commit.begin());
  state->set_end(commit.end());
  return absl::OkStatus();
}

const pb::File* FileAt(const pb::State& state, Lsn lsn) {
  int at = FirstAbove(state.files(), lsn.value());
  return at < state.files_size() && state.files(at).begin() <= lsn.value() ? &state.files(at)
                                                                           : nullptr;
}

const pb::Gap* GapAt(const pb::State& state, Lsn lsn) {
  int at = FirstAbove(state.gaps(), lsn.value());
  return at < state.gaps_size() && state.gaps(at).begin() <= lsn.value() ? &state.gaps(at)
                                                                         : nullptr;
}

}  // namespace vlog::archive
