// The options for opening, creating and deleting a log.
#ifndef VLOG_VIRTUALLOG_LOG_OPTIONS_H_
#define VLOG_VIRTUALLOG_LOG_OPTIONS_H_

#include <functional>
#include <optional>
#include <string>

#include "virtuallog/acts.h"
#include "virtuallog/chain.h"

namespace vlog::virtuallog {

// How a restored log begins.
struct Origin {
  Lsn base;
  SegmentIndex born;  // at least
  Keeping keeping;
  std::string reason = "created";
  std::optional<std::string> sealed;   // the reason, if it has ended at `base`
  std::optional<Segment> filled = {};  // a sealed segment that ends at `base`
  size_t write_quorum = 0;             // see restored_quorum.h
};

struct OpenOptions {
  // A log that does not exist is created with a first segment of this kind; "": kNotFound instead.
  std::string create_with_kind;
  loglets::Placement create_placement = {};
  // What the chain keeps for its successors; the kind is that of the first segment.
  loglets::Policy create_policy = {};
  std::string who = {};  // makes it; "": this process
  // Nothing is written and no reconfiguration is helped along.
  bool read_only = false;
  // Who does what is more than to append and to read; null: this process. Outlives the log.
  Acts* acts = nullptr;
  Origin create_origin = {};
  // On the version of the name: that of its register, or metastore::FloorOf() if it has none.
  Condition create_condition = {};
  // For a call with several attempts, instead of that. A creation whose outcome is unknown leaves
  // its condition here, so that a later attempt cannot create the log a second time.
  Condition* attempts = nullptr;
};

struct DeleteOrder {
  std::string reason;  // for whoever has it open
  // Also a log whose copies do not answer, so that nobody can seal it: what others append at this
  // moment may be acknowledged, and is gone.
  bool unsealed = false;
  std::string who = {};  // "": this process
  // Chain::born() of the log that is meant. If that one is gone, the deletion is OK and spares a
  // later log of the same name. None: whichever log has the name.
  std::optional<SegmentIndex> born = {};
  // Asked once it is known which log is meant. False: nothing is deleted, with kCancelled.
  std::function<bool()> is_wanted = {};
  SharedGate gate = {};
  bool force = false;    // also the log of a lease that is held
  uint64_t lock_id = 0;  // the store sets it to LogStore::lock_id()
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_LOG_OPTIONS_H_
