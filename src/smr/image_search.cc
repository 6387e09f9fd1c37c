#include "smr/image_search.h"

#include <algorithm>

#include "smr/record.h"
#include "smr/retry.h"

namespace vlog::smr {
namespace {

constexpr uint64_t kFirstStep = 128;  // records
constexpr uint64_t kStepGrows = 4;
constexpr uint64_t kStepBytes = uint64_t{32} << 20;
// A step begins with small reads, because it may be given up.
constexpr uint64_t kProbeBytes = 4 * kChunkBytes;
constexpr uint64_t kLongestStep = 1 << 16;

constexpr size_t kMostVerdicts = 256;

}  // namespace

std::unique_ptr<virtuallog::Reader> ContinueAt(virtuallog::SharedLog& log, Lsn from) {
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(from);
  reader->set_continues();
  return reader;
}

Task<StatusOr<virtuallog::ReadItem>> NextItem(virtuallog::SharedLog& log,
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

Task<Status> Scan(virtuallog::SharedLog& log, Lsn from, Lsn to, const Visit* visit) {
  std::unique_ptr<virtuallog::Reader> reader = ContinueAt(log, from);
  reader->set_expected_end(to);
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
  if (kind == RecordKind::kDigest && !step->sum) uncompared = step->word.claim;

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

Task<StatusOr<ImageSearch::StepResult>> ImageSearch::Step(Lsn begin, bool probes) {
  StepResult result;
  std::map<Lsn, std::string> records;
  const auto take = [&](Lsn at, std::string_view record) {
    if (at >= read_.begin) return;
    result.bytes += record.size();
    const std::optional<Record> ours = DecodeRecord(record);
    const auto kind = static_cast<RecordKind>(ours ? ours->kind : 0);
    if (kind != RecordKind::kOwner && !IsOfImage(kind)) return read_.commands.Note(at, record);
    if (const std::optional<ImageChunk> chunk = ChunkOf(ours)) {
      if (probes && chunk->number >= kFewChunks && !read_.claims[chunk->claim].chunks)
        result.chunk = at;
      record.remove_suffix(chunk->bytes.size());
    }
    records.emplace(at, record);
  };
  std::unique_ptr<virtuallog::Reader> reader = ContinueAt(log_, begin);
  reader->set_expected_end(read_.begin);
  reader->set_read_bytes(kProbeBytes);
  while (reader->position() < read_.begin) {
    if (result.chunk) {
      read_.seen.DropBelow(read_.begin);
      co_return result;
    }
    StatusOr<virtuallog::ReadItem> item = co_await NextItem(log_, reader.get());
    VLOG_CO_RETURN_IF_ERROR(item);
    reader->set_read_bytes(
        std::clamp<uint64_t>(result.bytes, kProbeBytes, kFewChunks * kChunkBytes));
    Survey& noted = read_.commands;
    if (item->gap && item->gap->why == virtuallog::Gap::Why::kTrimmed) {
      noted.trim_point = std::max(noted.trim_point, item->gap->end);
    } else if (item->gap && (!noted.gap || noted.gap->to <= item->gap->end)) {
      noted.gap = LostRange{item->gap->begin, item->gap->end};
    }
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach(take);
      read_.seen.Add(run, read_.begin);
    }
  }
  for (const auto& [at, record] : records) Trace(at, *DecodeRecord(record));
  read_.records.merge(records);
  read_.begin = std::min(begin, read_.begin);
  result.chunk.reset();
  co_return result;
}

void ImageSearch::Trace(Lsn at, const Record& record) {
  const auto kind = static_cast<RecordKind>(record.kind);
  read_.has_loss = read_.has_loss || kind == RecordKind::kLoss;
  if (auto chunk = ChunkOf(record)) read_.claims[chunk->claim].chunks = true;
  if (auto end = kind == RecordKind::kEnd ? DecodeEnd(record.body) : std::nullopt)
    read_.claims[end->claim].end = at;
  if (auto word = kind == RecordKind::kGood ? DecodeWord(record.body) : std::nullopt) {
    read_.approved.insert(word->claim);
    read_.claims[word->claim].vouched |= record.time == WallTime();
  }
}

Survey ImageSearch::Replay(Lsn from, std::optional<ImageEnd> assumed) const {
  Survey survey = read_.commands;
  if (assumed) survey.claims.Assume(*assumed);
  for (auto each = read_.records.lower_bound(from); each != read_.records.end(); ++each)
    survey.Note(each->first, each->second);
  return survey;
}

bool ImageSearch::Conclude() {
  // Whatever was claimed later than an image lies in what has been read.
  const bool all = begin() <= from_;
  if (std::erase_if(read_.approved, [this](Lsn claim) { return claim >= begin(); }) > 0 || all) {
    survey_ = Replay(begin());
    if (survey_.claims.newest() != nullptr || all) return true;
  }
  if (read_.approved.empty() || read_.has_loss || read_.commands.gap) return false;
  const Lsn claim = *read_.approved.rbegin();
  const Traces& traces = read_.claims[claim];
  if (!traces.vouched || !traces.end || claim < std::max(from_, verify_below_)) return false;
  survey_ = Replay(*traces.end, DecodeEnd(DecodeRecord(read_.records.at(*traces.end))->body));
  return survey_.claims.newest() != nullptr;
}

Task<Status> ImageSearch::SearchBelow(Lsn tail) {
  read_ = Stretch();
  read_.seen = SeenRecords(counts_);
  read_.begin = read_.commands.tail = tail;
  // A step that lands inside of a large image is given up, and later ones bisect for its end.
  Lsn inside = kMaxLsn;
  for (uint64_t step = kFirstStep; !Conclude();) {
    const Lsn end = begin();
    if (inside < end) step = std::min(step, std::max<uint64_t>((end - inside) / 2, kFewChunks));
    Lsn next(end.value() - std::min(step, end - from_));
    const bool verifies = !read_.approved.empty() && read_.claims[*read_.approved.rbegin()].end;
    if (verifies) next = std::max(from_, *read_.approved.rbegin());
    StatusOr<StepResult> read = co_await Step(next, !verifies && end - next > kFewChunks);
    VLOG_CO_RETURN_IF_ERROR(read);
    const uint64_t each = read->bytes / (end - next);
    step = std::min(step, tail.value() / kStepGrows + 1) * kStepGrows;
    if (each > 0) step = std::min({step, kLongestStep, kStepBytes / each + 1});
    if (read->chunk && end == tail) step = kFewChunks;
    inside = read->chunk.value_or(inside);
  }
  co_return absl::OkStatus();
}

Task<Status> ImageSearch::Find(Lsn tail) {
  // Only a further trim causes a further search, so a forced trim that left no image ends it.
  for (Lsn trim_point;;) {
    Status searched = co_await SearchBelow(tail);
    if (!searched.ok() || survey_.claims.newest() != nullptr || survey_.trim_point <= trim_point)
      co_return searched;
    trim_point = survey_.trim_point;
    StatusOr<Lsn> now = co_await LearnTail(log_);
    if (now.ok()) now = co_await log_.FindFirstHidden(*now);
    VLOG_CO_RETURN_IF_ERROR(now);
    if (*now <= tail) co_return searched;
    tail = *now;
  }
}

Task<StatusOr<Survey>> ImageSearch::SurveyFrom(Lsn from) {
  StatusOr<StepResult> read = co_await Step(from, /*probes=*/false);
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return Replay(from);
}

Task<StatusOr<Survey>> FindImage(virtuallog::SharedLog& log, Lsn from, Lsn tail) {
  ImageSearch search(log, from, /*verify_below=*/kMaxLsn, /*counts=*/true);
  Status searched = co_await search.Find(tail);
  VLOG_CO_RETURN_IF_ERROR(searched);
  co_return search.survey();
}

}  // namespace vlog::smr
