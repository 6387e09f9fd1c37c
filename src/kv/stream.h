// A stream: entries in the order of their ids, and groups of consumers that share them out.
#ifndef VLOG_KV_STREAM_H_
#define VLOG_KV_STREAM_H_

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <memory>
#include "absl/container/btree_map.h"
#include "base/coding.h"

namespace vlog::kv {

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;
  friend auto operator<=>(const StreamId&, const StreamId&) = default;
  std::string ToString() const { return std::to_string(ms) + "-" + std::to_string(seq); }
  // The next one and the one before. REQUIRES: there is one.
  StreamId Next() const { return seq == UINT64_MAX ? StreamId{ms + 1, 0} : StreamId{ms, seq + 1}; }
  StreamId Previous() const {
    return seq == 0 ? StreamId{ms - 1, UINT64_MAX} : StreamId{ms, seq - 1};
  }
};
inline constexpr StreamId kLastId = {UINT64_MAX, UINT64_MAX};

// Delivered to a consumer, and not acknowledged.
struct PendingEntry {
  std::string consumer;
  int64_t delivered = 0;  // the last time, Unix milliseconds
  int64_t deliveries = 1;
};

struct StreamConsumer {
  int64_t seen = 0;  // Unix milliseconds
  std::set<StreamId> pending;
};

struct StreamGroup {
  StreamId last;                // delivered to any consumer
  std::optional<int64_t> read;  // entries up to there, if that is known
  std::map<StreamId, PendingEntry> pending;
  std::map<std::string, StreamConsumer> consumers;
  // Of the names in both maps, which therefore change only through the functions below.
  uint64_t name_bytes = 0;

  // Made if there is none.
  StreamConsumer& Consumer(const std::string& name, int64_t now);
  // The entry belongs to this consumer now.
  PendingEntry& Give(StreamId id, const std::string& consumer);
  bool Forget(StreamId id);
  // With its pending entries. REQUIRES: it exists.
  void RemoveConsumer(const std::string& name);
};

struct Stream {
  using Fields = std::vector<std::string>;  // name, value, name, value

  // Copies share the fields. Changed only by Add() and Remove().
  using Entries = absl::btree_map<StreamId, std::shared_ptr<const Fields>>;
  Entries entries;
  uint64_t field_count = 0;
  uint64_t field_bytes = 0;
  StreamId last;         // that an entry ever had
  StreamId max_deleted;  // by XDEL
  uint64_t added = 0;    // entries, ever
  std::map<std::string, StreamGroup> groups;

  StreamId first() const { return entries.empty() ? StreamId() : entries.begin()->first; }
  // How many entries were ever added up to `id`, if that can be told.
  std::optional<int64_t> CountUpTo(StreamId id) const;
  // Whether an entry behind `id` was deleted from the middle.
  bool HasHoleFrom(StreamId id) const;
  // How many entries the group has not been given yet.
  std::optional<int64_t> Lag(const StreamGroup& group) const;

  void Add(StreamId id, Fields fields);
  void Remove(Entries::iterator begin, Entries::iterator end);
  // The log's clock was set back. IDs stay as they are.
  void Rebase(int64_t millis);

  // It is saved as its head, each of its entries, and its groups.
  uint64_t SavedBytes() const;
  void PutHead(std::string* out) const;
  static void PutEntry(StreamId id, const Fields& fields, std::string* out);
  void PutGroups(std::string* out) const;
  void Read(Decoder* in);
};

}  // namespace vlog::kv

#endif  // VLOG_KV_STREAM_H_
