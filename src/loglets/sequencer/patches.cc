#include "loglets/sequencer/patches.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "async/scheduler.h"

namespace vlog::loglets::sequencer {
namespace {

// Holes are filled in rising order, so one patch is enough unless corruption adds lower ones later.
constexpr char kFirstPatch = '1';
constexpr char kLastPatch = '8';

std::string PatchStreamKey(char number, const LogletId& id) {
  return StreamKey(std::string("sp") + number, id);
}

}  // namespace

LogletId ParsePatchStreamKey(const std::string& key) {
  return ParseStreamKey(key.substr(0, 3), key);
}

std::vector<const storage::Stream*> FindPatches(const storage::StreamTable& streams,
                                                const LogletId& id) {
  std::vector<const storage::Stream*> found;
  for (char number = kFirstPatch; number <= kLastPatch; ++number) {
    const storage::Stream* stream = streams.Find(PatchStreamKey(number, id));
    if (stream != nullptr) found.push_back(stream);
  }
  return found;
}

Patches::Patches(storage::Journal& journal, LogletId id) : journal_(journal), id_(std::move(id)) {
  for (const storage::Stream* stream : FindPatches(journal.streams(), id_)) {
    patches_.push_back(
        {stream->id, stream->key[2], static_cast<const LogServerState&>(*stream->state)});
  }
}

Offset Patches::NextHeld(const LogServerState& main, Offset from) const {
  Offset next = main.NextHeld(from);
  for (const Patch& patch : patches_) next = std::min(next, patch.state.NextHeld(from));
  return next;
}

Offset Patches::NextMissing(const LogServerState& main, Offset from) const {
  from = std::max(from, main.trim_point());
  while (from < main.durable_tail()) {
    Offset until = main.HeldUntil(from);
    for (const Patch& patch : patches_) until = std::max(until, patch.state.HeldUntil(from));
    if (until == from) return from;
    from = until;
  }
  return kMaxOffset;
}

Offset Patches::HoldsFrom(const LogServerState& main) const {
  Offset from = main.trim_point();
  for (Offset hole = NextMissing(main, from); hole != kMaxOffset; hole = NextMissing(main, from)) {
    from = std::min(NextHeld(main, hole), main.durable_tail());
  }
  return from;
}

Task<Status> Patches::Store(async::Scheduler* scheduler, std::vector<PlacedBatch> batches) {
  if (batches.empty()) co_return absl::OkStatus();
  if (storing_) co_return absl::UnavailableError("another node is filling this replica");
  storing_ = true;
  Status stored = co_await Append(scheduler, std::move(batches));
  storing_ = false;
  co_return stored;
}

Task<StatusOr<size_t>> Patches::PatchFor(async::Scheduler* scheduler, Offset first) {
  char number = kFirstPatch;
  for (size_t i = 0; i < patches_.size(); ++i) {
    if (patches_[i].state.journal_end() <= first) co_return i;
    number = static_cast<char>(std::max<int>(number, patches_[i].number + 1));
  }
  if (number > kLastPatch) {
    co_return absl::ResourceExhaustedError("this replica was patched too often; replace its disk");
  }
  auto stream = std::make_shared<storage::StreamId>();
  auto create = [this, stream, number](async::Completer<Status> done) {
    *stream = journal_.CreateStream(kPatchStreamKind, PatchStreamKey(number, id_), std::move(done));
  };
  Status created = co_await async::Completer<Status>::Await(*scheduler, std::move(create));
  VLOG_CO_RETURN_IF_ERROR(created);
  patches_.push_back({*stream, number, LogServerState()});
  co_return patches_.size() - 1;
}

Task<Status> Patches::Append(async::Scheduler* scheduler, std::vector<PlacedBatch> batches) {
  Offset first = batches.front().first;
  StatusOr<size_t> index = co_await PatchFor(scheduler, first);
  VLOG_CO_RETURN_IF_ERROR(index);
  std::vector<storage::Entry> entries;
  entries.push_back(LogServerState::SkipEntry(first, first));
  for (const PlacedBatch& placed : batches) {
    entries.push_back(LogServerState::BatchEntry(kRepairEntry, placed, first, SequencerId()));
  }
  // A full disk refuses all data that waits, so the entries that become durable are a prefix.
  auto append = [this, at = *index, &entries](async::Completer<Status> done) {
    auto last = std::make_shared<async::Completer<Status>>(std::move(done));
    for (storage::Entry& entry : entries) {
      entry.stream = patches_[at].stream;
      auto written = [this, at, entry, last, ends = &entry == &entries.back()](Status status) {
        if (status.ok()) patches_[at].state.Apply(entry);
        if (ends) (*last)(std::move(status));
      };
      journal_.Append(entry, storage::EntryClass::kData, std::move(written));
    }
  };
  co_return co_await async::Completer<Status>::Await(*scheduler, std::move(append));
}

Task<StatusOr<std::vector<storage::Entry>>> Patches::Read(Offset from, Offset to,
                                                          size_t max_bytes) {
  // Patches may be added while this waits.
  for (size_t i = 0; i < patches_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    Offset until = std::min(patches_[i].state.HeldUntil(from), to);
    if (until <= from) continue;
    StatusOr<storage::JournalRead> read =
        co_await journal_.Read(patches_[i].stream, from.value(), until.value(), max_bytes);
    VLOG_CO_RETURN_IF_ERROR(read);
    if (!read->entries.empty()) co_return std::move(read->entries);
    patches_[i].state.NoteHole(from, std::clamp(Offset(read->lost_end), from + 1, until));
  }
  co_return std::vector<storage::Entry>();
}

void Patches::Trim(Offset to) {
  for (Patch& patch : patches_) {
    Offset point = std::min(to, patch.state.journal_end());
    if (point <= patch.state.trim_point()) continue;
    storage::Entry entry = LogServerState::TrimEntry(point, point);
    entry.stream = patch.stream;
    journal_.Append(std::move(entry), storage::EntryClass::kRelief,
                    [journal = &journal_](const Status&) { journal->ReclaimSoon(); });
  }
}

}  // namespace vlog::loglets::sequencer
