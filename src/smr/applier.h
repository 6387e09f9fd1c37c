// Applies the records of a log to a machine, in their order, each once.
#ifndef VLOG_SMR_APPLIER_H_
#define VLOG_SMR_APPLIER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/step_watch.h"
#include "smr/machine.h"
#include "smr/place.h"
#include "smr/record.h"

namespace vlog::smr {

// What became of one record.
struct Applied {
  Lsn lsn;
  std::optional<std::string> result;  // of a command
  bool incomplete = false;            // it is a large command of which a part is missing
  // Of a record of the snapshot protocol.
  std::optional<RecordKind> image;
  ClaimsCore::Step step;
  std::optional<Heartbeat> heartbeat;
  // Not null: the record was not applied, because it makes this state invalid, for this reason. The
  // replica has to start again from a snapshot.
  const char* rebuild = nullptr;
  bool ticked = false;  // a timer of the machine ran, which any record can cause

  // The state right behind it is wanted.
  bool claim_counts() const {
    return step.counts && (image == RecordKind::kClaim || image == RecordKind::kResolve);
  }
  StatusOr<std::string> TakeAnswer();
};

// What a replica knows besides the records that it has applied.
struct Directions {
  ReplicaId self;
  Ranges skipped = {};  // commands that a later `skip` makes void
  // From here on the log's owner must be the machine. Earlier owners were checked at the start.
  Lsn owned_from = Lsn(UINT64_MAX);
  StepWatch* watch = nullptr;
  std::function<void(const Applied&)> inspect = {};  // for the simulator
};

// Consecutive commands, ticks and foreign records without their contents.
struct CommandSpan {
  Lsn end;
  uint64_t bytes = 0;
  uint64_t foreign_records = 0;
  WallTime time;  // the latest
};

// The machine outlives it.
class Applier {
 public:
  // `place`: where the machine's state stands, or that which it loads next.
  explicit Applier(Machine& machine, Place place = Place())
      : machine_(machine), place_(std::move(place)) {
    machine_.version_ = place_.version;
  }

  Lsn position() const { return place_.position; }
  const Place& place() const { return place_; }

  void Direct(Directions directions) { directions_ = std::move(directions); }

  // The record at position(). kFailedPrecondition: only a newer program knows it; nothing is
  // applied any more. The same if the log gets another owner. kInternal: the machine threw, and its
  // state is undefined.
  StatusOr<Applied> Apply(std::string_view record);
  // Replaces the state by that of `image`, which stands at `place`. After an error only another
  // Load() follows. kFailedPrecondition: the rules there are those of a newer program.
  Status Load(Place place, Image& image);
  // Counts the records from position() on, for a machine whose state does not matter.
  void Count(const CommandSpan& span);
  // What lies below `position` is lost, and void.
  void Skip(Lsn position) {
    place_.passed.Add({place_.position, position});
    place_.position = position;
  }
  // The machine's state stands at `place`. kFailedPrecondition: as for Load(), and nothing changed.
  Status Reset(Place place, bool from_image = false);
  // The check of both. Any thread may call it.
  Status CheckVersion(Lsn from, uint32_t version) const;

 private:
  Status Enable(std::string_view body);
  Status Adopt(std::string_view body);
  void ApplyImageRecord(const Record& record, Applied* applied);
  // The functions below call the machine.
  void Run(const Record& record, Applied* applied);
  void Rebase(std::string_view body);

  Machine& machine_;
  Place place_;
  Directions directions_;
  Lsn trusted_;  // the claim of the last snapshot that this state is known to equal
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_APPLIER_H_
