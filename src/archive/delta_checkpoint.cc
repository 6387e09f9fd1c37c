// The Delta checkpoint of a table, which only other tools read.
#include <list>
#include <utility>

#include "archive/delta_log.h"
#include "archive/parquet.h"
#include "base/coding.h"

namespace vlog::archive {
namespace {

// Each row is one action, and the rows of an action are consecutive. Maps and lists have at most
// one element, so each row has one level in each column.
class CheckpointWriter {
 public:
  explicit CheckpointWriter(size_t rows) : rows_(rows) {}

  // The next `count` rows are this action; its fields follow.
  void Action(const std::string& name, int fields, size_t count) {
    first_ += std::exchange(count_, count);
    path_.assign(1, name);
    schema_.push_back({name, std::nullopt, parquet::kOptional, std::nullopt, fields});
  }
  void BeginStruct(const std::string& name, int fields) {
    path_.push_back(name);
    schema_.push_back({name, std::nullopt, parquet::kRequired, std::nullopt, fields});
  }
  void EndStruct() { path_.pop_back(); }

  void Field(const std::string& name, parquet::Type type, const std::string& values) {
    schema_.push_back({name, type});
    if (type == parquet::kByteArray) schema_.back().converted = parquet::kUtf8;
    AddColumn({name}, type, Levels(1) + values);
  }
  void False(const std::string& name) {
    Field(name, parquet::kBoolean, std::string((count_ + 7) / 8, '\0'));
  }
  void Map(const std::string& name, const std::string& keys = "", const std::string& values = "") {
    Repeated(name, parquet::kMap, "key_value", {{"key", keys}, {"value", values}});
  }
  void List(const std::string& name, const std::string& values) {
    Repeated(name, parquet::kList, "list", {{"element", values}});
  }

  std::string Finish() && {
    // Without compression, every keeper writes the same bytes.
    parquet::Writer out(std::move(schema_), /*compresses=*/false);
    out.AddGroup(rows_, columns_);
    return std::move(out).Finish();
  }

 private:
  // `level` for the rows of this action and 0 for the others, as runs of the RLE encoding.
  std::string Levels(char level) const {
    std::string runs;
    auto run = [&runs](size_t length, char value) {
      if (length == 0) return;
      for (length <<= 1; length >= 0x80; length >>= 7) runs += static_cast<char>(length | 0x80);
      runs += {static_cast<char>(length), value};
    };
    run(first_, 0);
    run(count_, level);
    run(rows_ - first_ - count_, 0);
    std::string out;
    PutString(&out, runs);
    return out;
  }

  void Repeated(const std::string& name, parquet::Converted converted, const std::string& middle,
                const std::vector<std::pair<std::string, std::string>>& leaves) {
    schema_.push_back({name, std::nullopt, parquet::kRequired, converted, 1});
    schema_.push_back(
        {middle, std::nullopt, parquet::kRepeated, std::nullopt, static_cast<int>(leaves.size())});
    for (const auto& [leaf, values] : leaves) {
      schema_.push_back({leaf, parquet::kByteArray, parquet::kRequired, parquet::kUtf8});
      AddColumn({name, middle, leaf}, parquet::kByteArray,
                Levels(0).append(Levels(values.empty() ? 1 : 2)).append(values));
    }
  }

  void AddColumn(std::vector<std::string> path, parquet::Type type, std::string page) {
    path.insert(path.begin(), path_.begin(), path_.end());
    columns_.push_back({std::move(path), type, pages_.emplace_back(std::move(page))});
  }

  const size_t rows_;
  size_t first_ = 0;
  size_t count_ = 0;
  std::vector<std::string> path_;
  std::vector<parquet::Node> schema_;
  std::list<std::string> pages_;
  std::vector<parquet::Column> columns_;
};

template <typename T>
std::string Plain(const T& value) {
  std::string out;
  if constexpr (std::is_integral_v<T>) {
    PutFixed(&out, value);
  } else {
    PutString(&out, value);
  }
  return out;
}

template <typename Entries, typename Get>
std::string PlainOfEach(const Entries& entries, Get get) {
  std::string out;
  for (const auto& each : entries) out += Plain(get(each));
  return out;
}

}  // namespace

std::string CheckpointFile(const std::string& table, const pb::State& state) {
  const auto& files = state.files();
  const auto& removed = state.removed();
  auto path = [](const auto& each) { return each.path(); };
  CheckpointWriter out(2 + files.size() + removed.size());
  out.Action("protocol", 3, 1);
  out.Field("minReaderVersion", parquet::kInt32, Plain(kReaderVersion));
  out.Field("minWriterVersion", parquet::kInt32, Plain(kWriterVersion));
  out.List("writerFeatures", Plain(kWriterFeature));

  out.Action("metaData", 5, 1);
  out.Field("id", parquet::kByteArray, Plain(TableUuid(table)));
  out.BeginStruct("format", 2);
  out.Field("provider", parquet::kByteArray, Plain("parquet"));
  out.Map("options");
  out.EndStruct();
  out.Field("schemaString", parquet::kByteArray, Plain(SchemaJson()));
  out.List("partitionColumns", "");
  out.Map("configuration", Plain(kRetentionProperty), Plain(kRetentionValue));

  out.Action("add", 6, files.size());
  out.Field("path", parquet::kByteArray, PlainOfEach(files, path));
  out.Map("partitionValues");
  out.Field("size", parquet::kInt64,
            PlainOfEach(files, [](const auto& each) { return each.size(); }));
  out.Field("modificationTime", parquet::kInt64,
            PlainOfEach(files, [](const auto& each) { return each.newest(); }));
  out.False("dataChange");
  out.Field("stats", parquet::kByteArray, PlainOfEach(files, StatsJson));

  out.Action("remove", 3, removed.size());
  out.Field("path", parquet::kByteArray, PlainOfEach(removed, path));
  out.Field("deletionTimestamp", parquet::kInt64,
            PlainOfEach(removed, [](const auto& each) { return each.time(); }));
  out.False("dataChange");
  return std::move(out).Finish();
}

}  // namespace vlog::archive
