#include "storage/segment_index.h"

#include <algorithm>

namespace vlog::storage {
namespace {

// A point of the index covers at least this many bytes of its segment.
constexpr uint64_t kPointSpacing = 32 * 1024;
constexpr uint64_t kLeastRead = 512;  // more than the header of a frame

}  // namespace

void SegmentIndex::Add(StreamId stream, uint64_t first, uint64_t end, uint64_t offset,
                       uint64_t bytes) {
  ends_[stream] = end;
  std::vector<Point>& points = points_[stream];
  if (points.empty() || offset >= points.back().offset + kPointSpacing) {
    points.push_back({first, offset});
  }
  points.back().bytes += bytes;
}

uint64_t SegmentIndex::BytesFrom(StreamId stream, uint64_t position) const {
  uint64_t bytes = 0;
  for (const Point& point : points_.at(stream)) {
    bytes = point.bytes + (point.first <= position ? 0 : bytes);
  }
  return bytes;
}

std::optional<uint64_t> SegmentIndex::StartOf(StreamId stream) const {
  auto stood = starts_.find(stream);
  if (stood != starts_.end()) return stood->second;
  auto it = points_.find(stream);
  if (it == points_.end()) return std::nullopt;
  return it->second.front().first;
}

std::optional<uint64_t> SegmentIndex::Seek(StreamId stream, uint64_t first) const {
  auto it = points_.find(stream);
  if (it == points_.end()) return std::nullopt;
  const std::vector<Point>& points = it->second;
  auto above = std::upper_bound(points.begin(), points.end(), first,
                                [](uint64_t f, const Point& p) { return f < p.first; });
  // Below the first point lies what is lost; the scan starts there and says so.
  return above == points.begin() ? above->offset : std::prev(above)->offset;
}

uint64_t SegmentIndex::ReadSize(StreamId stream, uint64_t first, uint64_t offset,
                                uint64_t most) const {
  const std::vector<Point>& points = points_.at(stream);
  auto next = std::ranges::upper_bound(points, first, {}, &Point::first);
  if (!sized_ || next == points.begin()) return most;
  uint64_t end = std::prev(next)->offset + std::prev(next)->bytes;
  for (; next != points.end() && next->offset <= end + kPointSpacing && end < offset + most; ++next)
    end = next->offset + next->bytes;
  // Frames of other streams lie between those of the point.
  if (end < offset + kLeastRead)
    end += offset > std::prev(next)->offset ? kPointSpacing : kLeastRead;
  return end < offset + kLeastRead ? most : std::min(most, end - offset);
}

void SegmentIndex::EncodeTo(std::string* out) const {
  PutFixed(out, segment_);
  PutFixed(out, static_cast<uint64_t>(points_.size()));
  for (const auto& [stream, points] : points_) {
    PutFixed(out, stream.value());
    PutFixed(out, ends_.at(stream));
    PutFixed(out, static_cast<uint64_t>(points.size()));
    for (const Point& point : points) {
      PutFixed(out, point.first);
      PutFixed(out, point.offset);
    }
  }
  if (!sized_) return;
  for (const auto& [stream, points] : points_) {
    for (const Point& point : points) PutFixed(out, point.bytes);
  }
}

void SegmentIndex::DecodePoints(Decoder& in, StreamId only) {
  uint64_t skipped_before = 0;  // points
  uint64_t skipped_after = 0;
  auto streams = in.Fixed<uint64_t>();
  for (uint64_t i = 0; i < streams && in.ok(); ++i) {
    StreamId stream(in.Fixed<uint64_t>());
    auto end = in.Fixed<uint64_t>();
    auto count = in.Fixed<uint64_t>();
    // Malformed: whatever is held has its place.
    if (count == 0 || count > in.remaining()) in.Raw(in.remaining() + 1);
    if (only != StreamId() && stream != only) {
      in.Raw(count * 2 * sizeof(uint64_t));
      (points_.empty() ? skipped_before : skipped_after) += count;
      continue;
    }
    ends_[stream] = end;
    std::vector<Point>& points = points_[stream];
    for (uint64_t k = 0; k < count && in.ok(); ++k) {
      auto first = in.Fixed<uint64_t>();
      points.push_back({first, in.Fixed<uint64_t>()});
    }
  }
  sized_ = streams == 0 || in.remaining() > 0;
  if (!sized_) return;
  in.Raw(skipped_before * sizeof(uint64_t));
  for (auto& [stream, points] : points_) {
    for (Point& point : points) point.bytes = in.Fixed<uint64_t>();
  }
  in.Raw(skipped_after * sizeof(uint64_t));
}

StatusOr<SegmentIndex> SegmentIndex::Decode(std::string_view data) {
  return DecodeFor(StreamId(), data);
}

StatusOr<SegmentIndex> SegmentIndex::DecodeFor(StreamId only, std::string_view data) {
  Decoder in(data);
  SegmentIndex index(in.Fixed<uint64_t>());
  index.DecodePoints(in, only);
  if (!in.done()) return absl::DataLossError("malformed index of a journal file");
  return index;
}

StatusOr<SegmentIndex> SegmentIndex::DecodeFormat1(std::string_view data) {
  Decoder in(data);
  SegmentIndex index(in.Fixed<uint64_t>());
  auto starts = in.Fixed<uint64_t>();
  for (uint64_t i = 0; i < starts && in.ok(); ++i) {
    StreamId stream(in.Fixed<uint64_t>());
    index.starts_[stream] = in.Fixed<uint64_t>();
  }
  index.DecodePoints(in);
  if (!in.done()) return absl::DataLossError("malformed index of a journal file");
  return index;
}

}  // namespace vlog::storage
