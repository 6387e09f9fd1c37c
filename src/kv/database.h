// All keys of all databases in one order, {database, hash, key}: scans and images go through it,
// and their places mean the same on every replica and after a restart.
//
// Time is the log's clock, which whoever applies an entry sets. A key whose time has come is gone
// for everybody, whether it is deleted yet or not.
#ifndef VLOG_KV_DATABASE_H_
#define VLOG_KV_DATABASE_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "kv/changes.h"
#include "kv/rules.h"
#include "kv/value.h"

namespace vlog::kv {

inline constexpr int kDatabases = 16;
inline constexpr int64_t kNever = INT64_MAX;

struct KeyView {
  int database;
  uint64_t hash;
  std::string_view name;
};
struct Key {
  int database;
  uint64_t hash;
  std::string name;
  operator KeyView() const { return {database, hash, name}; }  // NOLINT: for the comparison
};

// Hears of what happens while an entry is applied; changes nothing.
class Observer {
 public:
  virtual ~Observer() = default;
  // The key has another value now, or none.
  virtual void Changed(int database, std::string_view name) = 0;
  // The key was deleted, for its time had come. Changed() was called before.
  virtual void Expired(int database, std::string_view name) = 0;
  // This command is done with its changes.
  virtual void Ran(const std::vector<std::string_view>& args) = 0;
  // How many subscribers this replica has for it.
  virtual int64_t Published(std::string_view channel, std::string_view message) = 0;
  // An image was loaded: all may be different.
  virtual void Replaced() = 0;
};

class Snapshot;

class Database {
 public:
  struct Entry {
    Value value;
    int64_t expires = kNever;  // Unix milliseconds
    uint64_t memory = 0;       // of key and value, as of the last Put() or Touch()
  };

  // ---- as the log goes on ----

  // REQUIRES: neither goes back. `position`: behind the entry that is applied.
  void Advance(int64_t now, uint64_t position);
  int64_t now() const { return now_; }
  uint64_t position() const { return position_; }
  // Those in force there.
  void set_rules(uint32_t rules) { rules_ = rules; }
  uint32_t rules() const { return rules_; }
  // When the next key is due; kNever.
  int64_t next_due() const { return due_.empty() ? kNever : due_.begin()->at; }
  // How many it deleted.
  size_t DeleteDue(size_t at_most);
  // The log's clock was set back; every key keeps the time that it had left.
  void Rebase(int64_t millis);
  void set_observer(Observer* observer) { observer_ = observer; }
  Observer* observer() const { return observer_; }

  // ---- keys ----

  // Null: there is none, or its time has come. Valid until a key is added or deleted.
  const Entry* Find(int database, std::string_view name) const;
  Entry* Find(int database, std::string_view name);
  // Replaces value and time. Whoever changes a value in place says so by Touch().
  Value& Put(int database, std::string_view name, Value value, int64_t expires = kNever);
  void SetExpiry(int database, std::string_view name, int64_t expires);
  // False: there was none. One that is due goes without being counted.
  bool Erase(int database, std::string_view name);
  void Touch(int database, std::string_view name);
  void Clear(int database);

  // Grows with every change. Only differences mean the same on every replica.
  uint64_t changes() const { return change_count_; }
  // When the key was last changed, deletions included; keys that are due now are deleted first.
  uint64_t LastChange(int database, std::string_view name);

  // ---- all keys ----

  size_t size(int database) const { return sizes_[static_cast<size_t>(database)]; }
  size_t expiring(int database) const { return expiring_[static_cast<size_t>(database)]; }
  // Calls see(name, entry) for the keys from `cursor` on, those that are due left out, until about
  // `count` were passed. Where to go on; 0: all were seen.
  template <typename See>
  uint64_t Scan(int database, uint64_t cursor, size_t count, See see) const {
    auto at = keys_.lower_bound(KeyView{database, cursor, std::string_view()});
    uint64_t last = 0;
    for (; at != keys_.end() && at->first.database == database; ++at) {
      // All keys of one hash come together.
      if (count == 0 && at->first.hash != last) return at->first.hash;
      last = at->first.hash;
      if (count > 0) --count;
      if (!IsDue(at->second)) see(std::string_view(at->first.name), at->second);
    }
    return 0;
  }
  // One of them, by a random number; null: there is none.
  const std::string* Any(int database, uint64_t random) const;

  // Those of EVAL and SCRIPT LOAD, by their SHA-1.
  const std::map<std::string, std::string>& scripts() const { return scripts_; }
  void AddScript(const std::string& name, std::string_view body);
  void ClearScripts();

  // ---- memory: a formula, the same on every replica ----
  static constexpr uint64_t kKeyBytes = 160;  // of a key or script, besides its texts
  uint64_t used_memory() const { return used_memory_; }
  uint64_t max_memory() const { return max_memory_; }  // 0: no limit
  void set_max_memory(uint64_t bytes) { max_memory_ = bytes; }

  // ---- the whole ----

  // Keys that others cannot guess to meet. Once, before there is any.
  void Seed(uint64_t seed);
  uint64_t seed() const { return seed_; }
  // To bytes and back, see snapshot.h. Restore() is false for bytes that no Save() wrote.
  void Save(std::string* out);
  bool Restore(std::string_view saved);
  // Nothing is left, as in new data.
  void Drop();
  // What is found while it is set is only looked at.
  void set_only_read(bool only_read) { only_read_ = only_read; }

 private:
  friend class Snapshot;
  friend class Restoring;
  struct Before {
    using is_transparent = void;
    bool operator()(const KeyView& a, const KeyView& b) const {
      if (a.database != b.database) return a.database < b.database;
      return a.hash != b.hash ? a.hash < b.hash : a.name < b.name;
    }
  };
  struct Due {
    int64_t at;
    int database;
    uint64_t hash;
    std::string name;
    auto operator<=>(const Due&) const = default;
  };
  using Keys = absl::btree_map<Key, Entry, Before>;

  KeyView View(int database, std::string_view name) const;
  uint64_t ChangeHash(const KeyView& key) const {
    return key.hash + static_cast<uint64_t>(key.database);
  }
  bool IsDue(const Entry& entry) const { return entry.expires <= now_; }
  void Note(const KeyView& key);
  void Forget(const KeyView& key, int64_t expires);
  void Expect(const KeyView& key, int64_t expires);
  void Remove(Keys::iterator at);
  void Recount(std::string_view name, Entry& entry);
  // Before anything is changed.
  void Preserve(const KeyView& key, const Entry* entry);
  // All but the keys.
  void SaveHead(std::string* out) const;
  bool RestoreHead(std::string_view saved, uint64_t* keys);
  bool RestoreEntry(std::string_view saved);

  uint64_t seed_ = 0;
  int64_t now_ = 0;
  uint64_t position_ = 0;
  uint32_t rules_ = kNewestRules;
  Keys keys_;
  absl::btree_set<Due> due_;
  std::array<size_t, kDatabases> sizes_{};
  std::array<size_t, kDatabases> expiring_{};
  Changes changes_;
  uint64_t change_count_ = 0;
  std::map<std::string, std::string> scripts_;
  uint64_t used_memory_ = 0;
  uint64_t max_memory_ = 0;
  Observer* observer_ = nullptr;
  std::vector<Snapshot*> snapshots_;
  bool only_read_ = false;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_DATABASE_H_
