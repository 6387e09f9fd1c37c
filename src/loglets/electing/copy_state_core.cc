#include "loglets/electing/copy_state_core.h"

#include <algorithm>

#include "base/check.h"

namespace vlog::loglets::electing {
namespace {

constexpr uint8_t kFormatVersion = 1;

}  // namespace

storage::Entry CopyState::BeginEntry(Offset begin, Offset end) {
  storage::Entry entry;
  entry.type = kCopyBeginEntry;
  PutFixed(&entry.meta, begin.value());
  PutFixed(&entry.meta, end.value());
  return entry;
}

storage::Entry CopyState::BatchEntry(uint64_t position, const StoredBatch& stored) {
  storage::Entry entry;
  entry.type = kCopyBatchEntry;
  entry.first = position;
  entry.count = stored.batch.header.count;
  PutFixed(&entry.meta, stored.first.value());
  entry.meta += EncodeBatchHeader(stored.batch.header);
  entry.payload = stored.batch.body;
  entry.payload_crc = stored.batch.body_crc;
  return entry;
}

storage::Entry CopyState::TrimEntry(Offset to) {
  storage::Entry entry;
  entry.type = kCopyTrimEntry;
  PutFixed(&entry.meta, to.value());
  return entry;
}

StatusOr<StoredBatch> CopyState::ToBatch(const storage::Entry& entry) {
  Decoder in(entry.meta);
  StoredBatch stored;
  stored.first = Offset(in.Fixed<uint64_t>());
  StatusOr<BatchHeader> header = DecodeBatchHeader(in.Raw(kBatchHeaderBytes));
  bool valid = entry.type == kCopyBatchEntry && in.done() && header.ok() &&
               header->count == entry.count && entry.count > 0;
  if (!valid) return absl::DataLossError("malformed batch in a replica of a sealed loglet");
  stored.batch = {*header, entry.payload, entry.payload_crc};
  return stored;
}

Status CopyState::Check(const storage::Entry& entry) const {
  bool known = entry.type >= kCopyBeginEntry && entry.type <= kCopyTrimEntry;
  if (!known) {
    return absl::InvalidArgumentError(absl::StrCat(
        "entry of type ", entry.type,
        " in a replica of a sealed loglet; was this directory written by a newer version?"));
  }
  return entry.type == kCopyBatchEntry ? ToBatch(entry).status() : absl::OkStatus();
}

void CopyState::Apply(const storage::Entry& entry) {
  if (entry.type == kCopyBatchEntry) {
    end_position_ = std::max(end_position_, entry.first + entry.count);
    StatusOr<StoredBatch> stored = ToBatch(entry);
    VLOG_CHECK(stored.ok(), "a batch entry holds a batch");
    if (!begun() || stored->first != tail_ || whole()) return;
    map_.Append(batches_++, tail_, entry.count, entry.first, entry.count);
    tail_ += entry.count;
    return;
  }
  Decoder in(entry.meta);
  Offset to(in.Fixed<uint64_t>());
  if (entry.type == kCopyBeginEntry) {
    end_ = Offset(in.Fixed<uint64_t>());
    if (to <= tail_) return;
    // All that it has is trimmed elsewhere.
    map_ = LogMap();
    trim_ = tail_ = to;
  } else {
    trim_ = std::max(trim_, std::min(to, tail_));
    if (std::optional<LogMap::Run> run = map_.FindOffset(trim_)) {
      map_.ForgetBelow(run->index);
    } else if (trim_ == tail_) {
      map_ = LogMap();
    }
  }
  VLOG_CHECK(in.done(), "an entry of a copy says where");
}

uint64_t CopyState::trim() const {
  return trim_ < tail_ ? Find(trim_, tail_).first : end_position_;
}

std::pair<uint64_t, uint64_t> CopyState::Find(Offset from, Offset to) const {
  std::optional<LogMap::Run> run = map_.FindOffset(from);
  VLOG_CHECK(run.has_value(), "what is held has a place");
  uint64_t end = run->position + (std::min(to, run->end_offset) - run->offset);
  return {run->position + (from - run->offset), end};
}

std::pair<uint64_t, uint64_t> CopyState::NextStored(uint64_t from) const {
  for (Offset at = trim_; at < tail_;) {
    auto [begin, end] = Find(at, tail_);
    if (end > from) return {std::max(begin, from), end};
    at += end - begin;
  }
  return {from, from};
}

std::string CopyState::Encode() const {
  std::string out;
  PutFixed(&out, kFormatVersion);
  PutFixed(&out, static_cast<uint8_t>(begun()));
  PutFixed(&out, end_.value_or(Offset()).value());
  PutFixed(&out, trim_.value());
  PutFixed(&out, tail_.value());
  PutFixed(&out, end_position_);
  PutFixed(&out, batches_);
  map_.EncodeTo(&out);
  return out;
}

Status CopyState::Decode(std::string_view data) {
  Decoder in(data);
  auto version = in.Fixed<uint8_t>();
  if (in.ok() && version != kFormatVersion) {
    return absl::InvalidArgumentError(absl::StrCat("replica of a sealed loglet in format ", version,
                                                   " is not supported; this program reads format ",
                                                   kFormatVersion));
  }
  bool begun = in.Fixed<uint8_t>() != 0;
  Offset end(in.Fixed<uint64_t>());
  if (begun) end_ = end;
  trim_ = Offset(in.Fixed<uint64_t>());
  tail_ = Offset(in.Fixed<uint64_t>());
  end_position_ = in.Fixed<uint64_t>();
  batches_ = in.Fixed<uint64_t>();
  map_ = LogMap::Decode(in);
  return in.done() ? absl::OkStatus() : absl::DataLossError("malformed replica of a sealed loglet");
}

void CopyState::CheckInvariants() const {
  VLOG_CHECK(trim_ <= tail_, "only what is held is trimmed");
  VLOG_CHECK(!begun() || tail_ <= *end_, "nothing above the loglet's end is held");
  VLOG_CHECK(trim() <= end_position_, "what is held was written");
  VLOG_CHECK(trim_ == tail_ || map_.FindOffset(trim_).has_value(), "what is held has a place");
}

Remains RemainsOfCopy(const CopyState* copy) {
  Remains remains;
  remains.trim = copy->trim_point();
  remains.committed = remains.tail = copy->tail();
  remains.find = [copy](Offset from, Offset to) {
    auto [begin, end] = copy->Find(from, to);
    return Remains::Place{begin, end};
  };
  remains.to_batch = [](const storage::Entry& entry) -> std::optional<StoredBatch> {
    StatusOr<StoredBatch> batch = CopyState::ToBatch(entry);
    if (!batch.ok()) return std::nullopt;
    return *std::move(batch);
  };
  return remains;
}

}  // namespace vlog::loglets::electing
