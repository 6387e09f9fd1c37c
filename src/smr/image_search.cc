#include "smr/image_search.h"

#include <algorithm>

#include "smr/record.h"
#include "smr/retry.h"

namespace vlog::smr {
namespace {

constexpr uint64_t kFirstStep = 1024;  // records
constexpr uint64_t kStepGrows = 4;

// What of a record matters for whether there are images.
void Note(Lsn at, const Record& record, ClaimsCore* claims) {
  auto kind = static_cast<RecordKind>(record.kind);
  if (kind == RecordKind::kClaim) {
    if (auto claim = DecodeClaim(record.body)) claims->Claimed(at, *claim);
  } else if (kind == RecordKind::kChunk) {
    if (auto chunk = DecodeChunk(record.body)) claims->Chunk(at, *chunk);
  } else if (kind == RecordKind::kEnd) {
    if (auto end = DecodeEnd(record.body)) claims->End(at, *end);
  } else if (kind == RecordKind::kGood || kind == RecordKind::kDiffers) {
    if (auto word = DecodeWord(record.body)) claims->Judged(*word, kind == RecordKind::kGood);
  } else if (kind == RecordKind::kLoss) {
    if (auto range = DecodeRange(record.body)) claims->Lost(*range);
  }
}

}  // namespace

// What cannot be read now is tried again. kCancelled: the log closes.
static Task<StatusOr<virtuallog::ReadItem>> NextItem(virtuallog::SharedLog& log,
                                                     virtuallog::Reader* reader) {
  async::Scheduler& scheduler = log.env().scheduler();
  while (!log.closing()) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Next(scheduler.Now() + kLook);
    bool passes = absl::IsUnavailable(item.status()) || absl::IsDeadlineExceeded(item.status()) ||
                  absl::IsUnknown(item.status());
    if (!passes) co_return item;
    Status slept = co_await scheduler.Sleep(kRetry);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::CancelledError("the log is closed");
}

Task<Status> Scan(virtuallog::SharedLog& log, Lsn from, Lsn to, const Visit* visit) {
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(from);
  while (reader->position() < to) {
    StatusOr<virtuallog::ReadItem> item = co_await NextItem(log, reader.get());
    VLOG_CO_RETURN_IF_ERROR(item);
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn at, std::string_view record) {
        if (at < to) (*visit)(at, record);
      });
    }
  }
  co_return absl::OkStatus();
}

Task<StatusOr<FoundImage>> FindImage(virtuallog::SharedLog& log, Lsn from, Lsn tail) {
  for (uint64_t step = kFirstStep; from < tail; step *= kStepGrows) {
    Lsn begin = tail - from > step ? Lsn(tail.value() - step) : from;
    ClaimsCore claims;
    Visit note = [&claims](Lsn at, std::string_view record) {
      std::optional<Record> ours = DecodeRecord(record);
      if (ours) Note(at, *ours, &claims);
    };
    Status scanned = co_await Scan(log, begin, tail, &note);
    VLOG_CO_RETURN_IF_ERROR(scanned);
    // Whatever was claimed later than this one lies in the same stretch.
    if (claims.newest() != nullptr) co_return FoundImage(*claims.newest());
    if (begin == from) break;
  }
  co_return FoundImage();
}

std::string ImageReader::Name() const {
  return absl::StrCat("the image of entry ", claim_.at.value());
}

Status ImageReader::Trimmed() {
  trimmed_ = true;
  return absl::OutOfRangeError(Name() + " was trimmed while it was read");
}

void ImageReader::Take(Lsn at, std::string_view record) {
  std::optional<Record> ours = DecodeRecord(record);
  bool may_be = at < claim_.end && ours && ours->kind == static_cast<uint8_t>(RecordKind::kChunk);
  if (!may_be) return;
  std::optional<ImageChunk> chunk = DecodeChunk(ours->body);
  if (!chunk || chunk->claim != claim_.at || chunk->number != chunks_) return;
  ++chunks_;
  sum_.Add(chunk->bytes);
  pieces_.Add(std::string(chunk->bytes));
}

Task<Status> ImageReader::ReadOn() {
  StatusOr<virtuallog::ReadItem> item = co_await NextItem(log_, reader_.get());
  VLOG_CO_RETURN_IF_ERROR(item);
  for (const virtuallog::RecordRun& run : item->runs) {
    run.ForEach([this](Lsn at, std::string_view record) { Take(at, record); });
  }
  co_return absl::OkStatus();
}

Task<StatusOr<Place>> ImageReader::ReadPlace() {
  while (chunks_ == 0 && reader_->position() < claim_.end) {
    Status read = co_await ReadOn();
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  if (chunks_ == 0) co_return Trimmed();
  co_return pieces_.TakePlaceOff();
}

Task<StatusOr<std::string>> ImageReader::Next() {
  for (;;) {
    StatusOr<std::string> piece = pieces_.Next();
    if (!piece.ok() || !piece->empty()) co_return piece;
    if (reader_->position() >= claim_.end) break;
    Status read = co_await ReadOn();
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  if (chunks_ < claim_.chunks) co_return Trimmed();
  if (sum_ != claim_.sum) co_return absl::DataLossError(Name() + " is damaged");
  co_return std::string();
}

}  // namespace vlog::smr
