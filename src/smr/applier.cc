#include "smr/applier.h"

#include <algorithm>

#include "base/coding.h"
#include "smr/catch_all.h"

namespace vlog::smr {

StatusOr<std::string> Applied::TakeAnswer() {
  if (!incomplete) return std::move(result).value_or(std::string());
  return absl::ResourceExhaustedError(
      "a large command was split into records and not applied: a part of the command did not reach "
      "the log in time");
}

StatusOr<Applied> Applier::Apply(std::string_view record) {
  Applied applied;
  applied.lsn = position();
  std::optional<Record> ours = DecodeRecord(record);
  // SeenRecords drops the bytes of chunks, which take room in the log all the same.
  const std::optional<ImageChunk> chunk = ChunkOf(ours);
  const size_t bytes = record.size() + (chunk && chunk->bytes.empty() ? kChunkBytes : 0);
  place_.applied_bytes += bytes;
  place_.heartbeats.Count(bytes);
  if (!ours) {
    ++place_.foreign_records;
    place_.claims.Command(record.size());
    place_.position += 1;
    return applied;
  }
  if (!IsKnown(ours->kind)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the entry at ", position().value(),
                     " has a record type that requires a newer program; upgrade this one"));
  }
  auto kind = static_cast<RecordKind>(ours->kind);
  const uint32_t version = place_.version;
  Status done;
  if (kind == RecordKind::kEnable) done = Enable(ours->body);
  if (kind == RecordKind::kOwner) done = Adopt(ours->body);
  VLOG_RETURN_IF_ERROR(done);
  if (IsOfImage(kind)) {
    ApplyImageRecord(*ours, &applied);
    if (applied.rebuild != nullptr) return applied;
  } else if (kind != RecordKind::kOwner) {
    place_.claims.Command(record.size());
  }
  if (kind >= RecordKind::kOwner) place_.format = 2;
  place_.time = std::max(place_.time, ours->time);

  if (directions_.watch != nullptr) directions_.watch->Begin(position().value());
  done = CatchAll("the state machine", [&] {
    if (place_.version != version) machine_.VersionEnabled(version);
    Run(*ours, &applied);
  });
  if (directions_.watch != nullptr) directions_.watch->End();
  if (!done.ok()) {
    uint64_t at = position().value();
    return absl::InternalError(absl::StrCat("at entry ", at, " ", Message(done),
                                            "; correct the program, or run 'vlog smr skip ", at,
                                            "' on its log"));
  }
  if (directions_.inspect) directions_.inspect(applied);
  place_.position += 1;
  return applied;
}

void Applier::Count(const CommandSpan& span) {
  place_.applied_bytes += span.bytes;
  place_.heartbeats.Count(span.bytes);
  place_.claims.Command(span.bytes);
  place_.foreign_records += span.foreign_records;
  place_.time = std::max(place_.time, span.time);
  for (const LostRange& range : directions_.skipped.all()) {
    const LostRange here{std::max(range.from, position()), std::min(range.to, span.end)};
    if (here.from < here.to) place_.passed.Add(here);
  }
  place_.position = span.end;
}

void Applier::Run(const Record& record, Applied* applied) {
  auto kind = static_cast<RecordKind>(record.kind);
  Entry entry{place_.position, place_.machine_time(), std::string_view()};
  applied->ticked = entry.time >= machine_.wakes();
  if (applied->ticked) machine_.Tick(entry);
  if (kind == RecordKind::kRebase) return Rebase(record.body);
  if (kind != RecordKind::kCommand && kind != RecordKind::kPart) return;
  place_.parts.Expire(place_.claims.commands());
  entry.command = record.body;
  std::optional<std::string> whole;
  if (kind == RecordKind::kPart) {
    std::optional<Part> part = DecodePart(record.body);
    if (!part) return;
    whole = place_.parts.Add(*part, place_.claims.commands());
    if (!part->last()) return;
    applied->incomplete = !whole;
    if (whole) entry.command = *whole;
  }
  LostRange here{entry.lsn, entry.lsn + 1};
  if (directions_.skipped.Covers(here)) return place_.passed.Add(here);
  if (!applied->incomplete) applied->result = machine_.Apply(entry);
}

