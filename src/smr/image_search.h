// Finds the newest image that a log holds.
#ifndef VLOG_SMR_IMAGE_SEARCH_H_
#define VLOG_SMR_IMAGE_SEARCH_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "smr/claims_core.h"
#include "smr/image_pieces.h"
#include "smr/owner.h"
#include "smr/seen_records.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

using Visit = std::function<void(Lsn at, std::string_view record)>;

// Shows [from, to) to `visit`, which outlives the call; what is trimmed or lost is left out.
// REQUIRES: the log had reached `to`. kCancelled: the log closes.
Task<Status> Scan(virtuallog::SharedLog& log, Lsn from, Lsn to, const Visit* visit);
// A replica checks for trims once, when it starts, so its readers do not.
std::unique_ptr<virtuallog::Reader> ContinueAt(virtuallog::SharedLog& log, Lsn from);
// Retries transient errors. kCancelled: the log closes.
Task<StatusOr<virtuallog::ReadItem>> NextItem(virtuallog::SharedLog& log,
                                              virtuallog::Reader* reader);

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

// What a stretch of the log up to its tail says, without a machine.
struct Survey {
  ClaimsCore claims;
  Ranges skipped;                // commands that are void
  std::optional<Lsn> last_kept;  // the highest command whose `skip` came after a snapshot of it
  Ranges lost;                   // that an operator has accepted
  std::vector<std::pair<Lsn, OwnerRecord>> owners;
  std::vector<Verdict> verdicts;  // since the newest approved claim
  bool has_foreign = false;
  bool has_own = false;           // records of a machine, other than `owner`
  std::optional<Lsn> uncompared;  // the last claim with Comparison::kNothing
  std::optional<LostRange> gap;   // the highest lost entries that a search met
  Lsn tail;                       // where FindImage() began its last search
  Lsn trim_point;                 // the end of the highest trim gap that this search met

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
Task<StatusOr<Survey>> FindImage(virtuallog::SharedLog& log, Lsn from, Lsn tail);

// FindImage() for a replica, which goes on to use the records. The log outlives it.
class ImageSearch {
 public:
  // It stops at the end of an image that is vouched for, unless its claim is below `verify_below`.
  // The chunks of such an image may turn out to be trimmed or lost. `counts`: see SeenRecords.
  ImageSearch(virtuallog::SharedLog& log, Lsn from, Lsn verify_below, bool counts)
      : log_(log), from_(from), verify_below_(counts ? kMaxLsn : verify_below), counts_(counts) {}

  Task<Status> Find(Lsn tail);

  // ---- after Find() ----
  [[nodiscard]] const Survey& survey() const { return survey_; }
  // As SurveyAll(), but it reads only what lies below begin().
  Task<StatusOr<Survey>> SurveyFrom(Lsn from);
  // All from here to the tail has been read.
  [[nodiscard]] Lsn begin() const { return read_.begin; }
  SeenRecords& seen() { return read_.seen; }

 private:
  // What is known of a claim.
  struct Traces {
    bool chunks = false;
    std::optional<Lsn> end;
    bool vouched = false;
  };
  struct Stretch {
    Lsn begin;
    Survey commands;
    std::map<Lsn, std::string> records;  // all others, chunks without their bytes
    std::map<Lsn, Traces> claims;
    std::set<Lsn> approved;  // claims that the search has not judged yet
    bool has_loss = false;
    SeenRecords seen;
  };
  struct StepResult {
    uint64_t bytes = 0;
    std::optional<Lsn> chunk;  // at which it gave up, and kept nothing
  };

  Task<Status> SearchBelow(Lsn tail);
  // Reads [begin, begin()). One that `probes` gives up inside of a large, unknown image.
  Task<StatusOr<StepResult>> Step(Lsn begin, bool probes);
  void Trace(Lsn at, const Record& record);
  // True: `survey_` is the result.
  bool Conclude();
  [[nodiscard]] Survey Replay(Lsn from, std::optional<ImageEnd> assumed = std::nullopt) const;

  virtuallog::SharedLog& log_;
  const Lsn from_;
  const Lsn verify_below_;
  const bool counts_;
  Stretch read_;
  Survey survey_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_SEARCH_H_
