#include "smr/stored_turn.h"

#include "base/coding.h"

namespace vlog::smr {
namespace {

constexpr char kPlaceRow[] = "place";
constexpr char kLastRow[] = "last";
constexpr char kLoadingRow[] = "loading";
constexpr char kSkippedRow[] = "skipped";

}  // namespace

Rows EncodeRows(const StorePlace& stored) {
  Rows rows;
  rows[kPlaceRow] = EncodePlace(stored.place);
  std::string& last = rows[kLastRow];
  if (stored.last) {
    PutFixed(&last, stored.last->writer.value());
    PutFixed(&last, stored.last->seq.value());
  }
  rows[kLoadingRow] = stored.loading ? "yes" : "";
  for (const LostRange& range : stored.skipped) {
    PutFixed(&rows[kSkippedRow], range.from.value());
    PutFixed(&rows[kSkippedRow], range.to.value());
  }
  return rows;
}

StatusOr<StorePlace> DecodeRows(const Rows& rows) {
  StorePlace stored;
  auto place = rows.find(kPlaceRow);
  if (place != rows.end()) {
    std::string_view rest = place->second;
    StatusOr<Place> decoded = TakePlace(rest);
    VLOG_RETURN_IF_ERROR(decoded);
    stored.place = *std::move(decoded);
  }
  auto last = rows.find(kLastRow);
  if (last != rows.end() && !last->second.empty()) {
    Decoder in(last->second);
    WriterId writer(in.Fixed<uint64_t>());
    stored.last = RecordId{writer, SeqNo(in.Fixed<uint64_t>())};
    if (!in.done()) return absl::DataLossError("a row of the replica's is damaged");
  }
  auto loading = rows.find(kLoadingRow);
  stored.loading = loading != rows.end() && !loading->second.empty();
  auto skipped = rows.find(kSkippedRow);
  if (skipped == rows.end()) return stored;
  for (Decoder in(skipped->second); !in.done();) {
    stored.skipped.push_back({Lsn(in.Fixed<uint64_t>()), Lsn(in.Fixed<uint64_t>())});
    if (!in.ok()) return absl::DataLossError("a row of the replica's is damaged");
  }
  return stored;
}

void RunTurn(Applier& applier, StoredMachine& machine, StoredTurn& turn) {
  std::optional<RecordId> last;
  bool wanted = false;  // the state right here
  while (!turn.runs.empty() && turn.stopped.ok() && !wanted) {
    virtuallog::RecordRun& run = turn.runs.front();
    uint64_t done_before = applier.position() - run.begin;
    RecordCursor records(run.body.view());
    records.Skip(run.skipped + done_before);
    RecordId record{run.first_id.writer, run.first_id.seq + done_before};
    for (; applier.position() < run.end && !wanted && records.Next(); record.seq += 1) {
      StatusOr<Applied> entry = applier.Apply(records.payload());
      turn.stopped = entry.status();
      if (!entry.ok()) break;
      last = record;
      wanted = entry->claim_counts;
      if (record.writer == turn.own) {
        turn.told.emplace_back(record.seq, std::move(entry->result).value_or(std::string()));
      }
      if (entry->image) turn.images.push_back(*std::move(entry));
    }
    if (applier.position() >= run.end) turn.runs.pop_front();
  }
  turn.stored = {applier.place(), last, false, machine.wakes()};
  if (last) turn.committed = machine.Commit(EncodeRows(turn.stored));
}

}  // namespace vlog::smr
