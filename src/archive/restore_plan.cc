// Which records and settings a restore takes from a table.
#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "archive/restore.h"
#include "archive/table_writer.h"
#include "smr/record.h"
#include "virtuallog/restored_quorum.h"

namespace vlog::archive {

constexpr int64_t kFinestMarkMillis = 1000;

Task<Status> Restoration::OpenSource() {
  source_ = tools_.open(request_.table);
  // A repair ignores what a copy of the log has added.
  Task<Status> advance =
      repairs() ? source_->Advance(chain_->archive()->commit, chain_->archive()->digest)
                : source_->AdvanceToNewest();
  Status read = co_await std::move(advance);
  if (absl::IsUnavailable(read)) {
    // Without its marker a table is only unreachable, although the store answers.
    StatusOr<Bytes> marker =
        co_await source_->store()->Get(source_->name() + "/" + kTableMarker, 0, 0);
    if (absl::IsNotFound(marker.status())) read = absl::NotFoundError(Message(read));
  }
  if (!read.ok() && !absl::IsDataLoss(read) && !absl::IsNotFound(read)) co_return read;
  survey_.emplace(source_, tools_.reader, read.ok() ? source_->state() : pb::State(),
                  repairs() ? chain_->keeping()->evicted : kMaxLsn);
  Status listed = co_await survey_->List();
  if (!listed.ok() || read.ok() || repairs()) co_return listed;
  bool unfinished = false;
  if (absl::IsNotFound(read) && !chain_) unfinished = co_await source_->IsUnfinished();
  if (unfinished)
    co_return WithCauses(absl::NotFoundError(virtuallog::kUnfinishedTable), kCauseUnfinishedTable);
  if (survey_->files_to_read() == 0) co_return read;
  if (chain_) co_return absl::OkStatus();
  if (!request_.force)
    co_return absl::DataLossError(Message(read) +
                                  "; --accept-gaps restores the log from its data files alone");
  Note(
      "it was rebuilt from its data files alone, so it has default settings, trimmed records may "
      "reappear, and newer records may be missing");
  co_return absl::OkStatus();
}

Task<StatusOr<Lsn>> Restoration::FindCut() {
  const pb::State& state = survey_->state();
  Lsn cut = request_.until.value_or(Lsn(state.end()));
  if (cut < Lsn(state.begin()) || cut > Lsn(state.end())) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("the archive table has the records ", RangeText(state.begin(), state.end()),
                     ", so the restored log cannot end at ", cut.value()));
  }
  if (request_.until || !request_.until_time) co_return cut;
  WallTime time = *request_.until_time;
  cut = Lsn(state.begin());
  for (const pb::File& file : state.files()) {
    if (file.oldest() >= time.unix_millis) break;
    cut = Lsn(file.end());
    if (file.newest() < time.unix_millis) continue;
    StatusOr<Bytes> data = co_await source_->GetFile(file);
    VLOG_CO_RETURN_IF_ERROR(data);
    auto find = [file, time, data = *std::move(data)] { return FindTime(file, data.view(), time); };
    StatusOr<Lsn> found = co_await source_->Compute<StatusOr<Lsn>>(std::move(find));
    if (!found.ok()) co_return source_->Corrupt(found.status(), file);
    cut = *found;
    break;
  }
  if (cut == Lsn(state.end()) && !state.files().empty()) {
    absl::Time newest = absl::FromUnixMillis(state.files().rbegin()->newest());
    Note(absl::StrCat("its archive table ends before --until, at LSN ", cut.value(), " and ",
                      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", newest, absl::UTCTimeZone()),
                      "; any later records were not archived"));
  }
  if (cut > Lsn(state.begin())) co_return cut;
  co_return absl::InvalidArgumentError(
      "the archive table has no record that is known to be that old (--until); 'vlog archive list' "
      "shows its times");
}

Task<StatusOr<bool>> Restoration::IsOfMachine() {
  if (survey_->state().files().empty()) co_return false;
  pb::File file = survey_->state().files(0);
  StatusOr<Bytes> data = co_await source_->Get(file.path(), file.index_offset(), file.index_size());
  VLOG_CO_RETURN_IF_ERROR(data);
  StatusOr<pb::Index> index = DecodeIndex(file, data->view());
  if (!index.ok()) co_return source_->Corrupt(index.status(), file);
  data = co_await source_->Get(file.path(), index->groups(0).offset(), index->groups(0).size());
  VLOG_CO_RETURN_IF_ERROR(data);
  StatusOr<Rows> rows = DecodeRows(index->groups(0), data->view());
  if (!rows.ok()) co_return source_->Corrupt(rows.status(), file);
  RecordCursor cursor(rows->payloads);
  co_return cursor.Next() && smr::DecodeRecord(cursor.payload()).has_value();
}

