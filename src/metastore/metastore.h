// The contract of a metastore: one versioned register a log. Losing it stops reconfiguration only.
#ifndef VLOG_METASTORE_METASTORE_H_
#define VLOG_METASTORE_METASTORE_H_

#include <string>
#include <vector>

#include "async/task.h"
#include "base/ids.h"
#include "base/payload.h"
#include "base/protocol.h"
#include "base/status.h"
#include "base/time.h"

namespace vlog::metastore {

struct Versioned {
  Version version;
  std::string value;
  bool may_be_old = false;  // only ReadKnown()
};

// Thread rule: the executor of its Env. Calls overlap. tests/contract/metastore_contract_test holds
// every metastore to this page.
class Metastore {
 public:
  virtual ~Metastore() = default;

  // Linearizable. kNotFound: this log was never written. kUnavailable. kDataLoss.
  virtual Task<StatusOr<Versioned>> Read(std::string log) = 0;

  // For whoever only has to begin somewhere, such as a reader: as Read(), but while no majority
  // answers, the newest value that anybody who does knows to be in force, or to have been.
  virtual Task<StatusOr<Versioned>> ReadKnown(std::string log) {
    co_return co_await Read(std::move(log));
  }

  // Before anything is written that programs of older versions cannot read. OK: every node that may
  // read it speaks `protocol`, or a newer one. kUnavailable: one does not, or nobody knows; the
  // message names it.
  virtual Task<Status> CheckProtocol(Protocol protocol) {
    (void)protocol;
    co_return absl::OkStatus();
  }

  // Compare-and-set: replaces the value if its version is `expected` (0: never written). OK: the
  // new version, expected + 1, durable. kAborted: another version won; this value never will.
  // kUnknown: it may have been written, now or later: a read that still shows `expected` proves
  // nothing, so whatever was prepared for it is kept. Settle it: call Write() again with the same
  // value and version, which goes on with the same proposal and is not a second one, or wait until
  // the version has changed and look for the proposal id in the value. kUnavailable,
  // kResourceExhausted, kInvalidArgument (a bad log name): certainly not done.
  virtual Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) = 0;

  // Does what can be done for a Write() of that version before its value is known, so that the
  // write is quicker. Binds nobody and may be called for nothing. Where List() shows a log before
  // its first Write() has ended, it shows this one from now on. kAborted: the version is another
  // one, the write would lose. kUnavailable: a write now would hardly succeed. Whoever does not
  // know how to prepare anything says OK.
  virtual Task<Status> Reserve(std::string log, Version expected) {
    (void)log, (void)expected;
    co_return absl::OkStatus();
  }

  // Waits until the version is above `known`; answers the version. kDeadlineExceeded.
  virtual Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) = 0;
  // The same, and tells the value with the version; kNotFound and the others as Read().
  virtual Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) {
    StatusOr<Version> changed = co_await AwaitChange(log, known, deadline);
    if (!changed.ok()) co_return changed.status();
    co_return co_await Read(std::move(log));
  }
  // Whoever waits for a change of this log, or reads it, is told so soon: kDeadlineExceeded,
  // kUnavailable. For those who close; others go on waiting. Whoever never keeps anybody long need
  // not do anything.
  virtual void EndWaits(const std::string& log) { (void)log; }

  // The names of all logs, sorted.
  virtual Task<StatusOr<std::vector<std::string>>> List() = 0;
  // What AwaitChange() and EndWaits() are asked about to learn when List() may say something new;
  // "": nobody tells, ask again now and then.
  virtual std::string names_log() const { return ""; }

  // The largest value that Write() accepts; SIZE_MAX: there is no limit.
  virtual size_t max_value_bytes() const { return SIZE_MAX; }

  // The number of names as last seen, without a request; 0 if it is not known.
  virtual size_t known_logs() const { return 0; }

  // The nodes that may get new replicas. kUnimplemented: this metastore belongs to no cluster.
  virtual Task<StatusOr<std::vector<NodeId>>> NodesInService() {
    co_return absl::UnimplementedError("this metastore has no nodes");
  }
};

// OK if `log` may name a log: 1 to 100 letters, digits, '.', '_' or '-', not beginning with '.'.
Status CheckLogName(const std::string& log);

// A kUnavailable which says that another metastore has the register, and that nothing was done.
Status Elsewhere(const std::string& why);
bool IsElsewhere(const Status& status);

// A kNotFound of a metastore from which names have been purged: a log of this name is gone for
// good.
inline Status Purged(Status why) { return WithPayload(std::move(why), "vlog/purged", "1"); }
// The same from one that knows at which version a new register of this name would start.
Status PurgedBelow(Status why, Version floor);
// That version; 0 for any other status.
Version FloorOf(const Status& status);
inline bool IsPurged(const Status& status) { return PayloadOf(status, "vlog/purged").has_value(); }

// After a purge, a new register starts empty at a floor, which is a multiple of this and above all
// versions and segment indexes of the purged logs.
inline constexpr uint64_t kFloorStep = 1000;
// The lowest index for the first segment of a log whose register is empty at `version`.
inline SegmentIndex FirstIndexAt(Version version) {
  return SegmentIndex(version.value() / kFloorStep * kFloorStep);
}

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_METASTORE_H_
