#include "base/batch.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog {

void PutBatchHeader(std::string* out, const BatchHeader& header) {
  PutFixed(out, header.writer.value());
  PutFixed(out, header.first.value());
  PutFixed(out, header.prev.value());
  PutFixed(out, header.count);
  PutFixed(out, static_cast<uint32_t>(header.first_in_loglet));
}

std::string EncodeBatchHeader(const BatchHeader& header) {
  std::string out;
  out.reserve(kBatchHeaderBytes);
  PutBatchHeader(&out, header);
  return out;
}

StatusOr<BatchHeader> DecodeBatchHeader(std::string_view data) {
  Decoder in(data);
  BatchHeader header;
  header.writer = WriterId(in.Fixed<uint64_t>());
  header.first = SeqNo(in.Fixed<uint64_t>());
  header.prev = SeqNo(in.Fixed<uint64_t>());
  header.count = in.Fixed<uint32_t>();
  header.first_in_loglet = in.Fixed<uint32_t>() != 0;
  if (!in.done() || header.count == 0) return absl::DataLossError("malformed batch header");
  return header;
}

void BatchBuilder::Add(std::string_view payload) { Add({}, payload); }

void BatchBuilder::Add(std::string_view prefix, std::string_view rest) {
  VLOG_CHECK(prefix.size() + rest.size() <= UINT32_MAX, "a record's length fits 32 bits");
  PutFixed(&body_, static_cast<uint32_t>(prefix.size() + rest.size()));
  if (!prefix.empty()) body_.append(prefix);
  body_.append(rest);
  ++count_;
}

Batch BatchBuilder::Finish() && {
  VLOG_CHECK(count_ > 0, "a batch holds at least one record");
  Batch batch;
  batch.header.writer = writer_;
  batch.header.first = first_;
  batch.header.count = count_;
  batch.body = Bytes(std::move(body_));
  batch.body_crc = Crc32c(batch.body.view());
  return batch;
}

bool RecordCursor::Next() {
  if (rest_.empty()) return false;
  if (rest_.size() < sizeof(uint32_t)) {
    ok_ = false;
    return false;
  }
  uint32_t length = GetFixed<uint32_t>(rest_.data());
  rest_.remove_prefix(sizeof(uint32_t));
  if (rest_.size() < length) {
    ok_ = false;
    return false;
  }
  payload_ = rest_.substr(0, length);
  rest_.remove_prefix(length);
  return true;
}

void RecordCursor::Skip(uint64_t records) {
  while (records-- > 0 && Next()) {
  }
}

Status CheckRecordSizes(const Batch& batch, size_t most) {
  if (batch.body.size() <= most) return absl::OkStatus();
  for (RecordCursor cursor(batch.body.view()); cursor.Next();) {
    if (cursor.payload().size() <= most) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("a record of ", cursor.payload().size(),
                     " bytes is larger than the node's limits.record of ", most));
  }
  return absl::OkStatus();
}

bool HoldsItsRecords(const Batch& batch) {
  RecordCursor cursor(batch.body.view());
  uint32_t count = 0;
  while (cursor.Next()) ++count;
  return cursor.ok() && count == batch.header.count;
}

Status ValidateBatch(const Batch& batch) {
  if (Crc32c(batch.body.view()) != batch.body_crc) {
    return absl::DataLossError("checksum mismatch in a record batch");
  }
  if (HoldsItsRecords(batch)) return absl::OkStatus();
  return absl::DataLossError("a batch's records do not match its header");
}

}  // namespace vlog