// The newest trim before the cut, so that a state machine finds its snapshot.
Task<StatusOr<pb::Trim>> Restoration::FindFloor(Lsn cut) {
  const pb::State& state = survey_->state();
  std::optional<pb::Trim> found;
  for (const pb::Trim& trim : state.trims()) {
    bool later = request_.until_time && trim.time() >= request_.until_time->unix_millis;
    bool fits = request_.from ? Lsn(trim.floor()) == *request_.from : !later || !found;
    if (Lsn(trim.tail()) <= cut && fits) found = trim;
  }
  // A recovery has the trim point in its chain.
  if (found || chain_) co_return found.value_or(pb::Trim());
  Lsn floor = request_.from.value_or(Lsn(state.begin()));
  if (floor < Lsn(state.begin()) || floor > cut) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("--from must be between ", state.begin(), " and ", cut.value()));
  }
  StatusOr<bool> machine = false;
  bool all_files = state.digest().empty() && cut == Lsn(state.end());
  auto look = [this] { return IsOfMachine(); };
  if (!request_.from && floor != Lsn() && !all_files) machine = co_await RereadIfCorrupt(look);
  VLOG_CO_RETURN_IF_ERROR(machine);
  if (*machine) {
    uint64_t first = state.trims().empty() ? state.end() : state.trims(0).tail();
    co_return absl::InvalidArgumentError(
        absl::StrCat("the archive table has no snapshot of this state machine before LSN ",
                     cut.value(), "; the earliest LSN that it can be restored to is ", first));
  }
  pb::Trim trim;
  trim.set_floor(floor.value());
  trim.set_tail(cut.value());
  co_return trim;
}

Task<Status> Restoration::ChooseRange() {
  commit_ = NextCommit("", pb::State(), tools_.env.WallNow());
  commit_.set_nonce(tools_.env.RandomId());
  StatusOr<pb::Trim> trim = pb::Trim();
  if (repairs()) {
    const virtuallog::Keeping& keeping = *chain_->keeping();
    commit_.set_end(std::max(keeping.floor, keeping.evicted).value());
    trim->set_floor(keeping.floor.value());
    trim->set_tail(keeping.floor_tail.value());
    trim->set_time(keeping.floor_at.unix_millis);
  } else {
    StatusOr<Lsn> cut = co_await FindCut();
    VLOG_CO_RETURN_IF_ERROR(cut);
    commit_.set_end(cut->value());
    const pb::State& committed = source_->state();
    if (!chain_ && !committed.digest().empty() && commit_.end() > committed.end())
      Note("the records " + RangeText(committed.end(), commit_.end()) +
           " come from data files whose commit is missing from the archive's Delta log, as after "
           "an interrupted upload");
    trim = co_await FindFloor(*cut);
    VLOG_CO_RETURN_IF_ERROR(trim);
  }
  commit_.set_begin(trim->floor());
  *commit_.mutable_trim() = *trim;
  if (survey_->lost_end().ok() || repairs() || request_.until) co_return absl::OkStatus();
  Note(Message(survey_->lost_end()));
  co_return request_.force ? absl::OkStatus() : survey_->lost_end();
}

Status Restoration::ChooseFiles() {
  uint64_t next = commit_.begin();
  for (const pb::File& file : survey_->state().files()) {
    if (std::max(file.begin(), next) >= std::min(file.end(), commit_.end())) continue;
    if (survey_->IsMissing(file) && !request_.force)
      return WithCauses(
          Annotate(source_->Missing(file.path()), "records " + RangeText(file.begin(), file.end())),
          kCauseArchivedRecords);
    if (file.begin() <= commit_.begin()) commit_.clear_files();
    if (file.begin() > next) AddGap(next, file.begin());
    next = (*commit_.add_files() = file).end();
  }
  if (next < commit_.end()) AddGap(next, commit_.end());
  if (commit_.gaps().empty() || request_.force) return absl::OkStatus();
  const pb::Gap& gap = commit_.gaps(0);
  const pb::Gap* known = GapAt(source_->state(), Lsn(gap.begin()));
  std::string text = "the archive table lacks the records " + RangeText(gap.begin(), gap.end());
  if (known == nullptr)
    return absl::DataLossError(
        text +
        "; if the object store is mounted and they are lost, --accept-gaps restores the rest");
  return absl::InvalidArgumentError(
      text +
      (known->lost() ? ", which were lost" : ", which were trimmed before they were archived") +
      "; --accept-gaps restores the rest");
}

