#include "archive/parquet.h"

#include <isa-l/crc.h>
#include <thrift/protocol/TCompactProtocol.h>
#include <thrift/transport/TBufferTransports.h>
#include <zstd.h>
#include <algorithm>
#include <array>
#include <memory>

#include "base/check.h"
#include "base/coding.h"

namespace vlog::archive::parquet {
namespace {

namespace wire = apache::thrift::protocol;
using apache::thrift::transport::TMemoryBuffer;

constexpr char kMagic[] = "PAR1";
constexpr int kPlain = 0;
constexpr int kRle = 3;
constexpr int kZstd = 6;
constexpr int kZstdLevel = 1;

// Writes one struct of parquet.thrift by its field numbers.
class Thrift {
 public:
  Thrift() { Element(); }
  Thrift& I32(int16_t field, int64_t value) {
    out_.writeFieldBegin("", wire::T_I32, field);
    return I32(value);
  }
  Thrift& I64(int16_t field, uint64_t value) {
    out_.writeFieldBegin("", wire::T_I64, field);
    out_.writeI64(static_cast<int64_t>(value));
    return *this;
  }
  Thrift& Binary(int16_t field, const std::string& value) {
    out_.writeFieldBegin("", wire::T_STRING, field);
    return Binary(value);
  }
  Thrift& Struct(int16_t field) {
    out_.writeFieldBegin("", wire::T_STRUCT, field);
    return Element();
  }
  Thrift& End() {
    out_.writeFieldStop();
    out_.writeStructEnd();
    return *this;
  }
  // Its elements follow, written by the next three.
  Thrift& List(int16_t field, wire::TType of, size_t count) {
    out_.writeFieldBegin("", wire::T_LIST, field);
    out_.writeListBegin(of, static_cast<uint32_t>(count));
    return *this;
  }
  Thrift& I32(int64_t value) {
    out_.writeI32(static_cast<int32_t>(value));
    return *this;
  }
  Thrift& Binary(const std::string& value) {
    out_.writeBinary(value);
    return *this;
  }
  Thrift& Element() {
    out_.writeStructBegin("");
    return *this;
  }
  std::string Finish() { return End().buffer_->getBufferAsString(); }

