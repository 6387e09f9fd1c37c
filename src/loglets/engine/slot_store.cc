#include "loglets/engine/slot_store.h"

#include <algorithm>

namespace vlog::loglets::on_engine {
namespace {

constexpr uint64_t kReadAheadSlots = 32;
constexpr size_t kMostStarts = 64;

Status KeyMissing(const std::string& key) {
  return absl::NotFoundError("the engine has lost the key '" + key + "'");
}

}  // namespace

Task<StatusOr<std::vector<Slot>>> SlotStore::GetSlots(uint64_t first, uint64_t end) {
  std::vector<std::string> keys;
  for (uint64_t slot = first; slot < end; ++slot) keys.push_back(state_.keys.SlotKey(slot));
  StatusOr<std::vector<engine::Entry>> entries = co_await state_.engine.Get(keys);
  VLOG_CO_RETURN_IF_ERROR(entries);
  std::vector<Slot> slots(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    if ((*entries)[i].version == 0) co_return KeyMissing(keys[i]);
    Status decoded = Decode(Bytes(std::move((*entries)[i].value)), &slots[i]);
    if (!decoded.ok()) co_return Annotate(decoded, keys[i]);
  }
  co_return slots;
}

Task<StatusOr<uint64_t>> SlotStore::Find(Offset offset) {
  if (auto known = starts_.find(offset); known != starts_.end()) co_return known->second;
  uint64_t low = state_.trim().first_slot;
  uint64_t high = state_.head().next_slot;
  // Each slot has a record at least, which bounds the search for a reader near the tail.
  uint64_t behind = state_.head().tail - offset;
  if (behind < high) low = std::max(low, high - behind);
  while (low + 1 < high) {
    uint64_t middle = low + (high - low) / 2;
    StatusOr<std::vector<Slot>> slot = co_await GetSlots(middle, middle + 1);
    VLOG_CO_RETURN_IF_ERROR(slot);
    (slot->front().first <= offset ? low : high) = middle;
    if (slot->front().first <= offset && offset < slot->front().end()) break;
  }
  co_return low;
}

Task<Status> SlotStore::Assemble(SlotBatch* each) {
  std::string body;
  for (uint32_t part = 0; part < each->parts; ++part) {
    std::vector<std::string> key(1, state_.keys.PartKey(each->body_id, part));
    StatusOr<std::vector<engine::Entry>> entry = co_await state_.engine.Get(key);
    VLOG_CO_RETURN_IF_ERROR(entry);
    if (entry->front().version == 0) co_return KeyMissing(key[0]);
    body += entry->front().value;
  }
  if (each->parts > 0) each->batch.body = Bytes(std::move(body));
  co_return ValidateBatch(each->batch);
}

Task<StatusOr<ReadResult>> SlotStore::ReadOnce(Offset from, Offset to, size_t max_bytes) {
  Head head = state_.head();
  if (from < state_.trim().point || to > head.tail) co_return KeyMissing(state_.keys.head);
  StatusOr<uint64_t> first = co_await Find(from);
  VLOG_CO_RETURN_IF_ERROR(first);
  uint64_t wanted = max_bytes / (head.bytes / head.next_slot + 1) + 1;
  uint64_t count = std::min({wanted, kReadAheadSlots, to - from, head.next_slot - *first});
  StatusOr<std::vector<Slot>> slots = co_await GetSlots(*first, *first + count);
  VLOG_CO_RETURN_IF_ERROR(slots);
  ReadResult result;
  size_t bytes = 0;
  uint64_t number = *first;
  Offset at = slots->front().first;
  for (Slot& slot : *slots) {
    if (at >= to || (bytes >= max_bytes && !result.batches.empty())) break;
    for (SlotBatch& each : slot.batches) {
      Offset begin = std::exchange(at, at + each.batch.header.count);
      if (at <= from || begin >= to) continue;
      Status whole = co_await Assemble(&each);
      VLOG_CO_RETURN_IF_ERROR(whole);
      bytes += each.batch.body.size();
      result.batches.push_back({begin, std::move(each.batch)});
    }
    ++number;
  }
  if (result.batches.empty() || result.batches[0].first > from) {
    co_return KeyMissing(state_.keys.SlotKey(*first));
  }
  starts_.erase(from);
  if (starts_.size() >= kMostStarts) starts_.erase(starts_.begin());
  starts_[at] = number;
  co_return result;
}

Task<StatusOr<ReadResult>> SlotStore::Read(Offset from, Offset to, size_t max_bytes) {
  std::optional<uint64_t> trim_version;
  for (;;) {
    StatusOr<ReadResult> read = co_await ReadOnce(from, to, max_bytes);
    if (!absl::IsNotFound(read.status())) co_return read;
    StatusOr<View> view = co_await state_.Read();
    VLOG_CO_RETURN_IF_ERROR(view);
    if (view->dead || from < view->trim.point)
      co_return absl::OutOfRangeError("the records were trimmed");
    // No trim explains it.
    if (trim_version == view->trim_version) co_return absl::DataLossError(Message(read.status()));
    trim_version = view->trim_version;
  }
}

Task<StatusOr<TrimState>> SlotStore::Raise(View view, Offset to) {
  TrimState next = {to, view.head.next_slot, view.head.bytes, view.trim.swept};
  if (to == view.head.tail) co_return next;
  StatusOr<uint64_t> number = co_await Find(to);
  VLOG_CO_RETURN_IF_ERROR(number);
  StatusOr<std::vector<Slot>> slot = co_await GetSlots(*number, *number + 1);
  VLOG_CO_RETURN_IF_ERROR(slot);
  next.first_slot = *number;
  next.bytes = slot->front().bytes_before;
  co_return next;
}

Task<StatusOr<Offset>> SlotStore::Trim(Offset to) {
  std::optional<uint64_t> missed_at;
  for (int errors = 0;;) {
    StatusOr<View> view = co_await state_.Read();
    VLOG_CO_RETURN_IF_ERROR(view);
    if (view->dead) co_return to;
    to = std::min(to, view->head.tail);
    if (to <= view->trim.point) {
      // The trim is in force. What a sweep leaves, the next trim or the drop deletes.
      (void)co_await Sweep(*view);
      co_return view->trim.point;
    }
    StatusOr<TrimState> next = co_await Raise(*view, to);
    if (absl::IsNotFound(next.status())) {
      if (missed_at == view->trim_version) co_return absl::DataLossError(Message(next.status()));
      missed_at = view->trim_version;
      continue;
    }
    VLOG_CO_RETURN_IF_ERROR(next);
    engine::Transaction raise;
    raise.puts.push_back({state_.keys.trim, view->trim_version, Encode(*next)});
    Status tried = co_await state_.Attempt(std::move(raise), &errors);
    VLOG_CO_RETURN_IF_ERROR(tried);
  }
}

Task<Status> SlotStore::Sweep(View view) {
  if (view.trim.swept == view.trim.first_slot) co_return absl::OkStatus();
  StatusOr<std::vector<std::string>> parts = co_await state_.engine.List(state_.keys.parts);
  VLOG_CO_RETURN_IF_ERROR(parts);
  while (view.trim.swept < view.trim.first_slot) {
    uint64_t end = std::min(view.trim.first_slot, view.trim.swept + engine::kMostOperations);
    std::vector<std::string> slots;
    for (; view.trim.swept < end; ++view.trim.swept) {
      slots.push_back(state_.keys.SlotKey(view.trim.swept));
      if (parts->empty()) continue;
      // Only a slot knows its parts, so they go first.
      StatusOr<std::vector<Slot>> slot = co_await GetSlots(view.trim.swept, view.trim.swept + 1);
      if (absl::IsNotFound(slot.status())) continue;
      VLOG_CO_RETURN_IF_ERROR(slot);
      const SlotBatch& only = slot->front().batches.front();
      std::vector<std::string> keys;
      for (uint32_t i = 0; i < only.parts; ++i)
        keys.push_back(state_.keys.PartKey(only.body_id, i));
      Status deleted = co_await engine::DeleteAll(&state_.engine, std::move(keys));
      VLOG_CO_RETURN_IF_ERROR(deleted);
    }
    Status deleted = co_await state_.engine.Delete(std::move(slots));
    VLOG_CO_RETURN_IF_ERROR(deleted);
  }
  engine::Transaction note;
  note.puts.push_back({state_.keys.trim, view.trim_version, Encode(view.trim)});
  co_return co_await state_.engine.Commit(std::move(note));
}

}  // namespace vlog::loglets::on_engine
