#include "archive/data_file.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "archive/digest.h"
#include "base/coding.h"

namespace vlog::archive {
namespace {

constexpr size_t kGroupBytes = 1 << 20;
constexpr int64_t kMicros = 1000;

std::vector<parquet::Node> DataSchema() {
  return {{"lsn", parquet::kInt64},
          {"time", parquet::kInt64, parquet::kRequired, parquet::kTimestampMicros},
          {"writer", parquet::kInt64},
          {"seq", parquet::kInt64},
          {"payload", parquet::kByteArray}};
}

int64_t ValueAt(const std::string& values, size_t row) {
  return GetFixed<int64_t>(values.data() + row * sizeof(int64_t));
}

// REQUIRES: the values never fall.
std::pair<int64_t, int64_t> BoundsOf(const std::string& values) {
  return {ValueAt(values, 0), ValueAt(values, values.size() / sizeof(int64_t) - 1)};
}

std::string_view Part(std::string_view data, uint64_t offset, uint64_t size) {
  return data.substr(std::min<uint64_t>(offset, data.size()), size);
}

// Visits the row groups of a whole file while `visit` returns true. Returns its index.
StatusOr<pb::Index> VisitGroups(const pb::File& entry, std::string_view file,
                                const std::function<bool(const Rows&)>& visit) {
  Status whole = CheckDigest(entry, file);
  VLOG_RETURN_IF_ERROR(whole);
  StatusOr<pb::Index> index =
      DecodeIndex(entry, Part(file, entry.index_offset(), entry.index_size()));
  VLOG_RETURN_IF_ERROR(index);
  for (const pb::Index::Group& group : index->groups()) {
    StatusOr<Rows> rows = DecodeRows(group, Part(file, group.offset(), group.size()));
    VLOG_RETURN_IF_ERROR(rows);
    if (!visit(*rows)) break;
  }
  return index;
}

}  // namespace

WallTime Rows::time(size_t row) const { return {ValueAt(times, row) / kMicros}; }

RecordId Rows::id(size_t row) const {
  return {WriterId(ValueAt(writers, row)), SeqNo(ValueAt(seqs, row))};
}

DataFileWriter::DataFileWriter(Lsn begin) : out_(DataSchema(), /*compresses=*/true) {
  rows_.begin = begin;
  entry_.set_begin(begin.value());
  entry_.set_end(begin.value());
}

void DataFileWriter::Add(WallTime time, RecordId id, std::string_view payload) {
  if (entry_.end() == entry_.begin()) entry_.set_oldest(time.unix_millis);
  entry_.set_newest(std::max(entry_.newest(), time.unix_millis));
  entry_.set_end(entry_.end() + 1);
  PutFixed(&rows_.times, entry_.newest() * kMicros);
  PutFixed(&rows_.writers, id.writer.value());
  PutFixed(&rows_.seqs, id.seq.value());
  PutString(&rows_.payloads, payload);
  if (rows_.payloads.size() + rows_.count() * kRowBytes >= kGroupBytes) EndGroup();
}

void DataFileWriter::Add(const pb::Index::Segment& segment) {
  const auto& known = index_.segments();
  if (known.empty() || known.rbegin()->index() < segment.index()) *index_.add_segments() = segment;
}

Status DataFileWriter::Copy(const pb::File& entry, std::string_view file, Lsn until) {
  StatusOr<pb::Index> index = VisitGroups(entry, file, [&](const Rows& rows) {
    RecordCursor cursor(rows.payloads);
    for (size_t row = 0; rows.begin + row < until && cursor.Next(); ++row) {
      Add(rows.time(row), rows.id(row), cursor.payload());
    }
    return rows.begin + rows.count() < until;
  });
  VLOG_RETURN_IF_ERROR(index);
  for (const pb::Index::Segment& segment : index->segments()) Add(segment);
  return absl::OkStatus();
}

void DataFileWriter::EndGroup() {
  size_t count = rows_.count();
  if (count == 0) return;
  std::string lsns;
  for (size_t row = 0; row < count; ++row) PutFixed(&lsns, rows_.begin.value() + row);
  pb::Index::Group* group = index_.add_groups();
  *group = out_.AddGroup(count, {{{"lsn"}, parquet::kInt64, lsns, BoundsOf(lsns)},
                                 {{"time"}, parquet::kInt64, rows_.times, BoundsOf(rows_.times)},
                                 {{"writer"}, parquet::kInt64, rows_.writers},
                                 {{"seq"}, parquet::kInt64, rows_.seqs},
                                 {{"payload"}, parquet::kByteArray, rows_.payloads}});
  group->set_begin(rows_.begin.value());
  group->set_end(entry_.end());
  entry_.set_raw_size(entry_.raw_size() + rows_.payloads.size() + count * kRowBytes);
  rows_.begin += count;
  for (std::string* values : {&rows_.times, &rows_.writers, &rows_.seqs, &rows_.payloads}) {
    values->clear();
  }
}

DataFile DataFileWriter::Finish() && {
  EndGroup();
  std::string index = index_.SerializeAsString();
  entry_.set_index_offset(out_.AddOpaque(index));
  entry_.set_index_size(index.size());
  entry_.set_index_digest(Sha256(index));
  Bytes bytes(std::move(out_).Finish());
  entry_.set_size(bytes.size());
  return {std::move(entry_), Sha256(bytes.view()), bytes};
}

Status CheckDigest(const pb::File& entry, std::string_view file) {
  if (entry.path().ends_with(Sha256(file) + ".parquet")) return absl::OkStatus();
  return absl::DataLossError("its SHA-256 does not match the digest in its name");
}

StatusOr<pb::Index> DecodeIndex(const pb::File& entry, std::string_view index) {
  pb::Index decoded;
  if (Sha256(index) != entry.index_digest() ||
      !decoded.ParseFromArray(index.data(), static_cast<int>(index.size()))) {
    return absl::DataLossError("its embedded LSN index has a wrong digest");
  }
  uint64_t next = entry.begin();
  for (const pb::Index::Group& group : decoded.groups()) {
    if (group.begin() == next && group.end() > next) next = group.end();
  }
  if (next != entry.end())
    return absl::DataLossError(
        "its LSN range does not match its commit in the archive's Delta log");
  return decoded;
}

StatusOr<Rows> DecodeRows(const pb::Index::Group& group, std::string_view data) {
  Rows rows;
  rows.begin = Lsn(group.begin());
  int column = 1;  // the LSNs follow from `begin`
  for (std::string* values : {&rows.times, &rows.writers, &rows.seqs, &rows.payloads}) {
    if (column >= group.pages_size())
      return absl::DataLossError("a required Parquet column is missing");
    StatusOr<std::string> page = parquet::ReadPage(data, group.pages(column++));
    VLOG_RETURN_IF_ERROR(page);
    *values = *std::move(page);
  }
  size_t count = group.end() - group.begin();
  RecordCursor cursor(rows.payloads);
  size_t payloads = 0;
  while (cursor.Next()) ++payloads;
  bool even = rows.count() == count && payloads == count && cursor.ok() &&
              rows.times.size() == rows.seqs.size() && rows.writers.size() == rows.seqs.size();
  if (!even) return absl::DataLossError("its Parquet columns differ in length");
  return rows;
}

StatusOr<Lsn> FindTime(const pb::File& entry, std::string_view file, WallTime time) {
  Lsn at(entry.begin());
  StatusOr<pb::Index> index = VisitGroups(entry, file, [&](const Rows& rows) {
    for (size_t row = 0; row < rows.count(); ++row, at += 1) {
      if (rows.time(row) >= time) return false;
    }
    return true;
  });
  VLOG_RETURN_IF_ERROR(index);
  return at;
}

StatusOr<pb::File> DescribeFile(const std::string& path, std::string_view file) {
  pb::File entry;
  entry.set_path(path);
  entry.set_size(file.size());
  Status whole = CheckDigest(entry, file);
  VLOG_RETURN_IF_ERROR(whole);
  StatusOr<std::string_view> opaque = parquet::FindOpaque(file);
  VLOG_RETURN_IF_ERROR(opaque);
  StatusOr<pb::Index> index = pb::Index();
  if (!index->ParseFromString(std::string(*opaque)) || index->groups().empty())
    return absl::DataLossError("the archive's data file has no index");
  entry.set_index_offset(static_cast<uint64_t>(opaque->data() - file.data()));
  entry.set_index_size(opaque->size());
  entry.set_index_digest(Sha256(*opaque));
  entry.set_begin(index->groups(0).begin());
  entry.set_end(index->groups().rbegin()->end());
  index = VisitGroups(entry, file, [&entry](const Rows& rows) {
    if (rows.count() == 0) return true;
    if (entry.raw_size() == 0) entry.set_oldest(rows.time(0).unix_millis);
    entry.set_newest(rows.time(rows.count() - 1).unix_millis);
    entry.set_raw_size(entry.raw_size() + rows.payloads.size() + rows.count() * kRowBytes);
    return true;
  });
  VLOG_RETURN_IF_ERROR(index);
  return entry;
}

}  // namespace vlog::archive