 private:
  std::shared_ptr<TMemoryBuffer> buffer_ = std::make_shared<TMemoryBuffer>();
  wire::TCompactProtocolT<TMemoryBuffer> out_{buffer_};
};

uint32_t PageCrc(std::string_view data) {
  return crc32_gzip_refl(0, reinterpret_cast<const unsigned char*>(data.data()), data.size());
}

std::string Compress(std::string_view data) {
  std::string out(ZSTD_compressBound(data.size()), '\0');
  size_t size = ZSTD_compress(out.data(), out.size(), data.data(), data.size(), kZstdLevel);
  VLOG_CHECK(ZSTD_isError(size) == 0, "zstd has room for its output");
  out.resize(size);
  return out;
}

std::string PlainInt64(int64_t value) {
  std::string out;
  PutFixed(&out, value);
  return out;
}

void PutSchema(const std::vector<Node>& schema, Thrift& out) {
  int64_t top = std::ssize(schema);
  for (const Node& node : schema) top -= node.children;
  out.List(2, wire::T_STRUCT, schema.size() + 1).Element().Binary(4, "schema").I32(5, top).End();
  for (const Node& node : schema) {
    out.Element();
    if (node.type) out.I32(1, *node.type);
    out.I32(3, node.repetition).Binary(4, node.name);
    if (!node.type) out.I32(5, node.children);
    if (node.converted) out.I32(6, *node.converted);
    out.End();
  }
}

// Where the last column chunk ends. It descends from FileMetaData to each ColumnMetaData.
uint64_t ReadChunksEnd(wire::TProtocol& in, size_t depth) {
  constexpr std::array<int16_t, 3> kPath = {4, 1, 3};
  uint64_t end = 0;
  std::string name;
  wire::TType type{};
  int16_t field = 0;
  in.readStructBegin(name);
  for (in.readFieldBegin(name, type, field); type != wire::T_STOP;
       in.readFieldBegin(name, type, field)) {
    if (depth < kPath.size() && field == kPath[depth]) {
      uint32_t count = 1;
      if (type == wire::T_LIST) in.readListBegin(type, count);
      for (; count > 0; --count) end = std::max(end, ReadChunksEnd(in, depth + 1));
    } else if (depth == kPath.size() && (field == 7 || field == 9)) {  // its size and its offset
      int64_t value = 0;
      in.readI64(value);
      end += static_cast<uint64_t>(value);
    } else {
      in.skip(type);
    }
  }
  in.readStructEnd();
  return end;
}

}  // namespace

Writer::Writer(std::vector<Node> schema, bool compresses)
    : schema_(std::move(schema)), compresses_(compresses), out_(kMagic) {}

pb::Index::Group Writer::AddGroup(uint64_t rows, const std::vector<Column>& columns) {
  pb::Index::Group placed;
  placed.set_offset(out_.size());
  Group& group = groups_.emplace_back(Group{rows, {}});
  for (const Column& column : columns) {
    std::string stored = compresses_ ? Compress(column.page) : std::string(column.page);
    pb::Index::Page* page = placed.add_pages();
    page->set_size(stored.size());
    page->set_raw_size(column.page.size());
    page->set_crc(PageCrc(stored));
    Thrift header;  // PageHeader, with a DataPageHeader
    header.I32(1, 0).I32(2, std::ssize(column.page)).I32(3, std::ssize(stored)).I32(4, page->crc());
    header.Struct(5)
        .I32(1, static_cast<int64_t>(rows))
        .I32(2, kPlain)
        .I32(3, kRle)
        .I32(4, kRle)
        .End();
    std::string head = header.Finish();
    group.chunks.push_back(
        {column, out_.size(), head.size() + stored.size(), head.size() + column.page.size()});
    group.chunks.back().column.page = {};
    out_ += head;
    page->set_offset(out_.size() - placed.offset());
    out_ += stored;
  }
  placed.set_size(out_.size() - placed.offset());
  return placed;
}

uint64_t Writer::AddOpaque(std::string_view data) {
  out_ += data;
  return out_.size() - data.size();
}

// FileMetaData, with a RowGroup of ColumnChunks for each group.
std::string Writer::Footer() const {
  Thrift out;
  PutSchema(schema_, out.I32(1, 1));
  uint64_t rows = 0;
  for (const Group& group : groups_) rows += group.rows;
  out.I64(3, rows).List(4, wire::T_STRUCT, groups_.size());
  for (const Group& group : groups_) {
    uint64_t raw_size = 0;
    out.Element().List(1, wire::T_STRUCT, group.chunks.size());
    for (const auto& [column, offset, size, raw] : group.chunks) {
      out.Element().I64(2, 0).Struct(3).I32(1, column.type);
      out.List(2, wire::T_I32, 2).I32(kPlain).I32(kRle).List(3, wire::T_STRING, column.path.size());
      for (const std::string& name : column.path) out.Binary(name);
      out.I32(4, compresses_ ? kZstd : 0)
          .I64(5, group.rows)
          .I64(6, raw)
          .I64(7, size)
          .I64(9, offset);
      if (column.bounds) {
        out.Struct(12).I64(3, 0).Binary(5, PlainInt64(column.bounds->second));
        out.Binary(6, PlainInt64(column.bounds->first)).End();
      }
      out.End().End();
      raw_size += raw;
    }
    out.I64(2, raw_size).I64(3, group.rows).End();
  }
  // Without column orders, readers ignore the bounds.
  size_t columns = groups_.front().chunks.size();
  out.Binary(6, "vlog version 1.0.0").List(7, wire::T_STRUCT, columns);
  for (size_t i = 0; i < columns; ++i) out.Element().Struct(1).End().End();
  return out.Finish();
}

std::string Writer::Finish() && {
  VLOG_CHECK(!groups_.empty(), "a file has rows");
  std::string footer = Footer();
  out_ += footer;
  PutFixed(&out_, static_cast<uint32_t>(footer.size()));
  out_ += kMagic;
  return std::move(out_);
}

StatusOr<std::string> ReadPage(std::string_view group, const pb::Index::Page& page) {
  if (page.offset() > group.size() || page.size() > group.size() - page.offset()) {
    return absl::DataLossError("a Parquet page extends past the end of its row group");
  }
  std::string_view stored = group.substr(page.offset(), page.size());
  if (PageCrc(stored) != page.crc())
    return absl::DataLossError("a Parquet page has a wrong checksum");
  std::string values(page.raw_size(), '\0');
  size_t size = ZSTD_decompress(values.data(), values.size(), stored.data(), stored.size());
  if (size != values.size()) return absl::DataLossError("a Parquet page cannot be decompressed");
  return values;
}

StatusOr<std::string_view> FindOpaque(std::string_view file) {
  constexpr size_t kTrailerBytes = 8;
  Status malformed = absl::DataLossError("its Parquet footer is malformed");
  if (file.size() < kTrailerBytes) return malformed;
  size_t trailer = file.size() - kTrailerBytes;
  auto size = GetFixed<uint32_t>(file.data() + trailer);
  if (size > trailer) return malformed;
  auto buffer = std::make_shared<TMemoryBuffer>();
  buffer->write(reinterpret_cast<const uint8_t*>(file.data() + trailer - size), size);
  wire::TCompactProtocolT<TMemoryBuffer> in(buffer);
  try {
    uint64_t begin = ReadChunksEnd(in, 0);
    if (begin > trailer - size) return malformed;
    return file.substr(begin, trailer - size - begin);
  } catch (const apache::thrift::TException&) {
    return malformed;
  }
}

}  // namespace vlog::archive::parquet
