// The data files of a table: Parquet with the columns lsn, time, writer, seq and payload. Pure.
#ifndef VLOG_ARCHIVE_DATA_FILE_H_
#define VLOG_ARCHIVE_DATA_FILE_H_

#include <string>
#include <string_view>
#include <vector>

#include "archive/parquet.h"
#include "base/batch.h"
#include "base/time.h"

namespace vlog::archive {

// Consecutive records, as the PLAIN values of their columns. Those of the payloads have the format
// of a batch's body.
struct Rows {
  Lsn begin;
  std::string times;  // microseconds
  std::string writers;
  std::string seqs;
  std::string payloads;

  size_t count() const { return seqs.size() / sizeof(uint64_t); }
  WallTime time(size_t row) const;
  RecordId id(size_t row) const;
};

// What a row takes beside its payload and that one's length, before compression.
inline constexpr size_t kRowBytes = 4 * sizeof(uint64_t);

struct DataFile {
  pb::File entry;  // without a path
  std::string digest;
  Bytes bytes;
};

class DataFileWriter {
 public:
  explicit DataFileWriter(Lsn begin);
  void Add(WallTime time, RecordId id, std::string_view payload);
  // Ignores one that it has.
  void Add(const pb::Index::Segment& segment);
  // The records of another file that lie below `until`. kDataLoss.
  Status Copy(const pb::File& entry, std::string_view file, Lsn until);
  // REQUIRES: it has a record.
  DataFile Finish() &&;

 private:
  void EndGroup();

  parquet::Writer out_;
  pb::File entry_;
  pb::Index index_;
  Rows rows_;
};

// All errors are kDataLoss.
Status CheckDigest(const pb::File& entry, std::string_view file);
StatusOr<pb::Index> DecodeIndex(const pb::File& entry, std::string_view index);
StatusOr<Rows> DecodeRows(const pb::Index::Group& group, std::string_view data);
// Where the file's first record with a time of at least `time` is, or else its end.
StatusOr<Lsn> FindTime(const pb::File& entry, std::string_view file, WallTime time);

// The entry that a commit would have for the file with this path.
StatusOr<pb::File> DescribeFile(const std::string& path, std::string_view file);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_DATA_FILE_H_