// The offset is absolute, so two repairs at once do not add up.
void Applier::Rebase(std::string_view body) {
  Decoder in(body);
  auto offset = in.Fixed<int64_t>();
  if (!in.done() || offset <= place_.clock_offset || offset > place_.time.unix_millis) return;
  machine_.Rebased(std::chrono::milliseconds(offset - std::exchange(place_.clock_offset, offset)));
}

Status Applier::Adopt(std::string_view body) {
  Owner owner = place_.owner;
  if (std::optional<OwnerRecord> record = DecodeOwner(body)) owner.Take(position(), *record);
  if (position() >= directions_.owned_from && !owner.Admits(machine_.name())) {
    return absl::FailedPreconditionError(
        absl::StrCat("from entry ", position().value(), " on the log belongs to ",
                     DescribeMachine(owner.name), ", not to ", DescribeMachine(machine_.name())));
  }
  place_.owner = std::move(owner);
  return absl::OkStatus();
}

void Applier::ApplyImageRecord(const Record& record, Applied* applied) {
  auto kind = static_cast<RecordKind>(record.kind);
  if (kind == RecordKind::kHere) applied->heartbeat = DecodeHeartbeat(record.body);
  if (applied->heartbeat) {
    applied->image = kind;
    return place_.heartbeats.Take(*applied->heartbeat, place_.claims, place_.time);
  }
  // A record that demands a rebuild changes nothing, so that a store never commits past it.
  ClaimsCore claims = place_.claims;
  std::optional<ClaimsCore::Step> step = claims.Take(position(), kind, record.body);
  if (!step) return;
  Lsn claim = step->word.claim;
  if (step->counts && step->range && !place_.passed.Covers(*step->range)) {
    applied->rebuild = "an operator has skipped entries that this replica already applied";
  }
  bool resolves = step->counts && kind == RecordKind::kGood && claim == claims.resolved();
  if (resolves && claim != trusted_) {
    applied->rebuild = "an operator has resolved a divergence with another replica's state";
  }
  if (applied->rebuild != nullptr) return;

  if (kind == RecordKind::kResolve && step->word.replica == directions_.self) trusted_ = claim;
  bool differs = kind == RecordKind::kMismatch || kind == RecordKind::kDiffers;
  if (differs && claim >= claims.resolved()) place_.mismatch = position();
  place_.claims = std::move(claims);
  applied->image = kind;
  applied->step = *step;
  if (step->counts && !step->range) place_.heartbeats.Prune(place_.claims, place_.time);
}

Status Applier::CheckVersion(Lsn from, uint32_t version) const {
  if (version <= machine_.known_version()) return absl::OkStatus();
  const Status outdated = absl::FailedPreconditionError(absl::StrCat(
      "from the entry at ", from.value(), " on, the log requires state machine version ", version,
      ", but this program supports up to ", machine_.known_version(), ": start a newer one"));
  return WithCauses(outdated, kCauseProgramOutdated);
}

Status Applier::Enable(std::string_view body) {
  Decoder in(body);
  auto version = in.Fixed<uint32_t>();
  Status known = CheckVersion(position(), version);
  VLOG_RETURN_IF_ERROR(known);
  place_.version = machine_.version_ = std::max(place_.version, version);
  return absl::OkStatus();
}

Status Applier::Reset(Place place, bool from_image) {
  Status known = CheckVersion(place.position, place.version);
  VLOG_RETURN_IF_ERROR(known);
  place_ = std::move(place);
  machine_.version_ = place_.version;
  trusted_ = from_image ? Lsn(position().value() - 1) : Lsn();
  return absl::OkStatus();
}

Status Applier::Load(Place place, Image& image) {
  Status loaded = Reset(std::move(place), /*from_image=*/true);
  VLOG_RETURN_IF_ERROR(loaded);
  return CallMachine("loading a snapshot", [&] { return machine_.Load(image); });
}

}  // namespace vlog::smr
