#include "loglets/engine/layout.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/coding.h"

namespace vlog::loglets::on_engine {
namespace {

std::string EncodeNumbers(std::initializer_list<uint64_t> numbers) {
  std::string out;
  for (uint64_t number : numbers) PutFixed(&out, number);
  return out;
}

std::string LogletName(const LogletId& id) {
  return absl::StrCat(id.segment.value(), "-", id.proposal.value());
}

Status Whole(const Decoder& in, const std::string& what) {
  return in.done() ? absl::OkStatus() : absl::DataLossError("the engine holds a malformed " + what);
}

}  // namespace

Keys::Keys(const LogletId& id)
    : folder("loglets/" + id.log + "/" + LogletName(id) + "/"),
      head(folder + "head"),
      seal(folder + "seal"),
      trim(folder + "trim"),
      turn(folder + "turn"),
      slots(folder + "slots/"),
      parts(folder + "parts/"),
      writers(folder + "writers/"),
      index(IndexFolder(id.log) + LogletName(id)),
      dead(DeadKey(id.log)) {}

std::string Keys::SlotKey(uint64_t slot) const { return absl::StrCat(slots, slot); }

std::string Keys::PartKey(uint64_t body, uint32_t part) const {
  return absl::StrCat(parts, absl::Hex(body), "-", part);
}

std::string Keys::WriterKey(WriterId writer) const {
  return absl::StrCat(writers, absl::Hex(writer.value()));
}

std::string DeadKey(const std::string& log) { return "dead/" + log; }

std::string IndexFolder(const std::string& log) { return "index/" + log + "/"; }

std::optional<LogletId> ParseLogletName(const std::string& log, const std::string& name) {
  std::pair<std::string, std::string> parts = absl::StrSplit(name, '-');
  uint64_t segment = 0;
  uint64_t proposal = 0;
  if (!absl::SimpleAtoi(parts.first, &segment) || !absl::SimpleAtoi(parts.second, &proposal)) {
    return std::nullopt;
  }
  return LogletId{log, SegmentIndex(segment), ProposalId(proposal)};
}

Offset Slot::end() const {
  Offset end = first;
  for (const SlotBatch& each : batches) end += each.batch.header.count;
  return end;
}

std::string Encode(const Head& head) {
  return EncodeNumbers({head.tail.value(), head.next_slot, head.bytes, head.writers});
}

std::string Encode(const TrimState& trim) {
  return EncodeNumbers({trim.point.value(), trim.first_slot, trim.bytes, trim.swept});
}

std::string Encode(const Slot& slot) {
  std::string out = EncodeNumbers({slot.first.value(), slot.bytes_before});
  for (const SlotBatch& each : slot.batches) {
    PutBatchHeader(&out, each.batch.header);
    PutFixed(&out, each.batch.body_crc);
    PutFixed(&out, each.parts);
    if (each.parts > 0) {
      PutFixed(&out, each.body_id);
    } else {
      PutString(&out, each.batch.body.view());
    }
  }
  return out;
}

Status Decode(std::string_view value, Head* head) {
  Decoder in(value);
  *head = {Offset(in.Fixed<uint64_t>()), in.Fixed<uint64_t>(), in.Fixed<uint64_t>(),
           in.Fixed<uint64_t>()};
  return Whole(in, "head");
}

Status Decode(std::string_view value, TrimState* trim) {
  Decoder in(value);
  *trim = {Offset(in.Fixed<uint64_t>()), in.Fixed<uint64_t>(), in.Fixed<uint64_t>(),
           in.Fixed<uint64_t>()};
  return Whole(in, "trim point");
}

Status Decode(const Bytes& value, Slot* slot) {
  Decoder in(value.view());
  *slot = {Offset(in.Fixed<uint64_t>()), in.Fixed<uint64_t>(), {}};
  do {
    StatusOr<BatchHeader> header = DecodeBatchHeader(in.Raw(kBatchHeaderBytes));
    VLOG_RETURN_IF_ERROR(header);
    SlotBatch& each = slot->batches.emplace_back();
    each.batch.header = *header;
    each.batch.body_crc = in.Fixed<uint32_t>();
    each.parts = in.Fixed<uint32_t>();
    if (each.parts > 0) {
      each.body_id = in.Fixed<uint64_t>();
    } else if (size_t size = in.String().size(); in.ok()) {
      each.batch.body = value.Slice(value.size() - in.remaining() - size, size);
    }
  } while (in.ok() && !in.done());
  return Whole(in, "slot");
}

}  // namespace vlog::loglets::on_engine
