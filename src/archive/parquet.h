// Writes Parquet files: one version 1 page for each column of a row group, in PLAIN encoding. Pure.
#ifndef VLOG_ARCHIVE_PARQUET_H_
#define VLOG_ARCHIVE_PARQUET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/table.pb.h"
#include "base/status.h"

namespace vlog::archive::parquet {

// The numbers are those of parquet.thrift.
enum Type : uint8_t { kBoolean = 0, kInt32 = 1, kInt64 = 2, kByteArray = 6 };
enum Repetition : uint8_t { kRequired = 0, kOptional = 1, kRepeated = 2 };
enum Converted : uint8_t { kUtf8 = 0, kMap = 1, kList = 3, kTimestampMicros = 10 };

// The schema is a tree in depth-first order, without its root.
struct Node {
  std::string name;
  std::optional<Type> type;  // none: a group
  Repetition repetition = kRequired;
  std::optional<Converted> converted = {};
  int children = 0;
};

struct Column {
  std::vector<std::string> path;
  Type type;
  std::string_view page;                                   // levels and values
  std::optional<std::pair<int64_t, int64_t>> bounds = {};  // the least and the greatest value
};

class Writer {
 public:
  Writer(std::vector<Node> schema, bool compresses);

  // Returns where the pages are. No column has more than one value in a row.
  pb::Index::Group AddGroup(uint64_t rows, const std::vector<Column>& columns);
  // Bytes that Parquet readers ignore. Returns their offset.
  uint64_t AddOpaque(std::string_view data);
  std::string Finish() &&;

 private:
  struct Chunk {
    Column column;  // without its page
    uint64_t offset;
    uint64_t size;  // these two with the page's header
    uint64_t raw_size;
  };
  struct Group {
    uint64_t rows;
    std::vector<Chunk> chunks;
  };
  std::string Footer() const;

  const std::vector<Node> schema_;
  const bool compresses_;
  std::string out_;
  std::vector<Group> groups_;
};

// The values of a compressed page. `group` has the bytes of its row group. kDataLoss.
StatusOr<std::string> ReadPage(std::string_view group, const pb::Index::Page& page);

// What Writer::AddOpaque() has added between the last row group and the footer. kDataLoss.
StatusOr<std::string_view> FindOpaque(std::string_view file);

}  // namespace vlog::archive::parquet

#endif  // VLOG_ARCHIVE_PARQUET_H_
