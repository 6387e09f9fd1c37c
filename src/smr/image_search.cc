#include "smr/image_search.h"

#include <algorithm>
#include <set>

#include "smr/record.h"
#include "smr/retry.h"

namespace vlog::smr {
namespace {

constexpr uint64_t kFirstStep = 128;  // records
constexpr uint64_t kStepGrows = 4;
constexpr uint64_t kStepBytes = uint64_t{32} << 20;
constexpr uint64_t kLongestStep = 1 << 16;

constexpr size_t kMostVerdicts = 256;
constexpr size_t kMostKeptBytes = 1 << 20;

}  // namespace

// What cannot be read now is tried again. kCancelled: the log closes.
static Task<StatusOr<virtuallog::ReadItem>> NextItem(virtuallog::SharedLog& log,
                                                     virtuallog::Reader* reader) {
  async::Scheduler& scheduler = log.env().scheduler();
  env::Retry retry = log.NewRetry();
  while (!log.closing()) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(scheduler.Now() + kLook);
    if (!env::IsTransient(item.status())) co_return item;
    Status slept = co_await retry.Pause();
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::CancelledError("the log is closed");
}

Task<StatusOr<Lsn>> LearnTail(virtuallog::SharedLog& log, const std::function<bool()>* stopped) {
  env::Retry retry = log.NewRetry();
  while ((stopped == nullptr || !(*stopped)()) && !log.closing()) {
    StatusOr<Lsn> tail = co_await log.CheckTail();
    if (!env::IsTransient(tail.status())) co_return tail;
    Status slept = co_await retry.Pause();
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::CancelledError("the log or the replica is closed");
}

Task<Status> Scan(virtuallog::SharedLog& log, Lsn from, Lsn to, const Visit* visit,
                  const std::function<void(const virtuallog::ReadItem&)>* see) {
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(from);
  reader->set_expected_end(to);
  while (reader->position() < to) {
    StatusOr<virtuallog::ReadItem> item = co_await NextItem(log, reader.get());
    VLOG_CO_RETURN_IF_ERROR(item);
    if (see != nullptr) (*see)(*item);
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn at, std::string_view record) {
        if (at < to) (*visit)(at, record);
      });
    }
  }
  co_return absl::OkStatus();
}

void Survey::Note(Lsn at, std::string_view record) {
  std::optional<Record> ours = DecodeRecord(record);
  has_foreign = has_foreign || !ours;
  if (!ours) return;
  auto kind = static_cast<RecordKind>(ours->kind);
  has_own = has_own || kind != RecordKind::kOwner;
  if (kind == RecordKind::kOwner) {
    if (std::optional<OwnerRecord> owner = DecodeOwner(ours->body)) owners.emplace_back(at, *owner);
  }
  std::optional<ClaimsCore::Step> step;
  if (IsOfImage(kind)) step = claims.Take(at, kind, ours->body);
  if (!step) return;
  if (kind == RecordKind::kSkip && step->counts) skipped.Add(*step->range);
  if (kind == RecordKind::kSkip && !step->counts) {
    last_kept = std::max(last_kept.value_or(Lsn()), step->range->from);
  }
  if (kind == RecordKind::kLoss) lost.Add(*step->range);

  bool is_verdict = kind != RecordKind::kHere && kind != RecordKind::kResolve;
  if (step->word.replica == ReplicaId() || !is_verdict) return;
  if (kind == RecordKind::kGood && step->counts) {
    Lsn newest = claims.newest()->at;
    std::erase_if(verdicts, [newest](const Verdict& each) { return each.claim < newest; });
  }
  if (verdicts.size() < kMostVerdicts) {
    verdicts.push_back({step->word.claim, step->word.replica, kind});
  }
}

Owner Survey::OwnerAfter(Owner owner, Lsn from) const {
  for (const auto& [at, record] : owners) {
    if (at >= from) owner.Take(at, record);
  }
  return owner;
}

Task<StatusOr<Survey>> SurveyAll(virtuallog::SharedLog& log, Lsn from, Lsn tail) {
  Survey survey;
  Visit note = [&survey](Lsn at, std::string_view record) { survey.Note(at, record); };
  Status scanned = co_await Scan(log, from, tail, &note);
  VLOG_CO_RETURN_IF_ERROR(scanned);
  co_return survey;
}

namespace {

// What a backward search keeps of the ranges that it has read.
struct SearchNotes {
  void Take(Lsn at, std::string_view record) {
    bytes += record.size();
    const std::optional<Record> ours = DecodeRecord(record);
    const auto kind = static_cast<RecordKind>(ours ? ours->kind : 0);
    if (!ours || (kind != RecordKind::kOwner && !IsOfImage(kind))) return commands.Note(at, record);
    if (auto word = kind == RecordKind::kGood ? DecodeWord(ours->body) : std::nullopt)
      approved.insert(word->claim);
    if (auto chunk = kind == RecordKind::kChunk ? DecodeChunk(ours->body) : std::nullopt) {
      // A snapshot without an approval is kept until the end of its range, where one may follow.
      if (commands.chunks != nullptr && (approved.empty() || chunk->claim == *approved.rbegin()))
        by_claim[chunk->claim].emplace(at, record);
      record.remove_suffix(chunk->bytes.size());
    }
    records.emplace(at, record);
  }

