#include "storage/checkpoint.h"

#include <algorithm>

#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog::storage {
namespace {

constexpr uint64_t kFormat1 = 0x31504b4347'4c56;     // "VLGCKP1"
constexpr uint64_t kCheckpoint = 0x32504b4347'4c56;  // "VLGCKP2"
constexpr uint64_t kIndex = 0x32584449'474c56;       // "VLGIDX2"

// Stands at the end. Another journal's file is as bad as a damaged one.
uint32_t Checksum(JournalId journal, std::string_view body) {
  std::string seed;
  PutFixed(&seed, journal.value());
  return Crc32c(body, Crc32c(seed));
}

StatusOr<Decoder> Open(JournalId journal, std::string_view data) {
  Status bad = absl::DataLossError("a journal checkpoint or index file is corrupt");
  if (data.size() < sizeof(uint32_t)) return bad;
  std::string_view body = data.substr(0, data.size() - sizeof(uint32_t));
  if (Checksum(journal, body) != GetFixed<uint32_t>(data.data() + body.size())) return bad;
  return Decoder(body);
}

// What follows the magic number; `closed`, which only format 1 has, tells that nothing follows in
// the segment.
StatusOr<Checkpoint> DecodeBody(Decoder in, uint32_t format, bool* closed) {
  Checkpoint checkpoint;
  checkpoint.format = format;
  checkpoint.at.segment = in.Fixed<uint64_t>();
  checkpoint.at.offset = in.Fixed<uint64_t>();
  checkpoint.ordinal = in.Fixed<uint64_t>();
  checkpoint.next_stream = StreamId(in.Fixed<uint64_t>());
  if (format == 1) *closed = in.Fixed<uint8_t>() != 0;
  checkpoint.streams = std::string(in.String());
  std::string_view bytes = in.String();
  StatusOr<SegmentIndex> index =
      format == 1 ? SegmentIndex::DecodeFormat1(bytes) : SegmentIndex::Decode(bytes);
  VLOG_RETURN_IF_ERROR(index);
  if (!in.done()) return absl::DataLossError("malformed journal checkpoint");
  checkpoint.index = *std::move(index);
  return checkpoint;
}

}  // namespace

std::string EncodeStreams(const StreamTable& streams) {
  std::string out;
  PutFixed(&out, static_cast<uint8_t>(streams.lost_bound().has_value()));
  PutFixed(&out, streams.lost_bound().value_or(0));
  for (const auto& [id, stream] : streams.streams()) {
    PutFixed(&out, id.value());
    PutString(&out, stream->kind);
    PutString(&out, stream->key);
    PutString(&out, stream->state->Encode());
    stream->places.EncodeTo(&out);
  }
  return out;
}

Status RestoreStreams(const Checkpoint& checkpoint, uint64_t first_segment, StreamTable* streams) {
  Decoder in(checkpoint.streams);
  bool damaged = in.Fixed<uint8_t>() != 0;
  uint64_t lost_bound = in.Fixed<uint64_t>();
  if (damaged) streams->set_lost_bound(lost_bound);
  while (in.ok() && in.remaining() > 0) {
    StreamId id(in.Fixed<uint64_t>());
    std::string kind(in.String());
    std::string key(in.String());
    std::string_view state = in.String();
    StreamPlaces places;
    if (checkpoint.format == 1) {
      places.SetAnywhere(first_segment, checkpoint.at.segment);
    } else {
      places = StreamPlaces::Decode(in);
      places.DropBelow(first_segment);
    }
    if (!in.ok()) break;
    Status restored = streams->Restore(id, std::move(kind), std::move(key), state);
    VLOG_RETURN_IF_ERROR(restored);
    streams->Find(id)->places = std::move(places);
  }
  streams->set_next_id(std::max(streams->next_id(), checkpoint.next_stream));
  return in.ok()
             ? absl::OkStatus()
             : absl::DataLossError("malformed loglet or metastore state in a journal checkpoint");
}

std::string EncodeCheckpoint(JournalId journal, const Checkpoint& checkpoint) {
  std::string out;
  PutFixed(&out, kCheckpoint);
  PutFixed(&out, checkpoint.at.segment);
  PutFixed(&out, checkpoint.at.offset);
  PutFixed(&out, checkpoint.ordinal);
  PutFixed(&out, checkpoint.next_stream.value());
  PutString(&out, checkpoint.streams);
  std::string index;
  checkpoint.index.EncodeTo(&index);
  PutString(&out, index);
  PutFixed(&out, Checksum(journal, out));
  return out;
}

StatusOr<Checkpoint> DecodeCheckpoint(JournalId journal, std::string_view data) {
  StatusOr<Decoder> in = Open(journal, data);
  VLOG_RETURN_IF_ERROR(in);
  auto magic = in->Fixed<uint64_t>();
  if (magic != kCheckpoint && magic != kFormat1)
    return absl::DataLossError("the file is not a journal checkpoint");
  bool closed = false;
  return DecodeBody(*in, magic == kFormat1 ? 1 : 2, &closed);
}

std::string EncodeIndexFile(JournalId journal, const SegmentIndex& index) {
  std::string out;
  PutFixed(&out, kIndex);
  index.EncodeTo(&out);
  PutFixed(&out, Checksum(journal, out));
  return out;
}

StatusOr<SegmentIndex> DecodeIndexFile(JournalId journal, std::string_view data, StreamId only) {
  StatusOr<Decoder> in = Open(journal, data);
  VLOG_RETURN_IF_ERROR(in);
  auto magic = in->Fixed<uint64_t>();
  if (magic == kIndex) return SegmentIndex::DecodeFor(only, in->Raw(in->remaining()));
  if (magic != kFormat1) return absl::DataLossError("the file is not a journal index");
  bool closed = false;
  StatusOr<Checkpoint> checkpoint = DecodeBody(*in, 1, &closed);
  VLOG_RETURN_IF_ERROR(checkpoint);
  if (!closed) return absl::NotFoundError("the index covers only part of the journal file");
  return std::move(checkpoint->index);
}

}  // namespace vlog::storage
