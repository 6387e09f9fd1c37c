#include "loglets/on_nodes/patch_state_core.h"

#include <algorithm>

#include "base/coding.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr uint8_t kPatchFormat = 2;
enum PatchEntryType : uint16_t { kPatchSkip = 2, kPatchBatch = 4, kPatchTrim = 5 };
constexpr size_t kSequencerIdBytes = 3 * sizeof(uint64_t);

}  // namespace

storage::Entry PatchState::BatchEntry(const StoredBatch& stored) {
  storage::Entry entry;
  entry.type = kPatchBatch;
  entry.first = stored.first.value();
  entry.count = stored.batch.header.count;
  PutBatchHeader(&entry.meta, stored.batch.header);
  PutFixed(&entry.meta, entry.first);  // the known tail
  entry.meta.append(kSequencerIdBytes, '\0');
  entry.payload = stored.batch.body;
  entry.payload_crc = stored.batch.body_crc;
  return entry;
}

storage::Entry PatchState::TrimEntry(Offset to) {
  storage::Entry entry;
  entry.type = kPatchTrim;
  entry.first = to.value();
  PutFixed(&entry.meta, entry.first);  // the known tail
  return entry;
}

storage::Entry PatchState::SkipEntry(Offset to) {
  storage::Entry entry = TrimEntry(to);
  entry.type = kPatchSkip;
  return entry;
}

std::optional<StoredBatch> PatchState::ToBatch(const storage::Entry& entry) {
  auto header = DecodeBatchHeader(std::string_view(entry.meta).substr(0, kBatchHeaderBytes));
  if (!header.ok()) return std::nullopt;
  return StoredBatch{Offset(entry.first), {*header, entry.payload, entry.payload_crc}};
}

void PatchState::Apply(const storage::Entry& entry) {
  if (entry.type == kPatchTrim) {
    trim_ = std::max(trim_, entry.first);
    gaps_.Remove(0, trim_);
    return;
  }
  SkipTo(entry.first);
  end_ = std::max(end_, entry.first + entry.count);
}

void PatchState::SkipTo(uint64_t end) {
  gaps_.Add(std::max(trim_, end_), end);
  end_ = std::max(end_, end);
}

std::pair<uint64_t, uint64_t> PatchState::NextStored(uint64_t from) const {
  from = gaps_.NextOutside(std::max(from, trim_));
  if (from >= end_) return {UINT64_MAX, UINT64_MAX};
  return {from, std::min(gaps_.NextInside(from), end_)};
}

std::string PatchState::Encode() const {
  std::string out;
  PutFixed(&out, kPatchFormat);
  for (uint64_t position : {trim_, end_, /*known=*/trim_, /*possible=*/uint64_t{0}})
    PutFixed(&out, position);
  PutFixed(&out, uint16_t{0});  // not sealed
  PutString(&out, "");          // no proposal
  out.append(1 + kSequencerIdBytes, '\0');
  for (const auto& [from, to] : gaps_.ranges()) {
    PutFixed(&out, from);
    PutFixed(&out, to);
  }
  return out;
}

Status PatchState::Decode(std::string_view data) {
  Decoder in(data);
  if (in.Fixed<uint8_t>() != kPatchFormat && in.ok()) {
    return absl::InvalidArgumentError(
        "a newer version wrote this replica's repair data; use that version");
  }
  trim_ = in.Fixed<uint64_t>();
  end_ = in.Fixed<uint64_t>();
  in.Raw(2 * sizeof(uint64_t) + sizeof(uint16_t));
  in.String();
  in.Raw(1 + kSequencerIdBytes);
  while (in.ok() && in.remaining() > 0) {
    auto from = in.Fixed<uint64_t>();
    gaps_.Add(from, in.Fixed<uint64_t>());
  }
  return in.ok() ? absl::OkStatus() : absl::DataLossError("malformed repair data of a replica");
}

}  // namespace vlog::loglets::on_nodes
