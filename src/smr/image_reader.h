// Reads the newest image of a log.
#ifndef VLOG_SMR_IMAGE_READER_H_
#define VLOG_SMR_IMAGE_READER_H_

#include "smr/image_search.h"

namespace vlog::smr {

// Adds to the error of a load how an operator replaces a bad snapshot.
Status WithRepair(const Status& failed);

// Reads an image piece by piece, and adds the records between its chunks to those that the search
// has seen. Log and search outlive it.
class ImageReader {
 public:
  // REQUIRES: the search has found an image.
  ImageReader(virtuallog::SharedLog& log, ImageSearch& search);

  // Where the image stands, which it begins with. REQUIRES: the first call.
  Task<StatusOr<Place>> ReadPlace();
  // "": that was all, and its checksum is right. kOutOfRange: chunks are trimmed or lost.
  // kDataLoss: it is corrupt. kCancelled: the log closes.
  Task<StatusOr<std::string>> Next();
  // It has returned kOutOfRange, and the log may have another image.
  [[nodiscard]] bool incomplete() const { return incomplete_; }

 private:
  Task<Status> ReadOn();
  // False: it is the next chunk, without its bytes.
  bool Take(std::string_view record);
  [[nodiscard]] std::string Name() const;
  Status Incomplete();

  virtuallog::SharedLog& log_;
  ImageSearch& search_;
  const ClaimsCore::Claim claim_;
  std::unique_ptr<virtuallog::Reader> reader_;
  LoadedImage pieces_;  // read, and not handed out
  uint32_t chunks_ = 0;
  ImageSum sum_;
  bool incomplete_ = false;
};

struct FoundImage {
  // REQUIRES: there is a reader.
  [[nodiscard]] const ClaimsCore::Claim& claim() const { return *search.survey().claims.newest(); }
  // At the tail.
  [[nodiscard]] Owner owner() const {
    return search.survey().OwnerAfter(place.owner, place.position);
  }

  ImageSearch search;
  std::optional<ImageReader> reader = {};  // none: the log has no image
  Place place = {};
};
// Searches as ImageSearch does, and reads the image's place.
Task<StatusOr<std::shared_ptr<FoundImage>>> OpenImage(virtuallog::SharedLog& log, Lsn from,
                                                      Lsn tail, Lsn verify_below, bool counts);

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_READER_H_
