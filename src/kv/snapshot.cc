#include "kv/snapshot.h"

#include <algorithm>
#include <utility>

namespace vlog::kv {
namespace {

constexpr size_t kPiece = 64 << 10;

// With its length in front, so that it can be told when it is there.
void PutPart(std::string_view part, std::string* out) {
  PutFixed<uint64_t>(out, part.size());
  out->append(part);
}

// Goes on with the part of a key until the piece is full. True: that was all of it.
bool PutEntry(const KeyView& key, const Database::Entry& entry, ValueCursor* cursor,
              std::string* piece) {
  if (!cursor->begun) {
    PutFixed<uint64_t>(piece, 1 + 4 + key.name.size() + 8 + SavedBytes(entry.value));
    PutFixed(piece, static_cast<uint8_t>(key.database));
    PutString(piece, key.name);
    PutFixed(piece, entry.expires);
  }
  if (!PutSome(entry.value, cursor, kPiece, piece)) return false;
  *cursor = ValueCursor();
  return true;
}

}  // namespace

Snapshot::Snapshot(Database& data) : data_(&data), next_(Key{0, 0, ""}) {
  std::string head;
  data.SaveHead(&head);
  PutPart(head, &head_);
  data.snapshots_.push_back(this);
}

Snapshot::~Snapshot() {
  if (data_ == nullptr) return;
  std::vector<Snapshot*>& all = data_->snapshots_;
  all.erase(std::remove(all.begin(), all.end(), this), all.end());
}

void Snapshot::Preserve(const KeyView& key, const Database::Entry* entry) {
  if (!next_ || Database::Before()(key, *next_)) return;
  if (kept_.find(key) != kept_.end()) return;
  std::optional<Database::Entry> part;
  if (entry != nullptr) part = Database::Entry{FrozenCopy(entry->value), entry->expires};
  kept_.emplace(Key{key.database, key.hash, std::string(key.name)}, std::move(part));
}

std::optional<std::string> Snapshot::Next() {
  if (data_ == nullptr) return std::nullopt;
  std::string piece = std::exchange(head_, std::string());
  if (!next_) return piece;
  Database::Before before;
  auto at = data_->keys_.lower_bound(KeyView(*next_));
  while (piece.size() < kPiece) {
    auto kept = kept_.begin();
    bool more = at != data_->keys_.end();
    if (!more && kept == kept_.end()) {
      next_.reset();
      return piece;
    }
    bool saved = kept != kept_.end() && (!more || !before(at->first, kept->first));
    if (saved) {
      if (kept->second && !PutEntry(kept->first, *kept->second, &cursor_, &piece)) break;
      if (more && !before(kept->first, at->first)) ++at;
      kept_.erase(kept);
    } else {
      if (!PutEntry(at->first, at->second, &cursor_, &piece)) break;
      ++at;
    }
  }
  // What stands next, in either place.
  auto kept = kept_.begin();
  bool more = at != data_->keys_.end();
  if (more && (kept == kept_.end() || before(at->first, kept->first))) {
    next_ = at->first;
  } else if (kept != kept_.end()) {
    next_ = kept->first;
  } else {
    next_.reset();
  }
  return piece;
}

bool Restoring::Add(std::string_view piece) {
  held_.append(piece);
  std::string_view rest = held_;
  while (rest.size() >= sizeof(uint64_t)) {
    auto size = GetFixed<uint64_t>(rest.data());
    if (rest.size() - sizeof size < size) break;
    std::string_view part = rest.substr(sizeof size, size);
    bool valid = headed_ ? left_ > 0 && data_.RestoreEntry(part) : data_.RestoreHead(part, &left_);
    if (!valid) return false;
    if (headed_) --left_;
    headed_ = true;
    rest.remove_prefix(sizeof size + size);
  }
  held_.erase(0, held_.size() - rest.size());
  return true;
}

}  // namespace vlog::kv
