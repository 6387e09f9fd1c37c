// The bytes of an image on their way into the log and out of it. Pure.
#ifndef VLOG_SMR_IMAGE_PIECES_H_
#define VLOG_SMR_IMAGE_PIECES_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "smr/image_records.h"
#include "smr/machine.h"
#include "smr/place.h"

namespace vlog::smr {

// A state as it stood at `place`, cut into chunks: the place, in format 2 its held parts, and then
// the machine's own bytes.
class ImageSource {
 public:
  ImageSource(const Place& place, std::unique_ptr<Image> image);
  // "": the end. An error is the machine's.
  StatusOr<std::string> NextChunk();
  // Instead of that: adds the next piece to sum(). False: the end.
  StatusOr<bool> Skim();
  // NextChunk() will not call the machine.
  bool buffered() const { return rest_.size() - taken_ >= kChunkBytes || image_ == nullptr; }
  // Calls the machine once. REQUIRES: !buffered().
  Status ReadPiece();
  // The machine's image is not touched any more, and this is of no use.
  void Drop() { image_ = nullptr; }
  uint32_t chunks() const { return chunks_; }
  const ImageSum& sum() const { return sum_; }  // of what was handed out

 private:
  std::string rest_;  // of it [taken_, end) is not handed out yet
  size_t taken_ = 0;
  std::unique_ptr<Image> image_;  // null: its end was seen
  uint32_t chunks_ = 0;
  ImageSum sum_;
};

// What a replica freezes for a snapshot. Both functions run where the machine lives.
struct FrozenState {
  // Unless the replica `saves`, it freezes only what is compared.
  Status Freeze(Machine& machine, const Place& place, bool saves);
  void Drop();

  Comparison comparison = Comparison::kNothing;
  std::optional<ImageSource> image;
  std::optional<ImageSource> digest;
};

// Pieces of an image on their way to the machine that loads them.
class LoadedImage final : public Image {
 public:
  void Add(std::string piece) {
    if (!piece.empty()) pieces_.push_back(std::move(piece));
  }
  // Takes the place off the first piece. REQUIRES: Next() was not called.
  StatusOr<Place> TakePlaceOff();
  // Takes the held parts that follow a place of format 2. False: more pieces are needed.
  StatusOr<bool> TakePartsOff(HeldParts* parts);
  StatusOr<std::string> Next() override;

 private:
  std::deque<std::string> pieces_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_PIECES_H_
