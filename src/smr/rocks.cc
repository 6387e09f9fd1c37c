#include "smr/rocks.h"

#include <rocksdb/snapshot.h>

#include <optional>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog::smr {
namespace {

constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kBatchBytes = 1 << 20;

// An image: for each key {length of the key without the prefix, length of the value, checksum, key,
// value}, in their order, then {kEnd, 0, checksum}. A checksum covers all bytes before it, so that
// no length is believed that was damaged.
constexpr uint32_t kEnd = UINT32_MAX;
constexpr size_t kLengthsBytes = 2 * sizeof(uint32_t);
constexpr size_t kHeaderBytes = kLengthsBytes + sizeof(uint32_t);

std::string_view View(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }
rocksdb::Slice Slice(std::string_view view) { return {view.data(), view.size()}; }

// Reads what is there now, or at the snapshot, without driving out of the cache what others need.
rocksdb::ReadOptions Scan(const rocksdb::Snapshot* snapshot) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  options.total_order_seek = true;
  options.fill_cache = false;
  return options;
}

class RocksImage final : public Image {
 public:
  RocksImage(rocksdb::DB* db, const std::string& prefix)
      : db_(db), prefix_(prefix), next_(prefix), snapshot_(db) {}

  StatusOr<std::string> Next() override {
    if (buffer_.size() - told_ < kPieceBytes && !complete_) {
      Status read = ReadOn();
      VLOG_RETURN_IF_ERROR(read);
    }
    std::string piece = buffer_.substr(told_, kPieceBytes);
    told_ += piece.size();
    return piece;
  }

 private:
  // An iterator would keep files and memory of RocksDB for as long as it lives, and an image takes
  // its time: each piece has its own.
  Status ReadOn() {
    buffer_.erase(0, told_);
    told_ = 0;
    std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(Scan(snapshot_.snapshot())));
    for (at->Seek(next_); at->Valid() && at->key().starts_with(prefix_); at->Next()) {
      if (buffer_.size() >= kPieceBytes) return absl::OkStatus();
      next_ = at->key().ToString();
      std::string_view key = std::string_view(next_).substr(prefix_.size());
      AddHeader(static_cast<uint32_t>(key.size()), static_cast<uint32_t>(at->value().size()));
      Add(key);
      Add(View(at->value()));
      next_ += '\0';  // the first key behind it
    }
    if (!at->status().ok()) return FromRocks(at->status());
    AddHeader(kEnd, 0);
    complete_ = true;
    return absl::OkStatus();
  }

  void AddHeader(uint32_t key, uint32_t value) {
    std::string lengths;
    PutFixed(&lengths, key);
    PutFixed(&lengths, value);
    Add(lengths);
    std::string checksum;
    PutFixed(&checksum, checksum_);
    Add(checksum);
  }

  void Add(std::string_view bytes) {
    checksum_ = Crc32c(bytes, checksum_);
    buffer_ += bytes;
  }

  rocksdb::DB* db_;
  std::string prefix_;
  std::string next_;  // where to read on
  rocksdb::ManagedSnapshot snapshot_;
  std::string buffer_;
  size_t told_ = 0;  // of the buffer
  bool complete_ = false;
  uint32_t checksum_ = 0;
};

class ImageReader {
 public:
  struct Entry {
    std::string_view key;  // both until the next call
    std::string_view value;
  };

  explicit ImageReader(Image& image) : image_(image) {}

  // None: that was all.
  StatusOr<std::optional<Entry>> Next() {
    StatusOr<std::string_view> header = Read(kHeaderBytes);
    VLOG_RETURN_IF_ERROR(header);
    checksum_ = Crc32c(header->substr(0, kLengthsBytes), checksum_);
    Decoder in(*header);
    auto key = in.Fixed<uint32_t>();
    auto value = in.Fixed<uint32_t>();
    if (in.Fixed<uint32_t>() != checksum_)
      return absl::DataLossError("the RocksDB snapshot is corrupt: checksum mismatch");
    checksum_ = Crc32c(header->substr(kLengthsBytes), checksum_);
    if (key == kEnd) {
      StatusOr<std::string> more = image_.Next();
      VLOG_RETURN_IF_ERROR(more);
      if (read_ == buffer_.size() && more->empty()) return std::optional<Entry>();
      return absl::DataLossError("the RocksDB snapshot has data after its end marker");
    }
    StatusOr<std::string_view> body = Read(size_t{key} + value);
    VLOG_RETURN_IF_ERROR(body);
    checksum_ = Crc32c(*body, checksum_);
    return std::optional<Entry>({body->substr(0, key), body->substr(key)});
  }

 private:
  StatusOr<std::string_view> Read(size_t length) {
    while (buffer_.size() - read_ < length) {
      buffer_.erase(0, std::exchange(read_, 0));
      StatusOr<std::string> piece = image_.Next();
      VLOG_RETURN_IF_ERROR(piece);
      if (piece->empty()) return absl::DataLossError("the snapshot is truncated");
      buffer_ += *piece;
    }
    read_ += length;
    return std::string_view(buffer_).substr(read_ - length, length);
  }

