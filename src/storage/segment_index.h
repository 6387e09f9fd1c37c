// The sparse index of one journal segment. Pure. Reads find their place with it. It names only what
// the segment holds: its size depends on the segment's, not on the number of streams or records.
#ifndef VLOG_STORAGE_SEGMENT_INDEX_H_
#define VLOG_STORAGE_SEGMENT_INDEX_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/status.h"
#include "storage/format.h"

namespace vlog::storage {

class SegmentIndex {
 public:
  explicit SegmentIndex(uint64_t segment) : segment_(segment) {}

  // The frame at `offset` has `bytes`, and holds an entry of `stream` that covers [first, end).
  // Older files have the offset of its group instead.
  void Add(StreamId stream, uint64_t first, uint64_t end, uint64_t offset, uint64_t bytes = 0);

  uint64_t segment() const { return segment_; }
  // The stream's first position in this segment; none if it holds none. An index of format 1 also
  // knows where each other stream stood that lived when the segment was begun.
  std::optional<uint64_t> StartOf(StreamId stream) const;
  // An offset from which a forward scan meets position `first` of `stream`, or learns
  // that it is lost; none if the segment holds nothing of the stream.
  std::optional<uint64_t> Seek(StreamId stream, uint64_t first) const;
  // How much a scan at `offset` should read to get position `first` and those that lie near it:
  // between 1 and `most`.
  uint64_t ReadSize(StreamId stream, uint64_t first, uint64_t offset, uint64_t most) const;
  // The streams that the segment holds positions of, and the end of those positions.
  const std::map<StreamId, uint64_t>& ends() const { return ends_; }

  // False for an index that was begun before journal format 3, which has no byte counts.
  bool sized() const { return sized_; }
  // The bytes of the stream's frames from `position` on, and of at most 32 KiB and one frame more.
  // REQUIRES: sized(), and the segment holds the stream.
  uint64_t BytesFrom(StreamId stream, uint64_t position) const;

  void EncodeTo(std::string* out) const;
  // kDataLoss.
  static StatusOr<SegmentIndex> Decode(std::string_view data);
  // Leaves out all other streams, unless `only` is 0. Among many streams, that is far cheaper.
  static StatusOr<SegmentIndex> DecodeFor(StreamId only, std::string_view data);
  static StatusOr<SegmentIndex> DecodeFormat1(std::string_view data);

 private:
  struct Point {
    uint64_t first;
    uint64_t offset;
    uint64_t bytes = 0;  // of the stream's frames up to its next point
  };
  void DecodePoints(Decoder& in, StreamId only = StreamId());

  uint64_t segment_;
  bool sized_ = true;
  std::map<StreamId, uint64_t> starts_;  // only in format 1
  std::map<StreamId, uint64_t> ends_;
  std::map<StreamId, std::vector<Point>> points_;  // rising in both members
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_SEGMENT_INDEX_H_
