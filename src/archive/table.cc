#include "archive/table.h"

#include <algorithm>

#include "archive/digest.h"

namespace vlog::archive {
namespace {

constexpr char kMarkerText[] = "This table is a VirtualLog archive. Do not change its files.\n";

}  // namespace

Table::Table(env::Env& env, Workers& compute, std::shared_ptr<ObjectStore> store,
             std::string store_name, std::string name)
    : compute_(compute),
      store_(std::move(store)),
      store_name_(std::move(store_name)),
      name_(std::move(name)),
      advance_ended_(env.scheduler()) {}

virtuallog::ArchivedRange Table::Describe() const {
  virtuallog::ArchivedRange table{name_, store_->Url(name_), Lsn(state_.begin()),
                                  Lsn(state_.end())};
  table.changed.unix_millis = state_.time();
  table.born = SegmentIndex(state_.settings().born());
  for (const pb::File& file : state_.files()) {
    if (table.files++ == 0) table.oldest.unix_millis = file.oldest();
    table.newest.unix_millis = std::max(table.newest.unix_millis, file.newest());
    table.bytes += file.size();
  }
  return table;
}

virtuallog::ArchivedRange Table::Describe(const pb::File& file) const {
  return {file.path(),     Url(file.path()), Lsn(file.begin()), Lsn(file.end()),
          {file.oldest()}, {file.newest()},  file.size(),       1};
}

Status Table::InStore(const Status& status) const {
  // The caller's own permissions are not meant.
  if (absl::IsPermissionDenied(status)) return InStore(absl::UnavailableError(Message(status)));
  return WithCauses(Annotate(status, "store '" + store_name_ + "'"), kCauseObjectStore);
}

Status Table::Missing(const std::string& object) const {
  return InStore(absl::DataLossError(Url(object) + " is missing"));
}

Status Table::Corrupt(const Status& status, const std::string& object) const {
  return absl::IsDataLoss(status) ? InStore(Annotate(status, Url(object) + " is corrupt")) : status;
}

Status Table::Corrupt(const Status& status, const pb::File& file) const {
  if (!absl::IsDataLoss(status)) return status;
  return WithCauses(Annotate(Corrupt(status, file.path()),
                             absl::StrCat("records [", file.begin(), ", ", file.end(), ")")),
                    kCauseArchivedRecords);
}

Task<Status> Table::Mark() {
  constexpr size_t kProbeBytes = 10;
  const Bytes text = Bytes::CopyOf(kMarkerText);
  Status put = co_await Put(kTableMarker, text);
  VLOG_CO_RETURN_IF_ERROR(put);
  StatusOr<Bytes> middle = co_await Get(kTableMarker, kProbeBytes, kProbeBytes);
  if (!middle.ok() || *middle == text.Slice(kProbeBytes, kProbeBytes)) co_return middle.status();
  co_return InStore(absl::UnavailableError(
      "it returns wrong bytes for a range request, so evicted records could not be read"));
}

Task<bool> Table::IsReadOnly() {
  Status put = co_await store_->Put(name_ + "/" + kTableMarker, Bytes::CopyOf(kMarkerText),
                                    /*if_absent=*/false);
  co_return absl::IsPermissionDenied(put);
}

Task<Status> Table::CheckMarker() {
  StatusOr<Bytes> marker = co_await store_->Get(name_ + "/" + kTableMarker, 0, 0);
  if (!absl::IsNotFound(marker.status())) co_return InStore(marker.status());
  co_return InStore(absl::UnavailableError(
      Url(kTableMarker) +
      " was not found; check the store's url and, for a folder, that it is mounted. If the table "
      "is lost, 'vlog archive repair' re-uploads the records that are still on the nodes"));
}

Task<StatusOr<Bytes>> Table::Get(std::string object, uint64_t offset, uint64_t length) {
  // The second try tells a missing object from a store that was away for a moment.
  for (int tried = 0; tried < 2; ++tried) {
    StatusOr<Bytes> data = co_await store_->Get(name_ + "/" + object, offset, length);
    if (data.ok()) co_return data;
    if (!absl::IsNotFound(data.status())) co_return InStore(data.status());
    Status present = co_await CheckMarker();
    VLOG_CO_RETURN_IF_ERROR(present);
  }
  co_return Missing(object);
}

Task<StatusOr<Bytes>> Table::GetFile(pb::File file) {
  // One byte more shows a file that has grown.
  StatusOr<Bytes> data = co_await Get(file.path(), 0, file.size() + 1);
  auto check = [file, data] { return data.ok() ? CheckDigest(file, data->view()) : Status(); };
  Status intact = co_await Compute<Status>(std::move(check));
  if (absl::IsDataLoss(intact)) data = co_await Get(file.path(), 0, file.size() + 1);
  if (!absl::IsDataLoss(data.status())) co_return data;
  co_return WithCauses(
      Annotate(data.status(), absl::StrCat("records [", file.begin(), ", ", file.end(), ")")),
      kCauseArchivedRecords);
}

Task<Status> Table::CheckFile(pb::File file) {
  StatusOr<Bytes> data = co_await GetFile(file);
  VLOG_CO_RETURN_IF_ERROR(data);
  // Looking for a time that never comes visits every row group.
  auto check = [file, data = *std::move(data)] {
    return FindTime(file, data.view(), WallTime{INT64_MAX}).status();
  };
  Status checked = co_await Compute<Status>(std::move(check));
  co_return Corrupt(checked, file);
}

Task<Status> Table::CheckRows(pb::File file, Lsn from, Lsn to) {
  return RereadIfCorrupt([=, this] { return CheckRowsOnce(file, from, to); });
}

Task<Status> Table::CheckRowsOnce(pb::File file, Lsn from, Lsn to) {
  StatusOr<Bytes> data = co_await Get(file.path(), file.index_offset(), file.index_size());
  VLOG_CO_RETURN_IF_ERROR(data);
  StatusOr<pb::Index> index = DecodeIndex(file, data->view());
  if (!index.ok()) co_return Corrupt(index.status(), file);
  for (const pb::Index::Group& group : index->groups()) {
    if (Lsn(group.end()) <= from || Lsn(group.begin()) >= to) continue;
    data = co_await Get(file.path(), group.offset(), group.size());
    VLOG_CO_RETURN_IF_ERROR(data);
    auto check = [group, rows = *data] { return DecodeRows(group, rows.view()).status(); };
    Status checked = co_await Compute<Status>(std::move(check));
    if (!checked.ok()) co_return Corrupt(checked, file);
  }
  co_return absl::OkStatus();
}

Task<Status> Table::Put(std::string object, Bytes data) {
  std::string name = name_ + "/" + object;
  Status put = co_await store_->Put(name, data, /*if_absent=*/false);
  if (!put.ok()) co_return InStore(put);
  StatusOr<Bytes> stored = co_await store_->Get(name, 0, data.size() + 1);
  if (!stored.ok() && !absl::IsNotFound(stored.status())) co_return InStore(stored.status());
  Status other = InStore(absl::UnavailableError(Url(object) + " does not read back as written"));
  auto compare = [data, stored, other] {
    return stored.ok() && *stored == data ? absl::OkStatus() : other;
  };
  co_return co_await Compute<Status>(std::move(compare));
}

Task<Status> Table::Publish(uint64_t number, std::string text) {
  std::string name = name_ + "/" + CommitName(number);
  StatusOr<Bytes> stored = co_await store_->Get(name, 0, 0);
  if (absl::IsNotFound(stored.status())) {
    Status put = co_await CheckMarker();
    VLOG_CO_RETURN_IF_ERROR(put);
    put = co_await store_->Put(name, Bytes::CopyOf(text), /*if_absent=*/true);
    if (!put.ok() && !absl::IsAlreadyExists(put)) co_return InStore(put);
    stored = co_await store_->Get(name, 0, 0);
  }
  if (!stored.ok()) co_return InStore(absl::UnavailableError(Message(stored.status())));
  if (stored->view() == text) co_return absl::OkStatus();
  co_return InStore(absl::AlreadyExistsError(
      Url(CommitName(number)) +
      " was written by another program, or by a copy of this cluster or directory. Nothing more "
      "is uploaded to this table, or deleted from it; 'vlog archive repair' gives the log a table "
      "of its own"));
}

Task<StatusOr<pb::File>> Table::PutFile(uint64_t commit, DataFile file) {
  file.entry.set_path(DataName(commit, file.entry.begin(), file.digest));
  Status put = co_await Put(file.entry.path(), std::move(file.bytes));
  VLOG_CO_RETURN_IF_ERROR(put);
  co_return std::move(file.entry);
}

Task<StatusOr<Listing>> Table::ListSizes(std::string folder) {
  StatusOr<Listing> listing = co_await store_->List(name_ + "/" + folder);
  if (!listing.ok()) co_return InStore(listing.status());
  co_return listing;
}

Task<StatusOr<std::vector<std::string>>> Table::List(std::string folder) {
  StatusOr<Listing> listing = co_await ListSizes(std::move(folder));
  VLOG_CO_RETURN_IF_ERROR(listing);
  std::vector<std::string> names;
  for (const auto& [name, size] : *listing) names.push_back(name);
  co_return names;
}

Task<bool> Table::IsUnfinished() {
  StatusOr<Listing> files = co_await ListSizes("data/");
  if (!files.ok()) co_return false;
  std::string name = files->empty() ? kTableMarker : kUnfinishedMarker;
  StatusOr<Bytes> marker = co_await Get(name);
  co_return marker.ok();
}

Task<Status> Table::Delete(std::string object) {
  Status deleted = co_await store_->Delete(name_ + "/" + object);
  co_return InStore(deleted);
}

Task<StatusOr<pb::Commit>> Table::ReadCommit(uint64_t number, std::string* digest) {
  return RereadIfCorrupt([=, this, expected = *digest] {
    *digest = expected;
    return ReadCommitOnce(number, digest);
  });
}

Task<StatusOr<pb::Commit>> Table::ReadCommitOnce(uint64_t number, std::string* digest) {
  StatusOr<Bytes> text = co_await Get(CommitName(number));
  VLOG_CO_RETURN_IF_ERROR(text);
  std::string found = Sha256(text->view());
  if (digest->empty()) *digest = found;
  StatusOr<pb::Commit> commit =
      absl::DataLossError("its SHA-256 does not match the recorded digest");
  if (found == *digest) commit = ParseCommit(text->view());
  if (commit.ok() && commit->number() != number)
    commit = absl::DataLossError("its commit number does not match its file name");
  if (!commit.ok()) co_return Corrupt(commit.status(), CommitName(number));
  co_return commit;
}

Task<StatusOr<std::optional<pb::State>>> Table::ReadState(uint64_t number, std::string digest) {
  using Result = StatusOr<std::optional<pb::State>>;
  StatusOr<Bytes> data = co_await Get(StateName(number));
  if (absl::IsDataLoss(data.status())) co_return std::optional<pb::State>();
  VLOG_CO_RETURN_IF_ERROR(data);
  auto parse = [data = *data, digest]() -> Result {
    pb::State state;
    bool whole = Sha256(data.view()) == digest &&
                 state.ParseFromArray(data.data(), static_cast<int>(data.size()));
    return whole ? std::optional(std::move(state)) : std::nullopt;
  };
  co_return co_await Compute<Result>(std::move(parse));
}

// Reads commits backwards, up to the known state, a checkpoint or the first commit.
Task<Status> Table::ReadBack(uint64_t number, std::string digest) {
  std::deque<Read> commits;
  std::optional<pb::State> base;
  for (;; --number) {
    StatusOr<pb::Commit> commit = co_await ReadCommit(number, &digest);
    VLOG_CO_RETURN_IF_ERROR(commit);
    commits.push_front({*commit, std::exchange(digest, commit->previous())});
    if (number == 0 || (!state_.digest().empty() && number == state_.number() + 1)) break;
    if (commit->state_digest().empty()) continue;
    StatusOr<std::optional<pb::State>> read =
        co_await ReadState(number - 1, commit->state_digest());
    VLOG_CO_RETURN_IF_ERROR(read);
    base = *std::move(read);
    if (base) break;
  }
  if (base) state_ = *std::move(base);
  for (const Read& read : commits) {
    Status applied = Apply(read.commit, read.digest, &state_);
    if (!applied.ok()) co_return Corrupt(applied, CommitName(read.commit.number()));
  }
  co_return absl::OkStatus();
}

Task<Status> Table::Advance(uint64_t number, std::string digest) {
  while (state_.digest().empty() || state_.number() < number) {
    if (advancing_) {
      Status waited = co_await advance_ended_.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
      if (!advancing_ && absl::IsUnavailable(advanced_)) co_return advanced_;
      continue;
    }
    advancing_ = true;
    advanced_ = co_await ReadBack(number, digest);
    advancing_ = false;
    advance_ended_.NotifyAll();
    VLOG_CO_RETURN_IF_ERROR(advanced_);
  }
  co_return absl::OkStatus();
}

Task<Status> Table::AdvanceToNewest() {
  StatusOr<std::vector<std::string>> names = co_await List("_delta_log/");
  VLOG_CO_RETURN_IF_ERROR(names);
  std::optional<uint64_t> newest;
  for (const std::string& name : *names) {
    if (!name.ends_with(".json") && !name.ends_with(".parquet")) continue;
    newest = std::max(newest, NumberOf(name));
  }
  if (!newest)
    co_return InStore(absl::NotFoundError(
        Url("") + " has no commit in its Delta log, so it is not a readable archive table"));
  co_return co_await Advance(*newest, std::string());
}

}  // namespace vlog::archive
