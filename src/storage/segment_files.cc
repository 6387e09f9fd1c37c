#include "storage/segment_files.h"

#include <algorithm>
#include <charconv>
#include <tuple>

#include "absl/strings/str_format.h"
#include "storage/atomic_file.h"

namespace vlog::storage {
namespace {

constexpr uint64_t kZeroBlock = 1 << 20;

std::string StemOf(const PackName& name) {
  if (name.generation == 0) return absl::StrFormat("%016x", name.first);
  return absl::StrFormat("%016x-%016x-%x", name.first, name.last, name.generation);
}

std::string DataFileOf(const PackName& name) {
  return StemOf(name) + (name.generation == 0 ? ".seg" : ".pack");
}

std::string IndexFileOf(const PackName& name) { return StemOf(name) + ".idx"; }

// The numbers with which a file name begins. The caller checks the rest.
PackName ParseStem(const std::string& file) {
  PackName name;
  const char* at = file.data();
  const char* end = at + file.size();
  for (uint64_t* number : {&name.first, &name.last, &name.generation}) {
    at = std::from_chars(at, end, *number, 16).ptr;
    if (at == end || *at++ != '-') break;
  }
  if (name.generation == 0) name.last = name.first;
  return name;
}

}  // namespace

PackName SegmentFiles::NameOf(uint64_t segment) const {
  auto pack = packs_.find(segment);
  return pack == packs_.end() ? PackName{segment, segment, 0} : pack->second;
}

std::string SegmentFiles::Name(uint64_t segment) const {
  return directory_ + "/" + DataFileOf(NameOf(segment));
}

std::string SegmentFiles::IndexNameOf(uint64_t segment) const {
  return IndexFileOf(NameOf(segment));
}

std::string SegmentFiles::DataNameOf(uint64_t segment) const { return DataFileOf(NameOf(segment)); }

std::string SegmentFiles::SpareFile(size_t number) {
  return number == 0 ? "spare" : absl::StrCat("spare-", number + 1);
}

std::string SegmentFiles::CheckpointName(size_t number) {
  return absl::StrCat("checkpoint-", number + 1, ".idx");
}

Task<StatusOr<std::vector<uint64_t>>> SegmentFiles::List(bool read_only) {
  StatusOr<std::vector<std::string>> names = co_await env_.disk().List(directory_);
  VLOG_CO_RETURN_IF_ERROR(names);
  std::vector<PackName> found;
  for (const std::string& name : *names) {
    if (DataFileOf(ParseStem(name)) == name) found.push_back(ParseStem(name));
    for (size_t number = 0; number < kMostSpares; ++number) {
      if (name == SpareFile(number)) spares_.insert(number);
    }
  }
  // Ranges are nested or disjoint, so this puts each file before those that it supersedes.
  std::sort(found.begin(), found.end(), [](const PackName& a, const PackName& b) {
    return std::tie(a.first, b.generation) < std::tie(b.first, a.generation);
  });
  std::vector<uint64_t> segments;
  std::vector<std::string> leftovers;
  packs_.clear();
  for (const PackName& name : found) {
    if (!segments.empty() && name.first <= LastOf(segments.back())) {
      leftovers.push_back(IndexFileOf(name));
      leftovers.push_back(DataFileOf(name));
      continue;
    }
    segments.push_back(name.first);
    if (name.generation > 0) packs_[name.first] = name;
  }
  if (read_only) co_return segments;
  for (const std::string& name : *names) {
    PackName stem = ParseStem(name);
    bool orphan = stem.generation > 0 && name == IndexFileOf(stem) && NameOf(stem.first) != stem;
    if (!orphan && !name.ends_with(".new")) continue;
    Status removed = co_await RemoveIfThere(name);
    VLOG_CO_RETURN_IF_ERROR(removed);
  }
  if (!leftovers.empty()) {
    Status removed = co_await RemoveSuperseded(std::move(leftovers));
    VLOG_CO_RETURN_IF_ERROR(removed);
  }
  co_return segments;
}

Task<Status> SegmentFiles::RemoveIfThere(std::string file) {
  Status removed = co_await env_.disk().Remove(directory_ + "/" + file);
  co_return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

Task<StatusOr<std::shared_ptr<env::File>>> SegmentFiles::Open(uint64_t segment,
                                                              env::OpenMode mode) {
  return env_.disk().Open(Name(segment), mode);
}

Task<Status> SegmentFiles::WriteZeros(std::shared_ptr<env::File> file, uint64_t from, uint64_t to) {
  Bytes zeros(std::string(std::min(kZeroBlock, to - from), '\0'));
  while (from < to) {
    uint64_t length = std::min<uint64_t>(zeros.size(), to - from);
    BytesList data(1, zeros.Slice(0, length));
    Status written = co_await file->Write(from, std::move(data), env::Durability::kSynced);
    VLOG_CO_RETURN_IF_ERROR(written);
    from += length;
  }
  co_return absl::OkStatus();
}

// What is renamed replaces whatever has the name. If that is a segment, the folder was listed
// wrong.
Task<Status> SegmentFiles::CheckFree(std::string name) {
  StatusOr<std::shared_ptr<env::File>> there =
      co_await env_.disk().Open(name, env::OpenMode::kRead);
  if (absl::IsNotFound(there.status())) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(there);
  co_return absl::InternalError(
      env_.disk().RootName() + "/" + name +
      " exists but was missing from the directory listing; check the file system");
}

Task<Status> SegmentFiles::Make(uint64_t segment) {
  if (named_ != segment) {
    Status named = co_await GiveFile(Name(segment));
    VLOG_CO_RETURN_IF_ERROR(named);
    named_ = segment;
  }
  co_return co_await env_.disk().SyncDirectory(directory_);
}

Task<Status> SegmentFiles::GiveFile(std::string name) {
  Status free = co_await CheckFree(name);
  VLOG_CO_RETURN_IF_ERROR(free);
  if (!spares_.empty()) {
    size_t number = *spares_.rbegin();
    std::string from = directory_ + "/" + SpareFile(number);
    // A spare of another size is left from a time with another segment size.
    StatusOr<std::shared_ptr<env::File>> spare =
        co_await env_.disk().Open(from, env::OpenMode::kRead);
    VLOG_CO_RETURN_IF_ERROR(spare);
    StatusOr<uint64_t> size = co_await (*spare)->Size();
    VLOG_CO_RETURN_IF_ERROR(size);
    spares_.erase(number);
    if (*size <= segment_bytes_) co_return co_await env_.disk().Rename(from, name);
    Status removed = co_await env_.disk().Remove(from);
    VLOG_CO_RETURN_IF_ERROR(removed);
  }
  StatusOr<std::shared_ptr<env::File>> file = co_await CreateTemporary(env_, name + ".new");
  VLOG_CO_RETURN_IF_ERROR(file);
  Status done = co_await WriteZeros(*file, 0, std::min(first_stretch(), segment_bytes_));
  if (done.ok()) co_return co_await env_.disk().Rename(name + ".new", name);
  Status removed = co_await env_.disk().Remove(name + ".new");
  co_return removed.ok() ? done : Annotate(done, "and " + Message(removed));
}

Task<Status> SegmentFiles::DropSpare() {
  return RemoveIfThere(SpareFile(spares_.extract(*spares_.rbegin()).value()));
}

Task<Status> SegmentFiles::Discard(uint64_t segment, size_t spares) {
  std::string name = Name(segment);
  std::string index = IndexNameOf(segment);
  bool is_pack = packs_.erase(segment) > 0;
  Status done;
  if (spares_.size() < std::min(spares, kMostSpares) && !is_pack) {
    size_t number = 0;
    while (spares_.contains(number)) ++number;
    done = co_await env_.disk().Rename(name, directory_ + "/" + SpareFile(number));
    if (done.ok()) spares_.insert(number);
  } else {
    done = co_await env_.disk().Remove(name);
  }
  VLOG_CO_RETURN_IF_ERROR(done);
  done = co_await RemoveIfThere(std::move(index));
  VLOG_CO_RETURN_IF_ERROR(done);
  co_return co_await env_.disk().SyncDirectory(directory_);
}

PackName SegmentFiles::NextPack(const std::vector<uint64_t>& inputs) const {
  PackName pack{inputs.front(), LastOf(inputs.back()), 1};
  for (uint64_t input : inputs) {
    pack.generation = std::max(pack.generation, NameOf(input).generation + 1);
  }
  return pack;
}

Task<StatusOr<std::shared_ptr<env::File>>> SegmentFiles::CreatePack(PackName pack) {
  return CreateTemporary(env_, directory_ + "/" + DataFileOf(pack) + ".new");
}

// What cannot be removed now is removed by the next List().
Task<void> SegmentFiles::DropPack(PackName pack) {
  (void)co_await RemoveIfThere(DataFileOf(pack) + ".new");
  (void)co_await RemoveIfThere(IndexFileOf(pack));
}

Task<Status> SegmentFiles::PublishPack(PackName pack, std::string index) {
  Status indexed =
      co_await ReplaceFile(env_, directory_ + "/" + IndexFileOf(pack), std::move(index));
  VLOG_CO_RETURN_IF_ERROR(indexed);
  std::string name = directory_ + "/" + DataFileOf(pack);
  co_return co_await env_.disk().Rename(name + ".new", name);
}

std::vector<std::string> SegmentFiles::AdoptPack(const PackName& pack,
                                                 const std::vector<uint64_t>& inputs) {
  std::vector<std::string> names;
  for (uint64_t input : inputs) {
    names.push_back(IndexNameOf(input));
    names.push_back(DataFileOf(NameOf(input)));
    packs_.erase(input);
  }
  packs_[pack.first] = pack;
  return names;
}

Task<Status> SegmentFiles::RemoveSuperseded(std::vector<std::string> names) {
  Status done = co_await env_.disk().SyncDirectory(directory_);
  VLOG_CO_RETURN_IF_ERROR(done);
  for (std::string& name : names) {
    done = co_await RemoveIfThere(std::move(name));
    VLOG_CO_RETURN_IF_ERROR(done);
  }
  co_return co_await env_.disk().SyncDirectory(directory_);
}

Task<StatusOr<bool>> SegmentFiles::GrowReserve() {
  std::string name = directory_ + "/reserve";
  StatusOr<std::shared_ptr<env::File>> file =
      co_await env_.disk().Open(name, env::OpenMode::kReadWrite);
  if (absl::IsNotFound(file.status()))
    file = co_await env_.disk().Open(name, env::OpenMode::kCreate);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<uint64_t> size = co_await (*file)->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  if (*size >= segment_bytes_ / 2) co_return true;
  Status grown =
      co_await WriteZeros(*file, *size, std::min(*size + kZeroBlock, segment_bytes_ / 2));
  VLOG_CO_RETURN_IF_ERROR(grown);
  co_return false;
}

Task<Status> SegmentFiles::WriteIndex(uint64_t segment, std::string contents) {
  return ReplaceFile(env_, directory_ + "/" + IndexNameOf(segment), std::move(contents));
}

Task<StatusOr<Bytes>> SegmentFiles::ReadIndex(uint64_t segment) {
  return ReadWhole(directory_ + "/" + IndexNameOf(segment));
}

Task<Status> SegmentFiles::WriteCheckpoint(size_t number, std::string contents) {
  return ReplaceFile(env_, directory_ + "/" + CheckpointName(number), std::move(contents));
}

Task<Status> SegmentFiles::WriteCheckpointInstead(size_t number, std::string contents) {
  Status removed = co_await RemoveIfThere(CheckpointName(number));
  VLOG_CO_RETURN_IF_ERROR(removed);
  co_return co_await WriteCheckpoint(number, std::move(contents));
}

Task<StatusOr<Bytes>> SegmentFiles::ReadCheckpoint(size_t number) {
  return ReadWhole(directory_ + "/" + CheckpointName(number));
}

Task<StatusOr<Bytes>> SegmentFiles::ReadWhole(std::string name) {
  StatusOr<std::shared_ptr<env::File>> file = co_await env_.disk().Open(name, env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<uint64_t> size = co_await (*file)->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  co_return co_await (*file)->Read(0, *size);
}

}  // namespace vlog::storage
