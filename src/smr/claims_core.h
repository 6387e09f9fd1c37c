// Which images a log holds, and which are being made, by its records alone: all replicas that
// applied the same entries know the same. Pure.
//
// An image exists once claim, all chunks, end and `good` are in the log; the newest is the one with
// the highest claim (by the last `good` a claimant that slept would bring back one from below the
// trim point).
#ifndef VLOG_SMR_CLAIMS_CORE_H_
#define VLOG_SMR_CLAIMS_CORE_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "smr/image_records.h"
#include "smr/record.h"

namespace vlog::smr {

class ClaimsCore {
 public:
  struct Claim {
    Lsn at;
    uint64_t commands = 0;  // bytes of commands before it
    Lsn first_chunk;
    uint32_t chunks = 0;  // that came, without a gap
    std::optional<ImageSum> sum;
    Lsn end;  // once `sum` is set
    bool good = false;
  };

  // What a record of the snapshot protocol has changed.
  struct Step {
    bool counts = false;  // a claim, a loss or a skip is in force; a `good` was the first verdict
    ImageWord word;       // of a claim, an end or a verdict
    std::optional<ImageSum> sum;     // of an end or a digest
    std::optional<LostRange> range;  // of `wanted`, `loss` and `skip`
  };
  // Dispatches to the functions below. None: it is malformed, and therefore void.
  std::optional<Step> Take(Lsn at, RecordKind kind, std::string_view body);

  // A record that is no part of an image.
  void Command(size_t bytes) { commands_ += bytes; }
  // True: the claim counts, and the replicas keep their state right behind it.
  bool Claimed(Lsn at, const ImageClaim& claim);
  void Chunk(Lsn at, const ImageChunk& chunk);
  void End(Lsn at, const ImageEnd& end);
  // Stands for the claim and the chunks before this end, which a search has not read.
  void Assume(const ImageEnd& end);
  void Here(const ImageWord& word);
  // `good` or `differs`.
  void Judged(const ImageWord& word, bool good);

  // The first verdict decides whether the image exists, because a trim may rely on it.
  void Mismatch(const ImageWord& word);
  // A claim that cancels all unapproved ones.
  void Resolve(Lsn at);
  // True: the entry is void from here on. False: an image holds its effect. Both cancel all
  // unapproved claims, because a late `good` would bring the entry back.
  bool Skip(Lsn entry);
  // True: the range is void from here on, and so are the images that were claimed since. An image
  // from behind it that was good before knows better.
  bool Lost(const LostRange& range);

  const Claim* Find(Lsn claim) const;
  // The highest image that exists, and the one before; null: none.
  const Claim* newest() const;
  const Claim* second() const;
  // The sizes in bytes of the large, unapproved images since the newest one.
  std::vector<uint64_t> Unfinished() const;
  // What counts now: only one image is made at a time. It ends with its `good` or `differs`, with a
  // claim that was asked for, or when as many bytes pass without a record of it as make one due.
  std::optional<Lsn> in_force() const;
  // The last claim that counted, until it has a verdict or is cancelled.
  std::optional<Lsn> undecided() const { return over_ ? std::nullopt : last_; }
  // The last `resolve`; 0: none. Format 2 only, so EncodeTo() leaves it out.
  Lsn resolved() const { return resolved_; }
  void set_resolved(Lsn at) { resolved_ = at; }
  // Somebody has a state to compare with the last claim's.
  bool Answered(Lsn claim) const { return last_ == claim && !here_.empty(); }
  uint64_t commands() const { return commands_; }
  uint64_t image_bytes() const { return image_bytes_; }
  // After how many bytes the last claimant wants an image; 0: there was none.
  uint64_t every() const { return every_; }

  void EncodeTo(std::string* out) const;
  // False: malformed.
  bool DecodeFrom(Decoder& in);

 private:
  Claim* FindOpen(Lsn claim);
  void Heard(Lsn claim);
  void Prune();
  void CancelUnapproved();

  uint64_t commands_ = 0;      // bytes, of all since the log began
  std::vector<Claim> claims_;  // that are or may become images, rising
  std::optional<Lsn> last_;    // the last claim that counted
  bool over_ = false;          // it has been judged
  uint64_t every_ = 0;         // as it said
  uint64_t claimed_ = 0;       // commands_ at that claim
  uint64_t heard_ = 0;         // commands_ at the last record of it
  uint64_t image_bytes_ = 0;   // of the last image that was written to its end
  Lsn resolved_;
  // Snapshots of format 1 hold these, so that all versions write the same bytes.
  std::vector<ReplicaId> here_;         // said so since that claim
  std::vector<ReplicaId> here_before_;  // and since the one before
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_CLAIMS_CORE_H_
