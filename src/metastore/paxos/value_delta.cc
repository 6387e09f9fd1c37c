#include "metastore/paxos/value_delta.h"

#include <algorithm>
#include <cstring>

#include "absl/container/flat_hash_map.h"
#include "base/coding.h"
#include "base/crc32c.h"

namespace vlog::metastore {
namespace {

// Delta: | checksum of `after` u32 | pieces |
// Piece: | bytes that stand in it | offset u64 and length u64 of a run of `before` that follows |

// Runs of `before` are found by the blocks of this size that lie in it one after the other.
constexpr size_t kBlock = 32;
// A short delta could repeat `before` until the memory is full.
constexpr size_t kLongestValue = size_t{256} << 20;

uint64_t HashBlock(const char* at) {
  uint64_t hash = 0;
  for (size_t i = 0; i < kBlock; i += sizeof(uint64_t)) {
    hash = (hash ^ GetFixed<uint64_t>(at + i)) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 32;
  }
  return hash;
}

void PutPiece(std::string* out, std::string_view own, size_t from, size_t length) {
  PutString(out, own);
  PutFixed(out, static_cast<uint64_t>(from));
  PutFixed(out, static_cast<uint64_t>(length));
}

// The number of equal bytes at the start, or at the end, of two texts of one length.
size_t CommonRun(std::string_view a, std::string_view b, bool from_end) {
  size_t run = 0;
  for (size_t step : {size_t{4096}, size_t{64}, size_t{1}}) {
    while (run + step <= a.size()) {
      size_t at = from_end ? a.size() - run - step : run;
      if (a.substr(at, step) != b.substr(at, step)) break;
      run += step;
    }
  }
  return run;
}

// Appends the pieces of `after`. `before` is the part of the old value from `base` on.
void PutPieces(std::string_view before, size_t base, std::string_view after, std::string& out) {
  absl::flat_hash_map<uint64_t, size_t> blocks;
  blocks.reserve(before.size() / kBlock);
  for (size_t at = 0; at + kBlock <= before.size(); at += kBlock) {
    blocks.emplace(HashBlock(before.data() + at), at);
  }
  size_t told = 0;  // everything of `after` below stands in `out`
  for (size_t at = 0; at + kBlock <= after.size();) {
    auto found = blocks.find(HashBlock(after.data() + at));
    if (found == blocks.end() || before.substr(found->second, kBlock) != after.substr(at, kBlock)) {
      ++at;
      continue;
    }
    size_t begin = at;
    size_t from = found->second;
    while (begin > told && from > 0 && before[from - 1] == after[begin - 1]) {
      --begin;
      --from;
    }
    size_t most = std::min(before.size() - from, after.size() - begin);
    auto differs =
        std::mismatch(after.begin() + begin, after.begin() + begin + most, before.begin() + from);
    auto length = static_cast<size_t>(differs.first - after.begin()) - begin;
    PutPiece(&out, after.substr(told, begin - told), base + from, length);
    at = told = begin + length;
  }
  PutPiece(&out, after.substr(told), 0, 0);
}

}  // namespace

std::string EncodeDelta(std::string_view before, std::string_view after) {
  std::string out;
  PutFixed(&out, Crc32c(after));
  // A long value changes at its two ends, so its middle is compared in place and not indexed.
  size_t common = std::min(before.size(), after.size());
  size_t begin = common / 2;
  size_t end = begin;
  if (common >= kLongValue) {
    end += CommonRun(before.substr(end, common - end), after.substr(end, common - end), false);
    begin -= CommonRun(before.substr(0, begin), after.substr(0, begin), true);
  }
  if (end - begin <= common / 2) {
    PutPieces(before, 0, after, out);
    return out;
  }
  PutPieces(before.substr(0, begin), 0, after.substr(0, begin), out);
  PutPiece(&out, "", begin, end - begin);
  PutPieces(before.substr(end), end, after.substr(end), out);
  return out;
}

StatusOr<std::string> ApplyDelta(std::string_view before, std::string_view delta) {
  Decoder in(delta);
  auto crc = in.Fixed<uint32_t>();
  std::string after;
  after.reserve(before.size() + delta.size());  // it is kept: no room beyond that
  while (in.ok() && in.remaining() > 0) {
    after += in.String();
    auto from = in.Fixed<uint64_t>();
    auto length = in.Fixed<uint64_t>();
    if (from > before.size() || length > before.size() - from || after.size() > kLongestValue) {
      return absl::DataLossError(
          "an incremental metastore update does not match the value that it is applied to");
    }
    after += before.substr(from, length);
  }
  if (!in.ok() || Crc32c(after) != crc)
    return absl::DataLossError(
        "an incremental metastore update does not match the value that it is applied to");
  return after;
}

}  // namespace vlog::metastore
