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
  ~ColdReader() { scheduler_.CancelTimer(expiry_); }

  // At least the record at `from`. Errors as Table's. REQUIRES: the file has that record.
  Task<StatusOr<std::vector<virtuallog::ArchivedRun>>> Read(std::shared_ptr<Table> table,
                                                            pb::File file, Lsn from,
                                                            uint64_t max_bytes);
  // The file and the segment of that record, for people.
  Task<StatusOr<std::string>> Explain(std::shared_ptr<Table> table, pb::File file, Lsn lsn);
  void Close();

 private:
  // The index of a file, or the records of a row group.
  struct Block {
    pb::Index index;
    std::vector<virtuallog::ArchivedRun> runs;
    uint64_t bytes = 0;
  };
  using Loaded = StatusOr<std::shared_ptr<const Block>>;
  struct Queue {
    uint64_t most_bytes;
    Duration keep_unused;
    std::list<std::string> keys = {};  // the least recently used first
    uint64_t bytes = 0;
  };
  struct Entry {
    std::optional<Loaded> block;  // none while it is fetched
    Queue* queue = nullptr;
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
  // Makes the entry the newest of that queue, unless it is evicted or still being fetched.
  void Touch(const std::string& key, Queue& queue);
  // Repeats itself until the cache is empty, so that an idle node frees the memory.
  void Evict();
  // Keeps the newest active entry until it expires, whatever its size.
  void EvictFrom(Queue& queue);

  async::Scheduler& scheduler_;
  const uint64_t cache_bytes_;
  std::map<std::string, size_t> fetching_;  // by store
  std::map<std::string, std::shared_ptr<Entry>> cache_;
  Queue active_;    // indexes, and row groups in which a reader will continue
  Queue finished_;  // row groups whose last read reached their end
  async::TimerId expiry_ = 0;
  bool closed_ = false;
  async::Event fetched_;
  Workers decoders_;
};

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_COLD_READER_H_
