#include "smr/claims_core.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace vlog::smr {
namespace {

// Beyond that the oldest ones that nobody finished are given up.
constexpr size_t kMostClaims = 16;
constexpr size_t kMostHere = 64;

void EncodeReplicas(const std::vector<ReplicaId>& replicas, std::string* out) {
  PutFixed(out, static_cast<uint32_t>(replicas.size()));
  for (ReplicaId replica : replicas) PutFixed(out, replica.value());
}

std::vector<ReplicaId> DecodeReplicas(Decoder& in) {
  std::vector<ReplicaId> replicas;
  auto count = in.Fixed<uint32_t>();
  for (uint32_t i = 0; i < count && in.ok(); ++i) replicas.emplace_back(in.Fixed<uint64_t>());
  return replicas;
}

}  // namespace

std::optional<Lsn> ClaimsCore::in_force() const {
  bool silent = commands_ - heard_ >= std::max(image_bytes_, every_);
  return over_ || silent ? std::nullopt : last_;
}

std::optional<ClaimsCore::Step> ClaimsCore::Take(Lsn at, RecordKind kind, std::string_view body) {
  Step step;
  if (kind == RecordKind::kClaim || kind == RecordKind::kResolve) {
    std::optional<ImageClaim> claim = DecodeClaim(body);
    if (!claim) return std::nullopt;
    step.word = {at, claim->replica};
    if (kind == RecordKind::kResolve) Resolve(at);
    step.counts = kind == RecordKind::kResolve || Claimed(at, *claim);
  } else if (kind == RecordKind::kChunk) {
    std::optional<ImageChunk> chunk = DecodeChunk(body);
    if (!chunk) return std::nullopt;
    step.word.claim = chunk->claim;
    Chunk(at, *chunk);
  } else if (kind == RecordKind::kEnd) {
    std::optional<ImageEnd> end = DecodeEnd(body);
    if (!end) return std::nullopt;
    step.word.claim = end->claim;
    step.sum = end->sum;
    End(at, *end);
  } else if (kind == RecordKind::kDigest) {
    std::optional<ImageDigest> digest = DecodeDigest(body);
    if (!digest) return std::nullopt;
    step.word.claim = digest->claim;
    step.sum = digest->sum;
  } else if (kind == RecordKind::kWanted || kind == RecordKind::kLoss ||
             kind == RecordKind::kSkip) {
    step.range = DecodeRange(body);
    if (!step.range) return std::nullopt;
    if (kind == RecordKind::kLoss) step.counts = Lost(*step.range);
    if (kind == RecordKind::kSkip) step.counts = Skip(step.range->from);
  } else {
    std::optional<ImageWord> word = DecodeWord(body);
    if (!word) return std::nullopt;
    step.word = *word;
    const Claim* claim = Find(word->claim);
    step.counts = kind == RecordKind::kGood && claim != nullptr && claim->sum && !claim->good;
    if (kind == RecordKind::kHere) Here(*word);
    if (kind == RecordKind::kMismatch) Mismatch(*word);
    if (kind == RecordKind::kGood || kind == RecordKind::kDiffers) {
      Judged(*word, kind == RecordKind::kGood);
    }
  }
  return step;
}

bool ClaimsCore::Claimed(Lsn at, const ImageClaim& claim) {
  bool counts = claim.asked || !in_force();
  Claim made;
  made.at = at;
  made.commands = commands_;
  claims_.push_back(made);
  Prune();
  if (!counts) return false;
  last_ = at;
  over_ = false;
  every_ = claim.every_bytes;
  claimed_ = heard_ = commands_;
  here_before_ = std::exchange(here_, {});
  return true;
}

ClaimsCore::Claim* ClaimsCore::FindOpen(Lsn claim) {
  auto found = std::find_if(claims_.begin(), claims_.end(),
                            [claim](const Claim& each) { return each.at == claim; });
  return found == claims_.end() || found->sum ? nullptr : &*found;
}

void ClaimsCore::Heard(Lsn claim) {
  if (last_ == claim) heard_ = commands_;
}

void ClaimsCore::Chunk(Lsn at, const ImageChunk& chunk) {
  Claim* claim = FindOpen(chunk.claim);
  if (claim == nullptr) return;
  if (chunk.number != claim->chunks) {  // one is missing, for ever
    claims_.erase(claims_.begin() + (claim - claims_.data()));
    return;
  }
  if (chunk.number == 0) claim->first_chunk = at;
  ++claim->chunks;
  Heard(chunk.claim);
}

void ClaimsCore::End(Lsn at, const ImageEnd& end) {
  Claim* claim = FindOpen(end.claim);
  if (claim == nullptr || claim->chunks != end.chunks || end.chunks == 0) return;
  claim->sum = end.sum;
  claim->end = at;
  image_bytes_ = end.sum.bytes;
  Heard(end.claim);
}

void ClaimsCore::Assume(const ImageEnd& end) {
  Claimed(end.claim, {ReplicaId(), every_, /*asked=*/true});
  claims_.back().chunks = end.chunks;
}

void ClaimsCore::Here(const ImageWord& word) {
  if (last_ == word.claim && here_.size() < kMostHere) here_.push_back(word.replica);
  Heard(word.claim);
}

void ClaimsCore::Judged(const ImageWord& word, bool good) {
  if (last_ == word.claim) over_ = true;
  auto claim = std::find_if(claims_.begin(), claims_.end(),
                            [&](const Claim& each) { return each.at == word.claim; });
  if (claim == claims_.end() || !claim->sum) return;
  if (good) {
    claim->good = true;
  } else {
    claims_.erase(claim);
  }
  Prune();
}

