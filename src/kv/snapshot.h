// All data as they were at one moment, piece by piece, while they go on changing. What changes is
// saved before its first change, if it was not handed out yet: there is no second copy of the rest.
#ifndef VLOG_KV_SNAPSHOT_H_
#define VLOG_KV_SNAPSHOT_H_

#include <map>
#include <optional>
#include <string>

#include "kv/database.h"

namespace vlog::kv {

class Snapshot {
 public:
  // Of the data as they are now, which outlive this.
  explicit Snapshot(Database& data);
  ~Snapshot();
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;

  // The next 64 KiB or so; "": that was all. Nothing: all data were replaced meanwhile.
  std::optional<std::string> Next();

 private:
  friend class Database;
  // The key is about to change, or to be made.
  void Preserve(const KeyView& key, const Database::Entry* entry);

  Database* data_;  // null: replaced
  std::string head_;
  // All before it was handed out; nothing: all was.
  std::optional<Key> next_;
  ValueCursor cursor_;  // within the value of that key
  // Of keys that have changed since: as they were, nothing for those that were not there.
  std::map<Key, std::optional<Database::Entry>, Database::Before> kept_;
};

// Builds data of the pieces of a snapshot.
class Restoring {
 public:
  // REQUIRES: `data` is new.
  explicit Restoring(Database& data) : data_(data) {}
  // False: these bytes are of no snapshot.
  bool Add(std::string_view piece);
  // Whether that was all.
  bool whole() const { return headed_ && held_.empty() && left_ == 0; }

 private:
  Database& data_;
  std::string held_;  // that is no whole entry yet
  bool headed_ = false;
  uint64_t left_ = 0;  // keys
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SNAPSHOT_H_