void Restoration::ChooseSettings() {
  const pb::State& state = survey_->state();
  pb::Settings& settings = *commit_.mutable_settings();
  settings = repairs() ? SettingsOf(*chain_, chain_->archive()->options) : state.settings();
  if (settings.every_ns() == 0) {
    settings.set_every_ns(virtuallog::ArchiveOptions().every.count());
    settings.set_history_ns(virtuallog::ArchiveOptions().history.count());
    settings.set_local_for_ns(virtuallog::ArchiveOptions().local_for.count());
  }
  settings.set_keeps_commits(true);
  // The reply names only another writer, whose numbers for its logs mean nothing here.
  if (settings.origin().writer() != tools_.limits.writer)
    restored_.reply.origin.writer = settings.origin().writer();
  settings.mutable_origin()->set_writer(tools_.limits.writer);
  settings.mutable_origin()->set_created(commit_.time());
  settings.mutable_origin()->set_source(request_.table);
  settings.mutable_origin()->set_repaired_commit(repairs() ? chain_->archive()->commit : 0);
  settings.mutable_origin()->set_repaired_digest(repairs() ? chain_->archive()->digest : "");
  if (chain_) return;
  restored_.reply.origin.retention = {Duration(settings.keep_for_ns()), settings.keep_bytes()};
  settings.mutable_origin()->set_restored_end(commit_.end());
  settings.mutable_origin()->set_restored_all(commit_.end() == state.end());
  if (commit_.end() != state.end()) settings.clear_sealed();
  if (request_.more.with_retention || (settings.keep_for_ns() == 0 && settings.keep_bytes() == 0))
    return;
  Note(
      "its retention is off, because it could trim records that are still needed; 'vlog retention' "
      "sets it");
  settings.clear_keep_for_ns();
  settings.clear_keep_bytes();
}

void Restoration::DescribeLog() {
  const pb::Settings& settings = commit_.settings();
  restored_.policy = {settings.kind(),
                      settings.copies(),
                      settings.write_quorum(),
                      settings.least_copies(),
                      {},
                      settings.options(),
                      settings.strict_zones()};
  virtuallog::Origin& origin = restored_.origin;
  if (settings.has_sealed()) origin.sealed = settings.sealed();
  origin.write_quorum = virtuallog::QuorumToRestore(settings.promised_quorum(), restored_.policy);
  origin.base = Lsn(commit_.end());
  origin.born = SegmentIndex(settings.born());
  virtuallog::Keeping& keeping = origin.keeping;
  keeping.retention = {Duration(settings.keep_for_ns()), settings.keep_bytes()};
  keeping.floor = Lsn(commit_.begin());
  keeping.floor_tail = Lsn(commit_.trim().tail());
  keeping.floor_at = WallTime{commit_.trim().time()};
  // A segment with a gap cannot be replicated again, so gaps stay in a table if there is one.
  bool was_local =
      Duration(settings.local_for_ns()) == virtuallog::kForever && settings.local_bytes() == 0;
  bool local = target_ == nullptr ||
               (was_local && !repairs() && !request_.force && !request_.more.leave_evicted);
  keeping.evicted = local ? keeping.floor : origin.base;
  virtuallog::KeepReply& reply = restored_.reply;
  reply.worked = reply.total = 0;
  for (const pb::File& file : commit_.files()) {
    if (target_ != nullptr) reply.total += file.end() - file.begin();
    // Without marks the ages count from now, so that retention does not empty an old backup.
    if (settings.keep_for_ns() == 0)
      keeping.times.Add({file.newest(), std::min(Lsn(file.end()), origin.base)});
  }
  keeping.times.Thin(kFinestMarkMillis);
  reply.ranges.push_back({commit_.table(), "", keeping.floor, origin.base});
  reply.ranges.back().born = origin.born;
}

Task<StatusOr<bool>> Restoration::Plan() {
  Instant until = Now() + tools_.limits.step;
  Status done;
  if (!survey_) done = co_await OpenSource();
  VLOG_CO_RETURN_IF_ERROR(done);
  for (;;) {
    StatusOr<bool> more = co_await survey_->Step();
    VLOG_CO_RETURN_IF_ERROR(more);
    if (!*more) break;
    restored_.reply.worked = survey_->files_read();
    restored_.reply.total = survey_->files_to_read();
    if (Now() >= until) co_return false;
  }
  done = co_await ChooseRange();
  if (done.ok()) done = ChooseFiles();
  if (done.ok() && request_.what != virtuallog::KeepRequest::What::kRestoreReadOnly)
    done = co_await ChooseTarget();
  VLOG_CO_RETURN_IF_ERROR(done);
  ChooseSettings();
  DescribeLog();
  co_return true;
}

}  // namespace vlog::archive
