// Finds the newest image that a log holds, and reads it.
#ifndef VLOG_SMR_IMAGE_SEARCH_H_
#define VLOG_SMR_IMAGE_SEARCH_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "smr/claims_core.h"
#include "smr/image_pieces.h"
#include "smr/owner.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

using Visit = std::function<void(Lsn at, std::string_view record)>;

// Shows [from, to) to `visit`, which outlives the call; what is trimmed or lost is left out.
// REQUIRES: the log had reached `to`. kCancelled: the log closes.
Task<Status> Scan(virtuallog::SharedLog& log, Lsn from, Lsn to, const Visit* visit,
                  const std::function<void(const virtuallog::ReadItem&)>* see = nullptr);

// Checks the tail, and retries transient errors. kCancelled: the log closes, or `stopped`, which
// outlives the call, returns true.
Task<StatusOr<Lsn>> LearnTail(virtuallog::SharedLog& log,
                              const std::function<bool()>* stopped = nullptr);

// A replica's part in a snapshot.
struct Verdict {
  Lsn claim;
  ReplicaId replica;
  RecordKind kind;  // kClaim: it wrote the snapshot
};

// The records of a snapshot that a search has read, so that they are not downloaded again.
using FoundChunks = std::map<Lsn, std::string>;

// What a stretch of the log up to its tail says, without a machine.
struct Survey {
  ClaimsCore claims;
  Ranges skipped;                // commands that are void
  std::optional<Lsn> last_kept;  // the highest command whose `skip` came after a snapshot of it
  Ranges lost;                   // that an operator has accepted
  std::vector<std::pair<Lsn, OwnerRecord>> owners;
  std::vector<Verdict> verdicts;  // since the newest approved claim
  bool has_foreign = false;
  bool has_own = false;                 // records of a machine, other than `owner`
  std::shared_ptr<FoundChunks> chunks;  // may be null
  // All that the search has read, if that is little.
  std::vector<virtuallog::RecordRun> runs;
  Lsn tail;        // where FindImage() began its last search
  Lsn trim_point;  // the end of the highest trim gap that this search met

  void Note(Lsn at, std::string_view record);
  // The owner at the tail, if `owner` is that at `from`.
  Owner OwnerAfter(Owner owner, Lsn from) const;
};

// Of all of [from, tail). kCancelled: the log closes.
Task<StatusOr<Survey>> SurveyAll(virtuallog::SharedLog& log, Lsn from, Lsn tail);
// Of enough of it to hold the newest image. It reads backwards from the tail, each range once, so
// what it costs does not depend on how old the log is. If a trim has overtaken the search, the
// image that allowed the trim may lie above `tail`, so the search is repeated from the current
// tail.
Task<StatusOr<Survey>> FindImage(virtuallog::SharedLog& log, Lsn from, Lsn tail,
                                 bool keep_chunks = false);

struct FirstRecord {
  Lsn trim_point;
  std::optional<bool> foreign;  // none: nothing below `end` is there to be read
};
// The beginning of a log that has reached `end`. Errors as Reader::Next().
Task<StatusOr<FirstRecord>> ReadFirstRecord(virtuallog::SharedLog& log, Lsn end, Instant deadline);

// Reads an image piece by piece. The log outlives it.
class ImageReader {
 public:
  // REQUIRES: FindImage() found `claim`. Empties `found`.
  ImageReader(virtuallog::SharedLog& log, const ClaimsCore::Claim& claim,
              FoundChunks* found = nullptr);

  // Where the image stands, which it begins with. REQUIRES: the first call.
  Task<StatusOr<Place>> ReadPlace();
  // "": that was all, and it is what its end says. kOutOfRange: it was trimmed meanwhile.
  // kDataLoss: it is damaged. kCancelled: the log closes.
  Task<StatusOr<std::string>> Next();
  // kOutOfRange was said: another image may be there.
  bool trimmed() const { return trimmed_; }

 private:
  Task<Status> ReadOn();
  void Take(Lsn at, std::string_view record);
  std::string Name() const;
  Status Trimmed();

  virtuallog::SharedLog& log_;
  const ClaimsCore::Claim claim_;
  std::unique_ptr<virtuallog::Reader> reader_;
  LoadedImage pieces_;  // read, and not handed out
  uint32_t chunks_ = 0;
  ImageSum sum_;
  bool trimmed_ = false;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_SEARCH_H_
