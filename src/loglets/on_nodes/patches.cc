#include "loglets/on_nodes/patches.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "async/scheduler.h"
#include "loglets/stream_key.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr char kFirstPatch = '1';
constexpr char kLastPatch = kFirstPatch + kMostPatches - 1;
constexpr size_t kNumberInKey = 2;
constexpr size_t kMostPatchBatches = 4096;  // that one reply can carry

std::string PatchStreamKey(char number, const LogletId& id) {
  return StreamKey(std::string("sp") + number, id);
}

std::vector<const storage::Stream*> FindPatches(const storage::StreamTable& streams,
                                                const LogletId& id) {
  std::vector<const storage::Stream*> found;
  for (std::string key = PatchStreamKey(kFirstPatch, id); key[kNumberInKey] <= kLastPatch;
       ++key[kNumberInKey]) {
    if (const storage::Stream* stream = streams.Find(key)) found.push_back(stream);
  }
  return found;
}

}  // namespace

std::optional<LogletId> LogletOfPatch(const storage::Stream& stream) {
  if (stream.kind != kPatchStreamKind) return std::nullopt;
  return ParseStreamKey(stream.key.substr(0, kNumberInKey + 1), stream.key);
}

void AddPatchRemains(const storage::StreamTable& streams, const LogletId& id,
                     std::vector<Remains>* all) {
  for (const storage::Stream* patch : FindPatches(streams, id)) {
    Remains& remains = all->emplace_back();
    remains.stream = patch->id;
    remains.trim = Offset(patch->state->trim());
    remains.committed = remains.tail = Offset(patch->state->end());
    remains.find = [state = patch->state.get()](Offset from, Offset to) {
      auto [begin, end] = state->NextStored(from.value());
      if (begin > from.value()) return Remains::Place{0, 0, Offset(begin)};
      return Remains::Place{begin, std::min(end, to.value())};
    };
    remains.to_batch = PatchState::ToBatch;
  }
}

std::vector<std::string> Patches::KeysOf(const LogletId& id) const {
  std::vector<std::string> keys;
  for (const storage::Stream* patch : FindPatches(journal_.streams(), id))
    keys.push_back(patch->key);
  return keys;
}

Offset Patches::NextAfter(const LogletId& id, Offset from) const {
  Offset next = kMaxOffset;
  for (const storage::Stream* patch : FindPatches(journal_.streams(), id)) {
    next = std::min(next, Offset(patch->state->NextStored(from.value() + 1).first));
  }
  return next;
}

Task<StatusOr<std::vector<StoredBatch>>> Patches::Read(LogletId id, Offset from, Offset to,
                                                       size_t max_bytes, bool uncached) {
  std::vector<StoredBatch> batches;
  Status failed;
  for (const std::string& key : KeysOf(id)) {
    const storage::Stream* patch = journal_.streams().Find(key);
    if (patch == nullptr) continue;  // it was dropped meanwhile
    std::pair<uint64_t, uint64_t> stored = patch->state->NextStored(from.value());
    if (stored.first > from.value()) continue;
    uint64_t until = std::min(stored.second, to.value());
    StatusOr<storage::JournalRead> read =
        co_await journal_.ReadVia(SourceOf(uncached), patch->id, stored.first, until, max_bytes);
    failed.Update(read.status());
    for (size_t i = 0; read.ok() && i < std::min(read->entries.size(), kMostPatchBatches); ++i) {
      std::optional<StoredBatch> batch = PatchState::ToBatch(read->entries[i]);
      if (!batch) break;
      batches.push_back(*std::move(batch));
    }
    if (!batches.empty()) co_return std::move(batches);
  }
  VLOG_CO_RETURN_IF_ERROR(failed);
  co_return std::move(batches);
}

Task<Status> Patches::Store(LogletId id, storage::RangeSet missing,
                            std::vector<StoredBatch> batches) {
  std::erase_if(batches, [&missing](const StoredBatch& stored) {
    return missing.NextInside(stored.first.value()) >= stored.end().value();
  });
  if (batches.empty()) co_return absl::OkStatus();
  if (!storing_.insert(id).second)
    co_return absl::UnavailableError("another node is repairing this replica");
  Status stored = co_await Append(id, std::move(batches));
  storing_.erase(id);
  co_return stored;
}

Task<StatusOr<storage::StreamId>> Patches::PatchFor(LogletId id, Offset first) {
  char number = kFirstPatch;
  for (const storage::Stream* patch : FindPatches(journal_.streams(), id)) {
    if (patch->state->end() <= first.value()) co_return patch->id;
    number = static_cast<char>(patch->key[kNumberInKey] + 1);
  }
  if (number > kLastPatch) {
    co_return absl::ResourceExhaustedError(
        "this replica was repaired too many times to store another repair; replace its disk");
  }
  storage::StreamId stream;
  auto create = [this, &stream, key = PatchStreamKey(number, id)](async::Completer<Status> done) {
    stream = journal_.CreateStream(kPatchStreamKind, key, std::move(done));
  };
  Status created = co_await async::Completer<Status>::Await(scheduler_, std::move(create));
  VLOG_CO_RETURN_IF_ERROR(created);
  co_return stream;
}

Task<Status> Patches::Append(LogletId id, std::vector<StoredBatch> batches) {
  StatusOr<storage::StreamId> stream = co_await PatchFor(id, batches.front().first);
  VLOG_CO_RETURN_IF_ERROR(stream);
  // A full disk refuses all data that waits, so the entries that become durable are a prefix.
  auto append = [this, &stream, &batches](async::Completer<Status> done) {
    auto write = [&](const StoredBatch& stored, storage::AppendDone written) {
      storage::Entry entry = PatchState::BatchEntry(stored);
      entry.stream = *stream;
      // Without it, recovery would take the gap before the batch for lost entries.
      storage::Entry skip = PatchState::SkipEntry(stored.first);
      skip.stream = *stream;
      journal_.Append(std::move(skip), storage::EntryClass::kData, [](const Status&) {});
      journal_.Append(std::move(entry), storage::EntryClass::kData, std::move(written));
    };
    for (size_t i = 0; i + 1 < batches.size(); ++i) write(batches[i], [](const Status&) {});
    write(batches.back(), std::move(done));
  };
  co_return co_await async::Completer<Status>::Await(scheduler_, std::move(append));
}

void Patches::Trim(const LogletId& id, Offset to) {
  for (const storage::Stream* patch : FindPatches(journal_.streams(), id)) {
    Offset point = std::min(to, Offset(patch->state->end()));
    if (point.value() <= patch->state->trim()) continue;
    storage::Entry entry = PatchState::TrimEntry(point);
    entry.stream = patch->id;
    journal_.Append(std::move(entry), storage::EntryClass::kRelief,
                    [journal = &journal_](const Status&) { journal->ReclaimSoon(); });
  }
}

}  // namespace vlog::loglets::on_nodes
