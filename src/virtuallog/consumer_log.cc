#include "virtuallog/consumer_log.h"

#include <algorithm>

#include "base/coding.h"
#include "base/state_record.h"

namespace vlog::virtuallog {
namespace {

constexpr std::string_view kConsumerInfix = ".consumer.";
constexpr uint8_t kStateFormat = 1;
constexpr Duration kStateReadTimeout = std::chrono::seconds(5);

// What a scan may use. A holder acts on the state that it reads, whereas a trim only spares what a
// hidden state may still need.
enum class States { kVisible, kAll, kLowestCursor };

// Reads the first records from `from` on, or with `whole` all below the tail. kOutOfRange: they
// were trimmed meanwhile.
Task<Status> ScanStates(SharedLog* log, Lsn from, bool whole, States states, LastState* last) {
  std::unique_ptr<Reader> reader =
      states == States::kVisible ? log->NewReader(from) : log->NewUncheckedReader(from);
  if (!whole) reader->set_read_bytes(1);
  do {
    Instant deadline = log->env().scheduler().Now() + kStateReadTimeout;
    StatusOr<ReadItem> item = co_await reader->Fetch(deadline);
    VLOG_CO_RETURN_IF_ERROR(item);
    if (item->gap && item->gap->why == Gap::Why::kTrimmed)
      co_return absl::OutOfRangeError(
          "the consumer's state was trimmed from the log that stores its cursor");
    if (item->gap)
      co_return absl::DataLossError("records of the log '" + log->name() + "' are lost");
    Status decoded;
    for (const RecordRun& run : item->runs) {
      run.ForEach([&](Lsn lsn, std::string_view record) {
        if (lsn >= last->tail) return;
        StatusOr<ConsumerState> state = DecodeState(record);
        if (absl::IsDataLoss(state.status())) decoded = state.status();
        if (!state.ok()) return;
        if (states == States::kLowestCursor && last->state) {
          // A cursor of an earlier source log holds nothing back.
          if (state->source_born == last->state->source_born)
            state->cursor = std::min(state->cursor, last->state->cursor);
          last->state = *std::move(state);
          return;
        }
        last->state = *std::move(state);
        last->at = lsn;
        last->id = {run.first_id.writer, run.first_id.seq + (lsn - run.begin)};
      });
    }
    if (!decoded.ok()) co_return Annotate(decoded, "log '" + log->name() + "'");
  } while (whole && reader->position() < last->tail);
  co_return absl::OkStatus();
}

// The holder trims up to a state, so the first record tells whether the log is a consumer's.
Task<Status> ScanFromTrimPoint(SharedLog* log, States states, LastState* last) {
  StatusOr<Lsn> first = co_await log->TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  if (*first >= last->tail)
    co_return absl::OutOfRangeError(
        "the consumer's state was trimmed from the log that stores its cursor");
  Status scanned = co_await ScanStates(log, *first, /*whole=*/false, states, last);
  if (!scanned.ok() || !last->state) co_return scanned;
  co_return co_await ScanStates(log, *first, /*whole=*/true, states, last);
}

// Of the first record from `lsn` on that is not trimmed, if that is below `tail`.
Task<StatusOr<bool>> IsStateAt(SharedLog* log, Lsn lsn, Lsn tail) {
  std::unique_ptr<Reader> reader = log->NewUncheckedReader(lsn);
  reader->set_read_bytes(1);
  bool found = false;
  for (bool trimmed = true; trimmed && reader->position() < tail;) {
    const Instant deadline = log->env().scheduler().Now() + kStateReadTimeout;
    // The nodes of an older record may be gone, so only the newest one gets all the time it needs.
    Task<StatusOr<ReadItem>> read =
        lsn + 1 == tail ? reader->Fetch(deadline) : reader->Next(deadline);
    StatusOr<ReadItem> item = co_await std::move(read);
    VLOG_CO_RETURN_IF_ERROR(item);
    trimmed = item->gap && item->gap->why == Gap::Why::kTrimmed;
    for (const RecordRun& run : item->runs)
      run.ForEach(
          [&](Lsn, std::string_view record) { found |= ProgressOfState(record).has_value(); });
  }
  co_return found;
}

// Sets `last` to the newest state below its tail, which is not 0.
Task<Status> ScanNewest(SharedLog* log, States states, LastState* last) {
  const Status read =
      co_await ScanStates(log, Lsn(last->tail.value() - 1), /*whole=*/false, states, last);
  if (!read.ok() || last->state) co_return read;
  co_return co_await ScanFromTrimPoint(log, states, last);
}

// The hidden states may be repaired or lost, so each of them and the one before them may count.
Task<Status> ScanHeld(SharedLog* log, LastState* last) {
  const Lsn tail = last->tail;
  const StatusOr<Lsn> hidden = co_await log->FindFirstHidden(tail);
  VLOG_CO_RETURN_IF_ERROR(hidden);
  Status read;
  last->tail = *hidden;
  if (*hidden > Lsn()) read = co_await ScanNewest(log, States::kAll, last);
  last->tail = tail;
  if (*hidden == tail || !(read.ok() || absl::IsOutOfRange(read))) co_return read;
  co_return co_await ScanStates(log, *hidden, /*whole=*/true, States::kLowestCursor, last);
}

Task<StatusOr<LastState>> ReadState(SharedLog* log, bool for_trim) {
  std::optional<Lsn> trimmed_at;
  for (;;) {
    StatusOr<Lsn> tail = co_await log->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    LastState last;
    last.tail = *tail;
    // Empty, or trimmed up to its tail by hand.
    if (*tail == Lsn() || trimmed_at == *tail) co_return last;
    Task<Status> scan = for_trim ? ScanHeld(log, &last) : ScanNewest(log, States::kVisible, &last);
    const Status read = co_await std::move(scan);
    if (read.ok()) co_return last;
    if (!absl::IsOutOfRange(read)) co_return read;
    trimmed_at = *tail;
  }
}

}  // namespace

Task<StatusOr<bool>> HoldsState(SharedLog& log, Lsn tail) {
  if (tail == Lsn()) co_return false;
  StatusOr<bool> newest = co_await IsStateAt(&log, Lsn(tail.value() - 1), tail);
  if (newest.value_or(false)) co_return true;
  // The oldest record on the nodes stands in for the first, so that this needs no object store.
  const Keeping* keeping = log.known_chain()->keeping();
  const Lsn first = keeping != nullptr && keeping->evicted < tail ? keeping->evicted : Lsn();
  StatusOr<bool> oldest = co_await IsStateAt(&log, first, tail);
  co_return oldest.ok() ? oldest : newest;
}

std::string StateLogOf(const ConsumerName& consumer) {
  return consumer.source + std::string(kConsumerInfix) + consumer.name;
}

std::string DeadLetterLogOf(const ConsumerName& consumer) {
  return consumer.source + ".dead." + consumer.name;
}

std::optional<ConsumerName> ParseConsumerLog(std::string_view log) {
  size_t at = log.rfind(kConsumerInfix);
  if (at == std::string_view::npos || at == 0) return std::nullopt;
  std::string_view name = log.substr(at + kConsumerInfix.size());
  if (name.empty() || name.find('.') != std::string_view::npos) return std::nullopt;
  return ConsumerName{std::string(log.substr(0, at)), std::string(name)};
}

std::string EncodeState(const ConsumerState& state) {
  size_t bytes = kStateOverheadBytes;
  for (const std::string& record : state.pending.records) bytes += RecordBytes(record.size());
  std::string out(kStateMagic);
  out.reserve(bytes);
  PutFixed(&out, kStateFormat);
  PutFixed(&out, state.holder_id);
  PutString(&out, std::string_view(state.holder).substr(0, kMostStateTextBytes));
  PutFixed(&out, state.lock_id);
  PutFixed(&out, static_cast<int64_t>(state.lease.count()));
  PutFixed(&out, state.written.unix_millis);
  PutFixed(&out, state.source_born.value());
  PutFixed(&out, state.cursor.value());
  PutFixed(&out, state.batch);
  PutFixed(&out, state.singly_until.value());
  PutFixed(&out, state.tries);
  PutString(&out, std::string_view(state.last_error).substr(0, kMostStateTextBytes));
  PutString(&out, state.output);
  PutFixed(&out, state.output_tail.value_or(kMaxLsn).value());
  PutFixed(&out, static_cast<uint8_t>(state.pending.dead));
  PutFixed(&out, state.pending.at.value());
  for (const std::string& record : state.pending.records) PutString(&out, record);
  return out;
}

RecordRun StopRecordOf(ConsumerState state, Lsn tail) {
  state.source_born = SegmentIndex(state.source_born.value() | kOrphanedBirth);
  state.holder_id = 0;
  const RecordId id{WriterId(loglets::StableHash("restore")), SeqNo(tail.value() + 1)};
  BatchBuilder batch(id.writer, id.seq);
  batch.Add(EncodeState(state));
  return {tail, tail + 1, id, std::move(batch).Finish().body};
}

std::string SeekCommand(const ConsumerName& consumer, Lsn to) {
  return absl::StrCat("vlog --log ", consumer.source, " consumers seek ", consumer.name, " ",
                      to.value());
}

StatusOr<ConsumerState> DecodeState(std::string_view record) {
  if (!record.starts_with(kStateMagic))
    return absl::NotFoundError("the record in the cursor's log is not a consumer's state");
  Decoder in(record.substr(kStateMagic.size()));
  if (in.Fixed<uint8_t>() != kStateFormat) {
    return absl::DataLossError("a newer version wrote this consumer's state; upgrade this program");
  }
  ConsumerState state;
  state.holder_id = in.Fixed<uint64_t>();
  state.holder = in.String();
  state.lock_id = in.Fixed<uint64_t>();
  state.lease = Duration(in.Fixed<int64_t>());
  state.written = WallTime{in.Fixed<int64_t>()};
  state.source_born = SegmentIndex(in.Fixed<uint64_t>());
  state.cursor = Lsn(in.Fixed<uint64_t>());
  state.batch = in.Fixed<uint64_t>();
  state.singly_until = Lsn(in.Fixed<uint64_t>());
  state.tries = in.Fixed<uint32_t>();
  state.last_error = in.String();
  state.output = in.String();
  if (Lsn tail(in.Fixed<uint64_t>()); tail != kMaxLsn) state.output_tail = tail;
  state.pending.dead = in.Fixed<uint8_t>() != 0;
  state.pending.at = Lsn(in.Fixed<uint64_t>());
  while (in.ok() && !in.done()) state.pending.records.emplace_back(in.String());
  if (!in.ok())
    return absl::NotFoundError("the record in the cursor's log is not a consumer's state");
  return state;
}

Task<StatusOr<LastState>> ReadLastState(SharedLog& log) {
  return ReadState(&log, /*for_trim=*/false);
}

Task<StatusOr<LastState>> ReadHeldState(SharedLog& log) {
  return ReadState(&log, /*for_trim=*/true);
}

}  // namespace vlog::virtuallog
