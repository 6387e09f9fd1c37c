#include "kv/stream.h"

namespace vlog::kv {
namespace {

void PutId(StreamId id, std::string* out) {
  PutFixed(out, id.ms);
  PutFixed(out, id.seq);
}

StreamId ReadId(Decoder* in) {
  StreamId id;
  id.ms = in->Fixed<uint64_t>();
  id.seq = in->Fixed<uint64_t>();
  return id;
}

// Calls read() as often as the count in front says.
template <typename Read>
void ReadEach(Decoder* in, Read read) {
  for (auto left = in->Fixed<uint64_t>(); left > 0 && in->ok(); --left) read();
}

void PutGroup(const StreamGroup& group, std::string* out) {
  PutId(group.last, out);
  PutFixed(out, group.read.value_or(-1));
  PutFixed<uint64_t>(out, group.consumers.size());
  for (const auto& [name, consumer] : group.consumers) {
    PutString(out, name);
    PutFixed(out, consumer.seen);
  }
  PutFixed<uint64_t>(out, group.pending.size());
  for (const auto& [id, pending] : group.pending) {
    PutId(id, out);
    PutString(out, pending.consumer);
    PutFixed(out, pending.delivered);
    PutFixed(out, pending.deliveries);
  }
}

void ReadGroup(Decoder* in, StreamGroup* group) {
  group->last = ReadId(in);
  auto read = in->Fixed<int64_t>();
  if (read >= 0) group->read = read;
  ReadEach(in, [&] {
    std::string name(in->String());
    group->Consumer(name, in->Fixed<int64_t>());
  });
  ReadEach(in, [&] {
    StreamId id = ReadId(in);
    PendingEntry& pending = group->Give(id, std::string(in->String()));
    pending.delivered = in->Fixed<int64_t>();
    pending.deliveries = in->Fixed<int64_t>();
  });
}

}  // namespace

StreamConsumer& StreamGroup::Consumer(const std::string& name, int64_t now) {
  auto [at, made] = consumers.try_emplace(name);
  if (made) name_bytes += name.size();
  at->second.seen = now;
  return at->second;
}

PendingEntry& StreamGroup::Give(StreamId id, const std::string& consumer) {
  PendingEntry& entry = pending[id];
  if (entry.consumer != consumer) {
    auto old = consumers.find(entry.consumer);
    if (old != consumers.end()) old->second.pending.erase(id);
    name_bytes += consumer.size() - entry.consumer.size();
    entry.consumer = consumer;
  }
  auto found = consumers.find(consumer);
  (found == consumers.end() ? Consumer(consumer, 0) : found->second).pending.insert(id);
  return entry;
}

bool StreamGroup::Forget(StreamId id) {
  auto found = pending.find(id);
  if (found == pending.end()) return false;
  consumers[found->second.consumer].pending.erase(id);
  name_bytes -= found->second.consumer.size();
  pending.erase(found);
  return true;
}

void StreamGroup::RemoveConsumer(const std::string& name) {
  const std::set<StreamId>& own = consumers.at(name).pending;
  while (!own.empty()) Forget(*own.begin());
  name_bytes -= name.size();
  consumers.erase(name);
}

void Stream::Add(StreamId id, Fields fields) {
  field_count += fields.size();
  for (const std::string& field : fields) field_bytes += field.size();
  entries.emplace_hint(entries.end(), id, std::make_shared<const Fields>(std::move(fields)));
}

void Stream::Remove(Entries::iterator begin, Entries::iterator end) {
  for (auto at = begin; at != end; ++at) {
    field_count -= at->second->size();
    for (const std::string& field : *at->second) field_bytes -= field.size();
  }
  entries.erase(begin, end);
}

void Stream::Rebase(int64_t millis) {
  for (auto& [name, group] : groups) {
    for (auto& [id, pending] : group.pending) pending.delivered -= millis;
    for (auto& [consumer_name, consumer] : group.consumers) consumer.seen -= millis;
  }
}

std::optional<int64_t> Stream::CountUpTo(StreamId id) const {
  auto all = static_cast<int64_t>(added), held = static_cast<int64_t>(entries.size());
  if (all == 0) return 0;
  if (held == 0 && id <= last) return all;
  if (id == last) return all;
  if (id > last) return std::nullopt;
  bool whole = max_deleted == StreamId() || max_deleted < first();
  if (whole && id < first()) return all - held;
  if (whole && id == first()) return all - held + 1;
  return std::nullopt;
}

bool Stream::HasHoleFrom(StreamId id) const {
  bool whole = entries.empty() || max_deleted == StreamId() || first() > max_deleted;
  return !whole && id <= max_deleted;
}

std::optional<int64_t> Stream::Lag(const StreamGroup& group) const {
  if (added == 0) return 0;
  std::optional<int64_t> read = group.read;
  if (!read || HasHoleFrom(group.last)) read = CountUpTo(group.last);
  if (!read) return std::nullopt;
  return static_cast<int64_t>(added) - *read;
}

uint64_t Stream::SavedBytes() const {
  constexpr uint64_t kId = 16, kNumber = 8, kLength = 4;
  uint64_t bytes = 2 * kId + 3 * kNumber + entries.size() * (kId + kNumber) +
                   field_count * kLength + field_bytes;
  for (const auto& [name, group] : groups) {
    bytes += kLength + name.size() + kId + 3 * kNumber + group.name_bytes +
             group.consumers.size() * (kLength + kNumber) +
             group.pending.size() * (kId + kLength + 2 * kNumber);
  }
  return bytes;
}

void Stream::PutHead(std::string* out) const {
  PutId(last, out);
  PutId(max_deleted, out);
  PutFixed(out, added);
  PutFixed<uint64_t>(out, entries.size());
}

void Stream::PutEntry(StreamId id, const Fields& fields, std::string* out) {
  PutId(id, out);
  PutFixed<uint64_t>(out, fields.size());
  for (const std::string& field : fields) PutString(out, field);
}

void Stream::PutGroups(std::string* out) const {
  PutFixed<uint64_t>(out, groups.size());
  for (const auto& [name, group] : groups) {
    PutString(out, name);
    PutGroup(group, out);
  }
}

void Stream::Read(Decoder* in) {
  last = ReadId(in);
  max_deleted = ReadId(in);
  added = in->Fixed<uint64_t>();
  ReadEach(in, [&] {
    StreamId id = ReadId(in);
    Fields fields;
    ReadEach(in, [&] { fields.emplace_back(in->String()); });
    Add(id, std::move(fields));
  });
  ReadEach(in, [&] {
    std::string name(in->String());
    ReadGroup(in, &groups[name]);
  });
}

}  // namespace vlog::kv
