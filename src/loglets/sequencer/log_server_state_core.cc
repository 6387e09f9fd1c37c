#include "loglets/sequencer/log_server_state_core.h"

#include <algorithm>

#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "loglets/on_nodes/patch_state_core.h"
#include "loglets/sequencer/bundle_core.h"

namespace vlog::loglets::sequencer {
namespace {

// Format 3 differs only in that the stream has bundles, which older versions must refuse.
constexpr uint8_t kFormatVersion = 3;
constexpr uint8_t kUnbundledFormat = 2;
constexpr size_t kSourceBytes = 4 * sizeof(uint64_t);  // known tail, sequencer
// In the first format a sequencer had no disk.
constexpr size_t kOldSourceBytes = 3 * sizeof(uint64_t);

Status OtherFormat(const std::string& what, uint32_t format) {
  bool older = format < kFormatVersion;
  return absl::InvalidArgumentError(absl::StrCat(
      what, " in format ", format, " was written by ", older ? "an older" : "a newer",
      " version of this program, which reads format ", kFormatVersion,
      ": start the node with that ",
      "version again, or give it an empty directory ('vlogd --init') and run 'vlog replace-disk' ",
      "while the other replicas are available"));
}

}  // namespace

storage::Entry LogServerState::BatchEntry(LogServerEntryType type, const PlacedBatch& placed,
                                          Offset known, SequencerId sequencer) {
  storage::Entry entry;
  entry.type = type;
  entry.first = placed.first.value();
  entry.count = placed.batch.header.count;
  entry.meta.reserve(kBatchHeaderBytes + kSourceBytes);
  PutBatchHeader(&entry.meta, placed.batch.header);
  PutFixed(&entry.meta, known.value());
  PutFixed(&entry.meta, sequencer.node.value());
  PutFixed(&entry.meta, sequencer.incarnation.value());
  PutFixed(&entry.meta, sequencer.disk.value());
  entry.payload = placed.batch.body;
  entry.payload_crc = placed.batch.body_crc;
  return entry;
}

storage::Entry LogServerState::BundleEntry(std::span<const PlacedBatch> batches, Offset known,
                                           SequencerId sequencer) {
  storage::Entry entry = BatchEntry(kBundleEntry, batches.front(), known, sequencer);
  entry.count = static_cast<uint32_t>(batches.back().end() - batches.front().first);
  entry.payload = Bytes(EncodeBundle(batches));
  entry.payload_crc = Crc32c(entry.payload.view());
  return entry;
}

storage::Entry LogServerState::SkipEntry(Offset to, Offset known) {
  storage::Entry entry;
  entry.type = kSkipEntry;
  entry.first = to.value();
  PutFixed(&entry.meta, known.value());
  return entry;
}

storage::Entry LogServerState::SealEntry(Offset tail, const std::string& proposal) {
  storage::Entry entry;
  entry.type = kSealEntry;
  entry.counts_data = true;
  entry.first = tail.value();
  entry.payload = Bytes::CopyOf(proposal);
  entry.payload_crc = Crc32c(entry.payload.view());
  return entry;
}

storage::Entry LogServerState::TrimEntry(Offset to, Offset known) {
  storage::Entry entry;
  entry.type = kTrimEntry;
  entry.first = to.value();
  PutFixed(&entry.meta, known.value());
  return entry;
}

StatusOr<PlacedBatch> LogServerState::ToBatch(const storage::Entry& entry) {
  std::string_view meta = entry.meta;
  if (meta.size() != kBatchHeaderBytes + kSourceBytes || entry.type == kBundleEntry) {
    return absl::DataLossError("malformed batch entry of a log server");
  }
  StatusOr<BatchHeader> header = DecodeBatchHeader(meta.substr(0, kBatchHeaderBytes));
  VLOG_RETURN_IF_ERROR(header);
  PlacedBatch placed;
  placed.first = Offset(entry.first);
  placed.batch.header = *header;
  placed.batch.body = entry.payload;
  placed.batch.body_crc = entry.payload_crc;
  return placed;
}

std::vector<PlacedBatch> LogServerState::ToBatches(const storage::Entry& entry, Offset from,
                                                   Offset to) {
  std::vector<PlacedBatch> batches;
  if (entry.type == kBundleEntry) {
    batches = DecodeBundle(entry.payload, Offset(entry.first), Offset(entry.first + entry.count));
  } else if (StatusOr<PlacedBatch> placed = ToBatch(entry); placed.ok()) {
    batches.push_back(*std::move(placed));
  }
  std::erase_if(batches,
                [&](const PlacedBatch& each) { return each.end() <= from || each.first >= to; });
  return batches;
}

Status LogServerState::Check(const storage::Entry& entry) const {
  if (entry.type < kStoreEntry || entry.type > kBundleEntry) {
    return OtherFormat(absl::StrCat("entry of type ", entry.type, " of a log server"),
                       kFormatVersion + 1);
  }
  if (entry.type != kStoreEntry && entry.type != kRepairEntry && entry.type != kBundleEntry)
    return absl::OkStatus();
  if (entry.meta.size() == kBatchHeaderBytes + kOldSourceBytes) {
    return OtherFormat("batch entry of a log server", 1);
  }
  if (entry.meta.size() == kBatchHeaderBytes + kSourceBytes) return absl::OkStatus();
  return absl::DataLossError("malformed batch entry of a log server");
}

void LogServerState::Apply(const storage::Entry& entry) {
  Offset first(entry.first);
  switch (entry.type) {
    case kStoreEntry:
    case kRepairEntry:
    case kBundleEntry:
      ApplyBatch(entry);
      break;
    case kSkipEntry:
      Learn(Offset(Decoder(entry.meta).Fixed<uint64_t>()));
      SkipTo(entry.first);
      break;
    case kSealEntry:
      // What it counts and the journal does not have was lost, unless kSettleEntry follows.
      possible_ = std::max({possible_, first, tail_});
      if (!seal_recorded_) proposal_ = std::string(entry.payload.view());
      sealed_ = seal_recorded_ = true;
      break;
    case kSettleEntry:
      possible_ = tail_;
      break;
    case kTrimEntry:
      Learn(Offset(Decoder(entry.meta).Fixed<uint64_t>()));
      ApplyTrim(first);
      break;
    default:
      VLOG_CHECK(false, "a log server writes only what it knows");
  }
}

void LogServerState::ApplyBatch(const storage::Entry& entry) {
  VLOG_CHECK(entry.first == tail_.value(), "batches follow each other");
  bundled_ = bundled_ || entry.type == kBundleEntry;
  bool repair = entry.type == kRepairEntry;
  VLOG_CHECK(repair || !seal_recorded_, "no store follows the seal in the journal");
  Decoder in(std::string_view(entry.meta).substr(kBatchHeaderBytes));
  Learn(Offset(in.Fixed<uint64_t>()));
  SequencerId sequencer;
  sequencer.node = NodeId(in.Fixed<uint64_t>());
  sequencer.incarnation = Incarnation(in.Fixed<uint64_t>());
  sequencer.disk = DiskId(in.Fixed<uint64_t>());
  VLOG_CHECK(in.ok(), "a batch entry says where it came from");
  if (!repair && !sequencer_) sequencer_ = sequencer;
  tail_ = Offset(entry.first + entry.count);
}

void LogServerState::ApplyTrim(Offset to) {
  trim_ = std::max(trim_, std::min(to, known_));
  holes_.Remove(0, trim_.value());
}

void LogServerState::Damaged(uint64_t lost) {
  // After a recorded seal nothing was acknowledged, and the seal says what it counted.
  if (seal_recorded_) return;
  sealed_ = true;
  possible_ = std::max(possible_, tail_ + lost);
}

void LogServerState::SkipTo(uint64_t end) {
  if (Offset(end) <= tail_) return;
  NoteHole(tail_, Offset(end));
  tail_ = Offset(end);
}

void LogServerState::NoteHole(Offset from, Offset to) {
  holes_.Add(std::max(from, trim_).value(), to.value());
}

Offset LogServerState::HoldsFrom() const {
  if (known_ > tail_) return known_;
  Offset last_hole(holes_.empty() ? 0 : holes_.ranges().rbegin()->second);
  return std::max(trim_, last_hole);
}

Offset LogServerState::HeldUntil(Offset from) const {
  if (from < trim_ || from >= tail_) return from;
  return std::min(Offset(holes_.NextInside(from.value())), tail_);
}

Offset LogServerState::NextHeld(Offset from) const {
  from = Offset(holes_.NextOutside(std::max(from, trim_).value()));
  return from < tail_ ? from : kMaxOffset;
}

std::string LogServerState::Encode() const {
  std::string out;
  PutFixed(&out, bundled_ ? kFormatVersion : kUnbundledFormat);
  for (Offset position : {trim_, tail_, known_, possible_}) PutFixed(&out, position.value());
  PutFixed(&out, static_cast<uint8_t>(sealed_));
  PutFixed(&out, static_cast<uint8_t>(seal_recorded_));
  PutString(&out, proposal_);
  PutFixed(&out, static_cast<uint8_t>(sequencer_.has_value()));
  SequencerId sequencer = sequencer_.value_or(SequencerId());
  PutFixed(&out, sequencer.node.value());
  PutFixed(&out, sequencer.incarnation.value());
  PutFixed(&out, sequencer.disk.value());
  for (const auto& [begin, end] : holes_.ranges()) {
    PutFixed(&out, begin);
    PutFixed(&out, end);
  }
  return out;
}

Status LogServerState::Decode(std::string_view data) {
  Decoder in(data);
  auto version = in.Fixed<uint8_t>();
  bundled_ = version == kFormatVersion;
  if (in.ok() && !bundled_ && version != kUnbundledFormat) {
    return OtherFormat("state of a log server", version);
  }
  for (Offset* position : {&trim_, &tail_, &known_, &possible_}) {
    *position = Offset(in.Fixed<uint64_t>());
  }
  sealed_ = in.Fixed<uint8_t>() != 0;
  seal_recorded_ = in.Fixed<uint8_t>() != 0;
  proposal_ = std::string(in.String());
  bool has_sequencer = in.Fixed<uint8_t>() != 0;
  SequencerId sequencer;
  sequencer.node = NodeId(in.Fixed<uint64_t>());
  sequencer.incarnation = Incarnation(in.Fixed<uint64_t>());
  sequencer.disk = DiskId(in.Fixed<uint64_t>());
  if (has_sequencer) sequencer_ = sequencer;
  while (in.ok() && in.remaining() > 0) {
    auto begin = in.Fixed<uint64_t>();
    holes_.Add(begin, in.Fixed<uint64_t>());
  }
  return in.ok() ? absl::OkStatus() : absl::DataLossError("malformed state of a log server");
}

void LogServerState::CheckInvariants() const {
  VLOG_CHECK(trim_ <= known_, "only what is committed is trimmed");
  for (const auto& [begin, end] : holes_.ranges()) {
    VLOG_CHECK(Offset(begin) >= trim_ && Offset(end) <= tail_, "holes lie in what is kept");
  }
  VLOG_CHECK(sealed_ || (!seal_recorded_ && proposal_.empty()), "a proposal comes with a seal");
  VLOG_CHECK(sealed_ || possible_ == Offset(), "who is not sealed has lost nothing");
}

Remains RemainsOf(storage::StreamId stream, const LogServerState* state) {
  Remains remains;
  remains.stream = stream;
  remains.trim = state->trim_point();
  remains.committed = state->known_tail();
  remains.tail = state->journal_end();
  remains.find = [state](Offset from, Offset to) {
    return Remains::Place{from.value(), std::min(state->HeldUntil(from), to).value(),
                          state->NextHeld(from)};
  };
  remains.to_batches = [](const storage::Entry& entry, const Remains::Place& place) {
    return LogServerState::ToBatches(entry, Offset(place.from), Offset(place.to));
  };
  return remains;
}

std::unique_ptr<storage::StreamState> NewSequencerStreamState(const std::string& kind) {
  if (kind == on_nodes::kPatchStreamKind) return std::make_unique<on_nodes::PatchState>();
  if (kind != kLogServerStreamKind) return nullptr;
  return std::make_unique<LogServerState>();
}

}  // namespace vlog::loglets::sequencer
