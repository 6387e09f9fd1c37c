#include "loglets/sequencer/bundle_core.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <array>

#include "base/crc32c.h"

namespace vlog::loglets::sequencer {
namespace {

namespace io = google::protobuf::io;

constexpr size_t kLeastBundled = 4;
constexpr size_t kLargestBundledBody = 1024;
constexpr size_t kBundleBytes = size_t{16} << 10;  // what one corrupt byte can cost a replica

}  // namespace

size_t CountToBundle(std::span<const PlacedBatch> batches) {
  size_t count = 0;
  for (size_t bytes = 0; count < batches.size() && bytes < kBundleBytes; ++count) {
    const Batch& batch = batches[count].batch;
    const BatchHeader& header = batch.header;
    const bool usual = header.first_in_loglet ? header.prev == SeqNo() : header.prev < header.first;
    if (!usual || batch.body.size() > kLargestBundledBody || header.count > batch.body.size())
      break;
    bytes += batch.body.size() + kBatchHeaderBytes;
  }
  return count < kLeastBundled ? 1 : count;
}

std::string EncodeBundle(std::span<const PlacedBatch> batches) {
  std::string payload;
  payload.reserve(batches.size() * (batches.front().batch.body.size() + kBatchHeaderBytes));
  {
    io::StringOutputStream stream(&payload);
    io::CodedOutputStream out(&stream);
    for (const auto& [first, batch] : batches) {
      const BatchHeader& header = batch.header;
      out.WriteLittleEndian64(header.writer.value());
      out.WriteVarint64(header.first.value());
      out.WriteVarint64(header.count);
      out.WriteVarint64(header.first_in_loglet ? 0 : header.first - header.prev);
      out.WriteVarint64(batch.body.size());
      out.WriteRaw(batch.body.data(), static_cast<int>(batch.body.size()));
    }
  }
  return payload;
}

std::vector<PlacedBatch> DecodeBundle(const Bytes& payload, Offset first, Offset end) {
  io::ArrayInputStream stream(payload.data(), static_cast<int>(payload.size()));
  io::CodedInputStream in(&stream);
  std::vector<PlacedBatch> batches;
  for (size_t at = 0; at < payload.size(); first = batches.back().end()) {
    uint64_t writer = 0;
    std::array<uint64_t, 4> numbers{};
    bool whole = in.ReadLittleEndian64(&writer);
    for (uint64_t& number : numbers) whole = whole && in.ReadVarint64(&number);
    const auto [seq, count, back, bytes] = numbers;
    at = static_cast<size_t>(in.CurrentPosition());
    if (!whole || bytes > payload.size() - at || count == 0 || count > bytes || back > seq)
      return {};
    const BatchHeader header{WriterId(writer), SeqNo(seq), static_cast<uint32_t>(count), back == 0,
                             SeqNo(back == 0 ? 0 : seq - back)};
    const Bytes body = payload.Slice(at, bytes);
    batches.push_back({first, {header, body, Crc32c(body.view())}});
    if (!in.Skip(static_cast<int>(bytes))) return {};
    at += bytes;
  }
  if (first != end) batches.clear();
  return batches;
}

}  // namespace vlog::loglets::sequencer
