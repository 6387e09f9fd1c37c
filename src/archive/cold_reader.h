// Reads archived records with range requests, through one bounded cache for all tables.
#ifndef VLOG_ARCHIVE_COLD_READER_H_
#define VLOG_ARCHIVE_COLD_READER_H_

#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "archive/table.h"

namespace vlog::archive {

// Thread rule: the Env's executor. Calls overlap, and those for one row group share a request.
class ColdReader {
 public:
  ColdReader(env::Env& env, uint64_t cache_bytes);

  // At least the record at `from`. Errors as Table's. REQUIRES: the file has that record.
  Task<StatusOr<std::vector<virtuallog::ArchivedRun>>> Read(std::shared_ptr<Table> table,
                                                            pb::File file, Lsn from,
                                                            uint64_t max_bytes);
  // The file and the segment of that record, for people.
  Task<StatusOr<std::string>> Explain(std::shared_ptr<Table> table, pb::File file, Lsn lsn);
  void Close() { decoders_.Close(); }

 private:
  // The index of a file, or the records of a row group.
  struct Block {
    pb::Index index;
    std::vector<virtuallog::ArchivedRun> runs;
    uint64_t bytes = 0;
  };
  using Loaded = StatusOr<std::shared_ptr<const Block>>;
  struct Entry {
    std::optional<Loaded> block;  // none while it is fetched
    std::list<std::string>::iterator used;
    Instant used_at;
  };
  // Without a group, the file's index.
  Task<Loaded> Load(std::shared_ptr<Table> table, pb::File file,
                    std::optional<pb::Index::Group> group);
  Task<Loaded> Fetch(std::shared_ptr<Table> table, pb::File file,
                     std::optional<pb::Index::Group> group);
  static Loaded Decode(const pb::File& file, const std::optional<pb::Index::Group>& group,
                       const Bytes& data);
  // Keeps the newest entry, whatever its size.
  void Evict();

  async::Scheduler& scheduler_;
  const uint64_t cache_bytes_;
  uint64_t bytes_ = 0;
  size_t fetching_ = 0;
  std::map<std::string, std::shared_ptr<Entry>> cache_;
  std::list<std::string> used_;  // the keys of the loaded entries, the least recently used first
  async::Event fetched_;
  Workers decoders_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_COLD_READER_H_