void ClaimsCore::Mismatch(const ImageWord& word) {
  const Claim* claim = Find(word.claim);
  if (claim == nullptr || !claim->good) Judged(word, /*good=*/false);
}

void ClaimsCore::CancelUnapproved() {
  std::erase_if(claims_, [](const Claim& each) { return !each.good; });
  over_ = true;
}

void ClaimsCore::Resolve(Lsn at) {
  CancelUnapproved();
  Claimed(at, {ReplicaId(), every_, /*asked=*/true});
  resolved_ = at;
}

bool ClaimsCore::Skip(Lsn entry) {
  CancelUnapproved();
  return newest() == nullptr || newest()->at < entry;
}

bool ClaimsCore::Lost(const LostRange& range) {
  const Claim* image = newest();
  if (image != nullptr && image->at >= range.to) return false;
  std::erase_if(claims_, [&](const Claim& each) { return each.at >= range.from; });
  if (last_ && *last_ >= range.from) over_ = true;
  return true;
}

void ClaimsCore::Prune() {
  // Nobody loads what lies below the second newest image, which is as far as trims go.
  if (const Claim* second = this->second()) {
    std::erase_if(claims_, [at = second->at](const Claim& each) { return each.at < at; });
  }
  while (claims_.size() > kMostClaims) {
    auto unfinished =
        std::find_if(claims_.begin(), claims_.end(), [](const Claim& each) { return !each.good; });
    claims_.erase(unfinished);
  }
}

const ClaimsCore::Claim* ClaimsCore::Find(Lsn claim) const {
  auto found = std::find_if(claims_.begin(), claims_.end(),
                            [claim](const Claim& each) { return each.at == claim; });
  return found == claims_.end() ? nullptr : &*found;
}

const ClaimsCore::Claim* ClaimsCore::newest() const {
  auto found =
      std::find_if(claims_.rbegin(), claims_.rend(), [](const Claim& each) { return each.good; });
  return found == claims_.rend() ? nullptr : &*found;
}

const ClaimsCore::Claim* ClaimsCore::second() const {
  auto good = [](const Claim& each) { return each.good; };
  auto found = std::find_if(claims_.rbegin(), claims_.rend(), good);
  if (found != claims_.rend()) found = std::find_if(std::next(found), claims_.rend(), good);
  return found == claims_.rend() ? nullptr : &*found;
}

std::vector<uint64_t> ClaimsCore::Unfinished() const {
  std::vector<uint64_t> sizes;
  for (auto each = claims_.rbegin(); each != claims_.rend() && !each->good; ++each) {
    if (each->chunks > kFewChunks) sizes.push_back(each->chunks * kChunkBytes);
  }
  return sizes;
}

void ClaimsCore::EncodeTo(std::string* out) const {
  PutFixed(out, commands_);
  PutFixed(out, static_cast<uint32_t>(claims_.size()));
  for (const Claim& claim : claims_) {
    PutFixed(out, claim.at.value());
    PutFixed(out, claim.commands);
    PutFixed(out, claim.first_chunk.value());
    PutFixed(out, claim.chunks);
    PutFixed(out, static_cast<uint8_t>((claim.sum ? 1 : 0) | (claim.good ? 2 : 0)));
    ImageSum sum = claim.sum.value_or(ImageSum());
    PutFixed(out, sum.bytes);
    PutFixed(out, sum.crc);
    PutFixed(out, claim.end.value());
  }
  PutFixed(out, static_cast<uint8_t>((last_ ? 1 : 0) | (over_ ? 2 : 0)));
  for (uint64_t value : {last_.value_or(Lsn()).value(), every_, claimed_, heard_, image_bytes_}) {
    PutFixed(out, value);
  }
  EncodeReplicas(here_, out);
  EncodeReplicas(here_before_, out);
}

bool ClaimsCore::DecodeFrom(Decoder& in) {
  commands_ = in.Fixed<uint64_t>();
  auto count = in.Fixed<uint32_t>();
  claims_.clear();
  for (uint32_t i = 0; i < count && in.ok(); ++i) {
    Claim claim;
    claim.at = Lsn(in.Fixed<uint64_t>());
    claim.commands = in.Fixed<uint64_t>();
    claim.first_chunk = Lsn(in.Fixed<uint64_t>());
    claim.chunks = in.Fixed<uint32_t>();
    auto flags = in.Fixed<uint8_t>();
    ImageSum sum;
    sum.bytes = in.Fixed<uint64_t>();
    sum.crc = in.Fixed<uint64_t>();
    if ((flags & 1) != 0) claim.sum = sum;
    claim.good = (flags & 2) != 0;
    claim.end = Lsn(in.Fixed<uint64_t>());
    claims_.push_back(claim);
  }
  auto flags = in.Fixed<uint8_t>();
  Lsn last(in.Fixed<uint64_t>());
  last_ = (flags & 1) != 0 ? std::optional(last) : std::nullopt;
  over_ = (flags & 2) != 0;
  every_ = in.Fixed<uint64_t>();
  claimed_ = in.Fixed<uint64_t>();
  heard_ = in.Fixed<uint64_t>();
  image_bytes_ = in.Fixed<uint64_t>();
  here_ = DecodeReplicas(in);
  here_before_ = DecodeReplicas(in);
  return in.ok();
}

}  // namespace vlog::smr
