#include "kv/database.h"

#include <algorithm>
#include <utility>

#include "kv/keyed_hash.h"
#include "kv/snapshot.h"

namespace vlog::kv {
namespace {

// So many keys are passed to draw one: keys lie at random distances, and the one behind a wide gap
// would come too often.
constexpr uint64_t kSteps = 16;

}  // namespace

KeyView Database::View(int database, std::string_view name) const {
  // Cursors are these hashes; some clients keep them in 63 bits, and 0 is the end.
  return {database, std::max<uint64_t>(1, KeyedHash(seed_, name) >> 2), name};
}

void Database::Advance(int64_t now, uint64_t position) {
  now_ = std::max(now_, now);
  position_ = position;
}

const Database::Entry* Database::Find(int database, std::string_view name) const {
  auto at = keys_.find(View(database, name));
  return at == keys_.end() || IsDue(at->second) ? nullptr : &at->second;
}

Database::Entry* Database::Find(int database, std::string_view name) {
  KeyView key = View(database, name);
  auto at = keys_.find(key);
  if (at == keys_.end() || IsDue(at->second)) return nullptr;
  if (!only_read_) Preserve(key, &at->second);
  return &at->second;
}

void Database::Preserve(const KeyView& key, const Entry* entry) {
  for (Snapshot* snapshot : snapshots_) snapshot->Preserve(key, entry);
}

void Database::Forget(const KeyView& key, int64_t expires) {
  if (expires == kNever) return;
  --expiring_[static_cast<size_t>(key.database)];
  due_.erase(Due{expires, key.database, key.hash, std::string(key.name)});
}

void Database::Expect(const KeyView& key, int64_t expires) {
  if (expires == kNever) return;
  ++expiring_[static_cast<size_t>(key.database)];
  due_.insert(Due{expires, key.database, key.hash, std::string(key.name)});
}

void Database::Note(const KeyView& key) {
  changes_.Changed(ChangeHash(key), position_);
  ++change_count_;
  if (observer_ != nullptr) observer_->Changed(key.database, key.name);
}

Value& Database::Put(int database, std::string_view name, Value value, int64_t expires) {
  KeyView key = View(database, name);
  auto at = keys_.find(key);
  Preserve(key, at == keys_.end() ? nullptr : &at->second);
  if (at == keys_.end()) {
    at = keys_.emplace(Key{database, key.hash, std::string(name)}, Entry()).first;
    ++sizes_[static_cast<size_t>(database)];
  }
  if (at->second.expires != expires) {
    Forget(key, at->second.expires);
    Expect(key, expires);
  }
  at->second.value = std::move(value);
  at->second.expires = expires;
  Recount(name, at->second);
  Note(key);
  return at->second.value;
}

void Database::SetExpiry(int database, std::string_view name, int64_t expires) {
  KeyView key = View(database, name);
  auto at = keys_.find(key);
  if (at == keys_.end()) return;
  Preserve(key, &at->second);
  Forget(key, at->second.expires);
  Expect(key, expires);
  at->second.expires = expires;
  Note(key);
}

void Database::Remove(Keys::iterator at) {
  KeyView key = at->first;
  Preserve(key, &at->second);
  Forget(key, at->second.expires);
  --sizes_[static_cast<size_t>(key.database)];
  used_memory_ -= at->second.memory;
  Note(key);
  keys_.erase(at);
}

bool Database::Erase(int database, std::string_view name) {
  auto at = keys_.find(View(database, name));
  if (at == keys_.end()) return false;
  bool was_there = !IsDue(at->second);
  Remove(at);
  return was_there;
}

void Database::Recount(std::string_view name, Entry& entry) {
  used_memory_ -= entry.memory;
  entry.memory = kKeyBytes + name.size() + MemoryOf(entry.value);
  used_memory_ += entry.memory;
}

void Database::Touch(int database, std::string_view name) {
  KeyView key = View(database, name);
  if (auto at = keys_.find(key); at != keys_.end()) Recount(name, at->second);
  Note(key);
}

void Database::AddScript(const std::string& name, std::string_view body) {
  if (scripts_.try_emplace(name, body).second) used_memory_ += kKeyBytes + body.size();
}

void Database::ClearScripts() {
  for (const auto& [name, body] : std::exchange(scripts_, {})) {
    used_memory_ -= kKeyBytes + body.size();
  }
}

void Database::Rebase(int64_t millis) {
  now_ -= millis;
  for (auto& [key, entry] : keys_) {
    auto* stream = std::get_if<std::unique_ptr<Stream>>(&entry.value);
    if (stream == nullptr && entry.expires == kNever) continue;
    Preserve(key, &entry);
    if (stream != nullptr) (*stream)->Rebase(millis);
    if (entry.expires == kNever) continue;
    Forget(key, entry.expires);
    entry.expires -= millis;
    Expect(key, entry.expires);
  }
}

void Database::Clear(int database) {
  auto first = keys_.lower_bound(KeyView{database, 0, std::string_view()});
  auto last = first;
  for (; last != keys_.end() && last->first.database == database; ++last) {
    Preserve(last->first, &last->second);
    Forget(last->first, last->second.expires);
    used_memory_ -= last->second.memory;
    Note(last->first);
  }
  keys_.erase(first, last);
  sizes_[static_cast<size_t>(database)] = 0;
}

size_t Database::DeleteDue(size_t at_most) {
  size_t deleted = 0;
  for (; deleted < at_most && next_due() <= now_; ++deleted) {
    Due due = *due_.begin();
    Remove(keys_.find(KeyView{due.database, due.hash, due.name}));
    if (observer_ != nullptr) observer_->Expired(due.database, due.name);
  }
  return deleted;
}

uint64_t Database::LastChange(int database, std::string_view name) {
  KeyView key = View(database, name);
  auto at = keys_.find(key);
  if (at != keys_.end() && IsDue(at->second)) {
    Remove(at);
    if (observer_ != nullptr) observer_->Expired(database, name);
  }
  return changes_.Last(ChangeHash(key));
}

const std::string* Database::Any(int database, uint64_t random) const {
  uint64_t steps = random % kSteps;
  auto first = keys_.lower_bound(KeyView{database, 0, std::string_view()});
  auto at = keys_.lower_bound(KeyView{database, random >> 2, std::string_view()});
  // Each step passes a key that can be given; twice around without one: there is none.
  for (int around = 0; around < 2;) {
    if (at == keys_.end() || at->first.database != database) {
      at = first;
      if (at == keys_.end() || at->first.database != database) return nullptr;
      ++around;
    }
    if (!IsDue(at->second)) {
      if (steps-- == 0) return &at->first.name;
      around = 0;
    }
    ++at;
  }
  return nullptr;
}

void Database::Seed(uint64_t seed) {
  if (seed_ == 0 && keys_.empty()) seed_ = seed;
}

void Database::SaveHead(std::string* out) const {
  PutFixed(out, seed_);
  PutFixed(out, now_);
  PutFixed(out, position_);
  changes_.Save(out);
  PutFixed<uint64_t>(out, scripts_.size());
  for (const auto& [name, body] : scripts_) {
    PutString(out, name);
    PutString(out, body);
  }
  PutFixed<uint64_t>(out, keys_.size());
  // Left out otherwise, so that all versions write the same bytes under the same rules.
  if (max_memory_ != 0) PutFixed(out, max_memory_);
}

bool Database::RestoreHead(std::string_view saved, uint64_t* keys) {
  Decoder in(saved);
  seed_ = in.Fixed<uint64_t>();
  now_ = in.Fixed<int64_t>();
  position_ = in.Fixed<uint64_t>();
  changes_.Read(&in);
  for (auto left = in.Fixed<uint64_t>(); left > 0 && in.ok(); --left) {
    std::string name(in.String());
    AddScript(name, in.String());
  }
  *keys = in.Fixed<uint64_t>();
  if (in.remaining() > 0) max_memory_ = in.Fixed<uint64_t>();
  return in.done();
}

bool Database::RestoreEntry(std::string_view saved) {
  Decoder in(saved);
  int database = in.Fixed<uint8_t>();
  KeyView key = View(database, in.String());
  Entry entry;
  entry.expires = in.Fixed<int64_t>();
  if (!ReadValue(&in, &entry.value) || !in.done() || database >= kDatabases) return false;
  Expect(key, entry.expires);
  Recount(key.name, entry);
  ++sizes_[static_cast<size_t>(database)];
  keys_.emplace_hint(keys_.end(), Key{database, key.hash, std::string(key.name)}, std::move(entry));
  return true;
}

void Database::Save(std::string* out) {
  Snapshot all(*this);
  for (std::string piece = *all.Next(); !piece.empty(); piece = *all.Next()) out->append(piece);
}

void Database::Drop() {
  for (Snapshot* snapshot : snapshots_) snapshot->data_ = nullptr;
  Observer* observer = observer_;
  *this = Database();
  observer_ = observer;
}

bool Database::Restore(std::string_view saved) {
  Drop();
  Restoring restoring(*this);
  bool valid = restoring.Add(saved) && restoring.whole();
  if (observer_ != nullptr) observer_->Replaced();
  return valid;
}

}  // namespace vlog::kv
