#include "smr/image_reader.h"

namespace vlog::smr {

Status WithRepair(const Status& failed) {
  if (failed.ok()) return failed;
  const std::string text = Message(failed) +
                           "; if the snapshot is at fault, replace it with 'vlog smr snapshot' "
                           "(see \"A bad snapshot\" in the manual)";
  return WithCauses(Status(failed.code(), text), CausesOf(failed));
}

ImageReader::ImageReader(virtuallog::SharedLog& log, ImageSearch& search)
    : log_(log), search_(search), claim_(*search.survey().claims.newest()) {
  Lsn next = claim_.at;
  Lsn end = claim_.end;
  for (const virtuallog::RecordRun& run : search.seen().From(next)) {
    run.ForEach([&](Lsn at, std::string_view record) {
      if (at < next || at >= end) return;
      next = at + 1;
      if (!Take(record)) next = end = at;
    });
  }
  reader_ = ContinueAt(log, next);
  reader_->set_expected_end(claim_.end);
}

std::string ImageReader::Name() const {
  return absl::StrCat("the snapshot at entry ", claim_.at.value());
}

Status ImageReader::Incomplete() {
  incomplete_ = true;
  return absl::OutOfRangeError(Name() + " was trimmed or lost while it was being read");
}

bool ImageReader::Take(std::string_view record) {
  const std::optional<ImageChunk> chunk = ChunkOf(DecodeRecord(record));
  if (!chunk || chunk->claim != claim_.at || chunk->number != chunks_) return true;
  if (chunk->bytes.empty()) return false;
  ++chunks_;
  sum_.Add(chunk->bytes);
  pieces_.Add(std::string(chunk->bytes));
  return true;
}

Task<Status> ImageReader::ReadOn() {
  StatusOr<virtuallog::ReadItem> item = co_await NextItem(log_, reader_.get());
  VLOG_CO_RETURN_IF_ERROR(item);
  if (item->gap && item->gap->why == virtuallog::Gap::Why::kTrimmed) co_return Incomplete();
  bool empty = false;
  for (const virtuallog::RecordRun& run : item->runs) {
    search_.seen().Add(run, search_.begin());
    run.ForEach(
        [&](Lsn at, std::string_view record) { empty |= at < claim_.end && !Take(record); });
  }
  co_return empty ? WithRepair(absl::DataLossError(Name() + " has an empty chunk"))
                  : absl::OkStatus();
}

Task<StatusOr<Place>> ImageReader::ReadPlace() {
  while (chunks_ == 0 && reader_->position() < claim_.end) {
    Status read = co_await ReadOn();
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  if (chunks_ == 0) co_return Incomplete();
  StatusOr<Place> place = pieces_.TakePlaceOff();
  if (absl::IsDataLoss(place.status())) co_return WithRepair(place.status());
  while (place.ok() && place->format >= 2) {
    StatusOr<bool> whole = pieces_.TakePartsOff(&place->parts);
    if (!whole.ok()) co_return WithRepair(whole.status());
    if (*whole) break;
    if (reader_->position() >= claim_.end) co_return Incomplete();
    Status read = co_await ReadOn();
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  co_return place;
}

Task<StatusOr<std::string>> ImageReader::Next() {
  for (;;) {
    StatusOr<std::string> piece = pieces_.Next();
    if (!piece.ok() || !piece->empty()) co_return piece;
    if (reader_->position() >= claim_.end) break;
    Status read = co_await ReadOn();
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  if (chunks_ < claim_.chunks) co_return Incomplete();
  if (sum_ != claim_.sum)
    co_return WithRepair(absl::DataLossError(Name() + " is corrupt: checksum mismatch"));
  co_return std::string();
}

Task<StatusOr<std::shared_ptr<FoundImage>>> OpenImage(virtuallog::SharedLog& log, Lsn from,
                                                      Lsn tail, Lsn verify_below, bool counts) {
  for (;;) {
    auto found =
        std::make_shared<FoundImage>(FoundImage{ImageSearch(log, from, verify_below, counts)});
    Status searched = co_await found->search.Find(tail);
    VLOG_CO_RETURN_IF_ERROR(searched);
    if (found->search.survey().claims.newest() == nullptr) co_return found;
    found->reader.emplace(log, found->search);
    StatusOr<Place> place = co_await found->reader->ReadPlace();
    if (!found->reader->incomplete()) {
      VLOG_CO_RETURN_IF_ERROR(place);
      found->place = *std::move(place);
      co_return found;
    }
    verify_below = std::max(verify_below, found->claim().at + 1);
    StatusOr<Lsn> now = co_await LearnTail(log);
    VLOG_CO_RETURN_IF_ERROR(now);
    tail = *now;
  }
}

}  // namespace vlog::smr