  Survey Replay() {
    Survey survey = commands;
    for (const auto& [at, record] : records) survey.Note(at, record);
    if (survey.chunks != nullptr && survey.claims.newest() != nullptr)
      *survey.chunks = std::move(by_claim[survey.claims.newest()->at]);
    return survey;
  }

  Survey commands;
  std::map<Lsn, std::string> records;  // all others, chunks without their bytes
  std::set<Lsn> approved;              // claims that the search has not reached yet
  std::map<Lsn, FoundChunks> by_claim;
  uint64_t bytes = 0;
};

Task<StatusOr<Survey>> SearchBelow(virtuallog::SharedLog& log, Lsn from, Lsn tail,
                                   bool keep_chunks) {
  SearchNotes notes;
  notes.commands.tail = tail;
  if (keep_chunks) notes.commands.chunks = std::make_shared<FoundChunks>();
  Visit take = [&notes](Lsn at, std::string_view record) { notes.Take(at, record); };
  size_t kept = keep_chunks ? 0 : kMostKeptBytes;
  const std::function keep = [&](const virtuallog::ReadItem& item) {
    if (item.gap && item.gap->why == virtuallog::Gap::Why::kTrimmed)
      notes.commands.trim_point = std::max(notes.commands.trim_point, item.gap->end);
    for (const virtuallog::RecordRun& run : item.runs) {
      kept += sizeof(run) + run.body.size();
      notes.commands.runs.push_back(run);
    }
    if (kept > kMostKeptBytes) notes.commands.runs.clear();
  };
  Lsn begin = tail;
  for (uint64_t step = kFirstStep;;) {
    const Lsn end = begin;
    begin = from < end && end - from > step ? Lsn(end.value() - step) : from;
    if (!notes.approved.empty()) begin = std::max(from, *notes.approved.rbegin());
    Status scanned = co_await Scan(log, begin, end, &take, &keep);
    VLOG_CO_RETURN_IF_ERROR(scanned);
    // Whatever was claimed later than an image lies in what has been read.
    if (std::erase_if(notes.approved, [begin](Lsn claim) { return claim >= begin; }) > 0 ||
        begin == from) {
      Survey survey = notes.Replay();
      if (survey.claims.newest() != nullptr || begin == from) co_return survey;
    }
    std::erase_if(notes.by_claim,
                  [&notes](const auto& each) { return !notes.approved.contains(each.first); });
    const uint64_t each = std::exchange(notes.bytes, 0) / (end - begin);
    step = std::min(step, tail.value() / kStepGrows + 1) * kStepGrows;
    if (each > 0) step = std::min({step, kLongestStep, kStepBytes / each + 1});
  }
}

}  // namespace

Task<StatusOr<Survey>> FindImage(virtuallog::SharedLog& log, Lsn from, Lsn tail, bool keep_chunks) {
  // Only a further trim causes a further search, so a forced trim that left no image ends it.
  for (Lsn trim_point;;) {
    StatusOr<Survey> found = co_await SearchBelow(log, from, tail, keep_chunks);
    if (!found.ok() || found->claims.newest() != nullptr || found->trim_point <= trim_point)
      co_return found;
    trim_point = found->trim_point;
    StatusOr<Lsn> now = co_await LearnTail(log);
    VLOG_CO_RETURN_IF_ERROR(now);
    if (*now == tail) co_return found;
    tail = *now;
  }
}

Task<StatusOr<FirstRecord>> ReadFirstRecord(virtuallog::SharedLog& log, Lsn end, Instant deadline) {
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(Lsn());
  reader->set_read_bytes(1);
  FirstRecord first;
  while (first.trim_point < end) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(deadline);
    VLOG_CO_RETURN_IF_ERROR(item);
    if (item->gap && item->gap->why == virtuallog::Gap::Why::kTrimmed) {
      first.trim_point = item->gap->end;
      continue;
    }
    if (item->gap) break;
    item->runs.front().ForEach([&first](Lsn at, std::string_view record) {
      if (at == first.trim_point) first.foreign = !DecodeRecord(record);
    });
    break;
  }
  co_return first;
}

ImageReader::ImageReader(virtuallog::SharedLog& log, const ClaimsCore::Claim& claim,
                         FoundChunks* found)
    : log_(log), claim_(claim) {
  for (; found != nullptr && !found->empty(); found->erase(found->begin()))
    Take(found->begin()->first, found->begin()->second);
  reader_ = log.NewReader(chunks_ == claim.chunks ? claim.end : claim.first_chunk);
  reader_->set_expected_end(claim.end);
}

std::string ImageReader::Name() const {
  return absl::StrCat("the snapshot at entry ", claim_.at.value());
}

Status ImageReader::Trimmed() {
  trimmed_ = true;
  return absl::OutOfRangeError(Name() + " was trimmed while it was being read");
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
  StatusOr<Place> place = pieces_.TakePlaceOff();
  while (place.ok() && place->format >= 2) {
    StatusOr<bool> whole = pieces_.TakePartsOff(&place->parts);
    VLOG_CO_RETURN_IF_ERROR(whole);
    if (*whole) break;
    if (reader_->position() >= claim_.end) co_return Trimmed();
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
  if (chunks_ < claim_.chunks) co_return Trimmed();
  if (sum_ != claim_.sum) co_return absl::DataLossError(Name() + " is corrupt: checksum mismatch");
  co_return std::string();
}

}  // namespace vlog::smr