  Image& image_;
  std::string buffer_;
  size_t read_ = 0;  // of the buffer
  uint32_t checksum_ = 0;
};

// The first key behind all that begin with `prefix`; "" if there is none.
std::string Behind(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xFF') prefix.pop_back();
  if (!prefix.empty()) prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

}  // namespace

Status FromRocks(const rocksdb::Status& status) {
  using rocksdb::Status;
  if (status.ok()) return absl::OkStatus();
  auto as = [&](absl::StatusCode code) { return absl::Status(code, status.ToString()); };
  switch (status.subcode()) {
    case Status::kNoSpace:
    case Status::kSpaceLimit:
    case Status::kMemoryLimit:
      return as(absl::StatusCode::kResourceExhausted);
    default:
      break;
  }
  switch (status.code()) {
    case Status::kNotFound:
      return as(absl::StatusCode::kNotFound);
    case Status::kCorruption:
      return as(absl::StatusCode::kDataLoss);
    case Status::kNotSupported:
    case Status::kInvalidArgument:
      return as(absl::StatusCode::kInvalidArgument);
    case Status::kIOError:
    case Status::kIncomplete:
    case Status::kTimedOut:
    case Status::kBusy:
    case Status::kTryAgain:
      return as(absl::StatusCode::kUnavailable);
    case Status::kAborted:
      return as(absl::StatusCode::kAborted);
    case Status::kShutdownInProgress:
      return as(absl::StatusCode::kCancelled);
    default:
      return as(absl::StatusCode::kInternal);
  }
}

rocksdb::WriteOptions WithoutWal() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

StatusOr<Rows> ReadRows(rocksdb::DB* db, const std::string& prefix) {
  rocksdb::Options options = db->GetOptions();
  if (options.inplace_update_support) {
    return absl::InvalidArgumentError(
        "turn off RocksDB's inplace_update_support: a snapshot would contain later writes");
  }
  if (options.row_cache != nullptr) {
    return absl::InvalidArgumentError(
        "turn off RocksDB's row_cache: it can return keys that loading a snapshot has removed");
  }
  rocksdb::Status resumed = db->Resume();
  if (!resumed.ok() && !resumed.IsNotSupported()) return FromRocks(resumed);
  Rows rows;
  std::unique_ptr<rocksdb::Iterator> at(db->NewIterator(Scan(nullptr)));
  for (at->Seek(prefix); at->Valid() && at->key().starts_with(prefix); at->Next()) {
    rows[at->key().ToString().substr(prefix.size())] = at->value().ToString();
  }
  if (!at->status().ok()) return FromRocks(at->status());
  return rows;
}

void PutRows(const Rows& changed, const std::string& prefix, rocksdb::WriteBatchWithIndex* batch) {
  for (const auto& [name, value] : changed) {
    if (value.empty()) {
      batch->Delete(prefix + name);
    } else {
      batch->Put(prefix + name, value);
    }
  }
}

Status PersistRocks(rocksdb::DB* db) {
  constexpr int kMicrosBetweenLooks = 1000;
  for (;;) {
    rocksdb::Status flushed = db->Flush(rocksdb::FlushOptions());
    if (!flushed.ok()) return FromRocks(flushed);
    uint64_t under_way = 0;
    if (!db->GetIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &under_way)) {
      return absl::InternalError(
          "cannot check durability: RocksDB did not report its number of unflushed memtables");
    }
    if (under_way == 0) return absl::OkStatus();
    db->GetEnv()->SleepForMicroseconds(kMicrosBetweenLooks);
  }
}

std::unique_ptr<Image> FreezeRocks(rocksdb::DB* db, const std::string& prefix) {
  return std::make_unique<RocksImage>(db, prefix);
}

Status LoadRocks(rocksdb::DB* db, const std::string& prefix, Image& image) {
  std::string end = Behind(prefix);
  if (end.empty())
    return absl::InvalidArgumentError(
        "the key prefix must not be empty or consist only of 0xFF bytes");
  rocksdb::WriteBatch batch;
  rocksdb::Status done = batch.DeleteRange(prefix, end);
  ImageReader reader(image);
  while (done.ok()) {
    StatusOr<std::optional<ImageReader::Entry>> entry = reader.Next();
    VLOG_RETURN_IF_ERROR(entry);
    if (!*entry) return FromRocks(db->Write(WithoutWal(), &batch));
    done = batch.Put(prefix + std::string((*entry)->key), Slice((*entry)->value));
    if (!done.ok() || batch.GetDataSize() < kBatchBytes) continue;
    done = db->Write(WithoutWal(), &batch);
    batch.Clear();
  }
  return FromRocks(done);
}

}  // namespace vlog::smr
