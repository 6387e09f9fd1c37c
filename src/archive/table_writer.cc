#include "archive/table_writer.h"

#include <algorithm>
#include <utility>

#include "archive/digest.h"
#include "base/protocol.h"

namespace vlog::archive {
namespace {

using virtuallog::Chain;
using virtuallog::Keeping;
using virtuallog::ReadItem;
using virtuallog::SharedLog;

constexpr Duration kReadPatience = std::chrono::seconds(30);

constexpr char kAccessObject[] = "_vlog/access";

std::string AccessDigest(const pb::Access& access) {
  return Sha256(absl::StrCat(access.time(), " ", access.writer(), " ", access.table()));
}

Status MovedOn() {
  return absl::AbortedError("another node or process changed the archive concurrently");
}

Status OfChain(const Status& status) {
  return status.ok() ? status : absl::AbortedError(Message(status));
}

std::vector<pb::Index::Segment> SegmentsOf(const Chain& chain, Lsn begin, Lsn end) {
  constexpr size_t kMostText = 200;
  std::vector<pb::Index::Segment> segments;
  for (const virtuallog::Segment& each : chain.segments()) {
    if (each.base >= end || chain.EndOf(each.index).value_or(kMaxLsn) <= begin) continue;
    pb::Index::Segment& segment = segments.emplace_back();
    segment.set_index(each.index.value());
    segment.set_base(each.base.value());
    segment.set_kind(each.made.kind);
    segment.set_made_at(each.made_at.unix_millis);
    segment.set_who(each.made.who.substr(0, kMostText));
    segment.set_reason(each.made.reason.substr(0, kMostText));
  }
  return segments;
}

// Each record gets the time of the first mark above it. REQUIRES: there is one.
DataFile EncodeRuns(std::vector<virtuallog::RecordRun> runs, const virtuallog::Marks& times,
                    const std::vector<pb::Index::Segment>& segments) {
  DataFileWriter writer(runs.front().begin);
  auto mark = times.all.begin();
  for (virtuallog::RecordRun& run : runs) {
    run.ForEach([&](Lsn lsn, std::string_view payload) {
      while (mark->lsn <= lsn) ++mark;
      writer.Add({mark->at}, {run.first_id.writer, run.first_id.seq + (lsn - run.begin)}, payload);
    });
    run.body = Bytes();
  }
  for (const pb::Index::Segment& segment : segments) writer.Add(segment);
  return std::move(writer).Finish();
}

// Step 4.
Status AdvanceChain(const pb::Commit& commit, const std::string& text, Keeping& keeping) {
  if (!keeping.archive || keeping.archive->pending != text) return absl::OkStatus();
  virtuallog::Archive& archive = *keeping.archive;
  bool uploads = Lsn(commit.end()) > archive.end || commit.has_trim();
  if (uploads) archive.uploaded_at = WallTime{commit.time()};
  archive.pending.clear();
  archive.commit = commit.number();
  archive.digest = Sha256(text);
  archive.end = Lsn(commit.end());
  archive.saved_floor = std::max(archive.saved_floor, Lsn(commit.trim().floor()));
  archive.saved_seal = archive.saved_seal || commit.settings().has_sealed();
  for (const pb::Gap& gap : commit.gaps()) {
    // A trim that began before the archive did has removed these records.
    if (gap.lost() || Lsn(gap.end()) <= keeping.floor) continue;
    keeping.floor = Lsn(gap.end());
    keeping.floor_tail = std::max(keeping.floor, keeping.times.last().lsn);
    keeping.floor_at = WallTime{commit.time()};
  }
  return absl::OkStatus();
}

}  // namespace

pb::Settings SettingsOf(const Chain& chain, const virtuallog::ArchiveOptions& options) {
  pb::Settings settings;
  settings.set_born(chain.born().value());
  settings.set_kind(chain.policy().kind);
  settings.set_copies(chain.policy().copies);
  settings.set_write_quorum(chain.policy().write_quorum);
  settings.set_least_copies(chain.policy().least_copies);
  settings.set_strict_zones(chain.policy().strict_zones);
  // Other options name nodes of this cluster.
  if (chain.policy().options.starts_with("stripes=")) settings.set_options(chain.policy().options);
  settings.set_every_ns(options.every.count());
  settings.set_local_for_ns(options.local_for.count());
  settings.set_local_bytes(options.local_bytes);
  settings.set_history_ns(options.history.count());
  settings.set_keeps_commits(true);
  if (const Keeping* keeping = chain.keeping()) {
    settings.set_keep_for_ns(keeping->retention.keep_for.count());
    settings.set_keep_bytes(keeping->retention.keep_bytes);
  }
  return settings;
}

static Task<StatusOr<pb::Access>> ReadAccessOnce(std::shared_ptr<Table> table) {
  pb::Access access;
  StatusOr<Bytes> data = co_await table->store()->Get(table->name() + "/" + kAccessObject, 0, 0);
  if (absl::IsNotFound(data.status())) co_return access;
  VLOG_CO_RETURN_IF_ERROR(data);
  if (access.ParseFromString(std::string(data->view())) && access.digest() == AccessDigest(access))
    co_return access;
  co_return table->Corrupt(absl::DataLossError("its SHA-256 does not match the recorded digest"),
                           kAccessObject);
}

Task<StatusOr<pb::Access>> ReadAccess(std::shared_ptr<Table> table) {
  return RereadIfCorrupt([table = std::move(table)] { return ReadAccessOnce(table); });
}

Status TableWriter::CheckCurrent() const {
  return table_->state().digest() == chain_->archive()->digest ? absl::OkStatus() : MovedOn();
}

Task<Status> TableWriter::Begin() {
  for (;;) {
    StatusOr<std::shared_ptr<const Chain>> chain = co_await log_.ReadChain();
    if (!chain.ok()) co_return OfChain(chain.status());
    chain_ = *std::move(chain);
    const virtuallog::Archive* archive = chain_->archive();
    if (archive == nullptr || archive->table != table_->name()) co_return MovedOn();
    if (archive->pending.empty()) break;
    Status published = co_await Publish(archive->pending);
    VLOG_CO_RETURN_IF_ERROR(published);
  }
  Status read = co_await table_->Advance(chain_->archive()->commit, chain_->archive()->digest);
  VLOG_CO_RETURN_IF_ERROR(read);
  commit_ = NextCommit(table_->name(), table_->state(), now_);
  co_return CheckCurrent();
}

Task<StatusOr<ReadItem>> TableWriter::Gather(Lsn from, Lsn until) {
  async::Scheduler& scheduler = log_.env().scheduler();
  std::unique_ptr<virtuallog::Reader> reader = log_.NewLogletReader(from);
  reader->set_read_bytes(std::min<uint64_t>(limits_.file_bytes, 256 << 10));
  Instant deadline = scheduler.Now() + kReadPatience;
  env::Retry retry = log_.NewRetry();
  ReadItem gathered;
  uint64_t bytes = 0;
  while (reader->position() < until) {
    // An upload yields to appends that wait for a disk or a link.
    Duration pause = std::min<Duration>(log_.round_trip().load(), std::chrono::milliseconds(250));
    if (pause > Duration(0)) (void)co_await scheduler.Sleep(pause);
    deadline = deadline + pause;
    StatusOr<ReadItem> item = co_await reader->Fetch(deadline);
    const bool again = co_await retry.After(item.status(), deadline);
    if (again && !*limits_.closed) continue;
    if (!item.ok()) co_return Annotate(item.status(), "the log cannot be read for archiving");
    if (*limits_.closed) co_return absl::AbortedError("the process is stopping");
    if (item->gap && gathered.runs.empty()) co_return item;
    if (item->gap) break;
    deadline = scheduler.Now() + kReadPatience;
    for (virtuallog::RecordRun& run : item->runs) {
      run.end = std::min(run.end, until);
      if (run.begin >= until) break;
      bytes += run.body.size() + (run.end - run.begin) * kRowBytes;
      if (bytes > limits_.file_bytes && !gathered.runs.empty()) co_return gathered;
      gathered.runs.push_back(std::move(run));
    }
  }
  co_return gathered;
}

Task<Status> TableWriter::AddRecords(virtuallog::Marks times) {
  Lsn from(commit_.end());
  // While the store is down or rolled back, the log is not read again and again.
  std::string digest = commit_.previous();
  StatusOr<pb::Commit> present = co_await table_->ReadCommit(commit_.number() - 1, &digest);
  VLOG_CO_RETURN_IF_ERROR(present);
  StatusOr<ReadItem> item = co_await Gather(from, times.last().lsn);
  VLOG_CO_RETURN_IF_ERROR(item);
  if (item->gap) {
    pb::Gap* gap = commit_.add_gaps();
    gap->set_begin(from.value());
    gap->set_end(item->gap->end.value());
    gap->set_lost(item->gap->why == virtuallog::Gap::Why::kDataLoss);
    commit_.set_end(gap->end());
    co_return absl::OkStatus();
  }
  std::vector<pb::Index::Segment> segments =
      SegmentsOf(*log_.known_chain(), from, item->runs.back().end);
  auto encode = [runs = std::move(item->runs), times = std::move(times),
                 segments = std::move(segments)]() mutable {
    return EncodeRuns(std::move(runs), times, segments);
  };
  StatusOr<DataFile> file = co_await table_->Compute<StatusOr<DataFile>>(std::move(encode));
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<pb::File> entry = co_await table_->PutFile(commit_.number(), *std::move(file));
  VLOG_CO_RETURN_IF_ERROR(entry);
  commit_.set_end(entry->end());
  *commit_.add_files() = *std::move(entry);
  co_return absl::OkStatus();
}

void TableWriter::AddSettings() {
  pb::Settings settings = SettingsOf(*chain_, chain_->archive()->options);
  settings.set_copies(log_.IntendedPolicy().copies);
  settings.set_promised_quorum(static_cast<uint32_t>(log_.IntendedQuorum()));
  *settings.mutable_origin() = table_->state().settings().origin();
  settings.mutable_origin()->set_writer(limits_.writer);
  if (chain_->ended() && chain_->last().base == Lsn(commit_.end())) {
    settings.set_sealed(chain_->last().made.reason);
  }
  if (settings.SerializeAsString() != table_->state().settings().SerializeAsString()) {
    *commit_.mutable_settings() = std::move(settings);
  }
}

Task<Status> TableWriter::SaveSettings(std::string access) {
  Status done = co_await Begin();
  if (done.ok()) AddSettings();
  if (commit_.has_settings()) done = co_await Commit();
  VLOG_CO_RETURN_IF_ERROR(done);
  StatusOr<pb::Access> saved = co_await ReadAccess(table_);
  if (saved.ok() ? saved->table() == access : !absl::IsDataLoss(saved.status()))
    co_return saved.status();
  pb::Access now;
  now.set_table(std::move(access));
  now.set_time(now_.unix_millis);
  now.set_writer(limits_.writer);
  now.set_digest(AccessDigest(now));
  co_return co_await table_->Put(kAccessObject, Bytes(now.SerializeAsString()));
}

Task<Status> TableWriter::Upload(virtuallog::Marks times) {
  Status done = co_await Begin();
  VLOG_CO_RETURN_IF_ERROR(done);
  const Keeping& keeping = *chain_->keeping();
  if (times.last().lsn > keeping.archive->end) done = co_await AddRecords(std::move(times));
  if (done.ok()) done = CheckCurrent();
  VLOG_CO_RETURN_IF_ERROR(done);
  if (keeping.floor > keeping.archive->saved_floor) {
    commit_.mutable_trim()->set_floor(keeping.floor.value());
    commit_.mutable_trim()->set_tail(keeping.floor_tail.value());
    commit_.mutable_trim()->set_time(keeping.floor_at.unix_millis);
  }
  AddSettings();
  bool changes =
      Lsn(commit_.end()) > keeping.archive->end || commit_.has_trim() || commit_.has_settings();
  if (changes) done = co_await Commit();
  VLOG_CO_RETURN_IF_ERROR(done);
  if (!keeping.archive->due) co_return absl::OkStatus();
  SharedLog::KeepingChange answer = [](const Chain& chain, Keeping& now) {
    bool saved = now.archive && now.archive->due && !now.Unsaved(*now.archive->due, chain.ended());
    if (saved) now.archive->due.reset();
    return absl::OkStatus();
  };
  done = co_await log_.ChangeKeeping(std::move(answer));
  co_return OfChain(done);
}

// Of the commit before the next. Whoever writes it writes the same bytes.
Task<Status> TableWriter::WriteCheckpoint() {
  struct Files {
    Bytes state;
    Bytes checkpoint;
    std::string state_digest;
    std::string checkpoint_digest;
  };
  const pb::State& state = table_->state();
  uint64_t number = state.number();
  std::string last = absl::StrFormat(R"({"version":%d,"size":%d})", number,
                                     2 + state.files_size() + state.removed_size());
  auto encode = [state, table = table_->name()] {
    Bytes own(state.SerializeAsString());
    Bytes checkpoint(CheckpointFile(table, state));
    return Files{own, checkpoint, Sha256(own.view()), Sha256(checkpoint.view())};
  };
  StatusOr<Files> files = co_await table_->Compute<StatusOr<Files>>(std::move(encode));
  VLOG_CO_RETURN_IF_ERROR(files);
  commit_.set_state_digest(files->state_digest);
  commit_.set_checkpoint_digest(files->checkpoint_digest);
  Status put = co_await table_->Put(StateName(number), files->state);
  if (put.ok()) put = co_await table_->Put(CheckpointName(number), files->checkpoint);
  if (put.ok()) put = co_await table_->Put(kLastCheckpoint, Bytes(std::move(last)));
  co_return put;
}

Task<Status> TableWriter::Commit() {
  Status done = CheckCurrent();
  uint64_t before = commit_.number() - 1;
  if (done.ok() && before > 0 && before % limits_.checkpoint_every == 0) {
    done = co_await WriteCheckpoint();
  }
  if (done.ok()) done = CheckCurrent();
  VLOG_CO_RETURN_IF_ERROR(done);
  std::string text = CommitText(table_->state(), commit_);
  SharedLog::KeepingChange propose = [&](const Chain&, Keeping& keeping) {
    bool next = keeping.archive && keeping.archive->digest == commit_.previous() &&
                keeping.archive->pending.empty();
    if (next) keeping.archive->pending = text;
    return next ? absl::OkStatus() : MovedOn();
  };
  done = co_await log_.ChangeKeeping(std::move(propose));
  if (!done.ok()) co_return OfChain(done);
  co_return co_await Publish(text);
}

Task<Status> TableWriter::Publish(std::string text) {
  StatusOr<pb::Commit> commit = ParseCommit(text);
  VLOG_CO_RETURN_IF_ERROR(commit);
  Status done = co_await table_->Publish(commit->number(), text);
  VLOG_CO_RETURN_IF_ERROR(done);
  SharedLog::KeepingChange advance = [&](const Chain&, Keeping& keeping) {
    return AdvanceChain(*commit, text, keeping);
  };
  done = co_await log_.ChangeKeeping(std::move(advance));
  co_return OfChain(done);
}

}  // namespace vlog::archive
