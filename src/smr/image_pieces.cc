#include "smr/image_pieces.h"

#include "smr/catch_all.h"
namespace vlog::smr {

ImageSource::ImageSource(const Place& place, std::unique_ptr<Image> image)
    : rest_(EncodePlace(place)), image_(std::move(image)) {
  if (place.format >= 2) PutString(&rest_, place.parts.Encode());
}

Status ImageSource::ReadPiece() {
  StatusOr<std::string> piece = CallMachine("taking a snapshot", [this] { return image_->Next(); });
  VLOG_RETURN_IF_ERROR(piece);
  rest_.erase(0, std::exchange(taken_, 0));
  if (piece->empty()) image_ = nullptr;
  rest_ += *piece;
  return absl::OkStatus();
}

StatusOr<bool> ImageSource::Skim() {
  Status read = image_ == nullptr || taken_ < rest_.size() ? absl::OkStatus() : ReadPiece();
  VLOG_RETURN_IF_ERROR(read);
  const std::string_view part = std::string_view(rest_).substr(taken_, kChunkBytes);
  taken_ += part.size();
  sum_.Add(part);
  return !part.empty();
}

StatusOr<std::string> ImageSource::NextChunk() {
  while (!buffered()) {
    Status read = ReadPiece();
    VLOG_RETURN_IF_ERROR(read);
  }
  // A machine may hand out all of its state at once.
  std::string chunk = rest_.substr(taken_, kChunkBytes);
  taken_ += chunk.size();
  if (!chunk.empty()) ++chunks_;
  sum_.Add(chunk);
  return chunk;
}

Status FrozenState::Freeze(Machine& machine, const Place& place, bool saves) {
  return CatchAll("the state machine", [&] {
    const bool comparable = machine.has_comparable_images();
    if (comparable || saves) image.emplace(place, machine.Freeze());
    if (comparable) {
      comparison = Comparison::kBytes;
    } else if (std::unique_ptr<Image> logical = machine.FreezeDigest()) {
      comparison = Comparison::kDigest;
      digest.emplace(place, std::move(logical));
    }
  });
}

void FrozenState::Drop() {
  if (digest) digest->Drop();
  if (image) image->Drop();
}

StatusOr<Place> LoadedImage::TakePlaceOff() {
  if (pieces_.empty()) return absl::DataLossError("the snapshot is empty");
  std::string_view rest = pieces_.front();
  StatusOr<Place> place = TakePlace(rest);
  VLOG_RETURN_IF_ERROR(place);
  std::string left(rest);
  pieces_.pop_front();
  if (!left.empty()) pieces_.push_front(std::move(left));
  return place;
}

StatusOr<bool> LoadedImage::TakePartsOff(HeldParts* parts) {
  if (pieces_.empty()) return false;
  // The first chunk has room for the place and this length.
  if (pieces_.front().size() < sizeof(uint32_t))
    return absl::DataLossError("the snapshot is truncated");
  size_t size = sizeof(uint32_t) + GetFixed<uint32_t>(pieces_.front().data());
  size_t held = 0;
  for (const std::string& piece : pieces_) held += piece.size();
  if (held < size) return false;
  std::string section;
  for (; section.size() < size; pieces_.pop_front()) section += pieces_.front();
  if (section.size() > size) pieces_.push_front(section.substr(size));
  section.resize(size);
  if (parts->Decode(std::string_view(section).substr(sizeof(uint32_t)))) return true;
  return absl::DataLossError("the snapshot's section of incomplete large commands is corrupt");
}

StatusOr<std::string> LoadedImage::Next() {
  if (pieces_.empty()) return std::string();
  std::string piece = std::move(pieces_.front());
  pieces_.pop_front();
  return piece;
}

}  // namespace vlog::smr
