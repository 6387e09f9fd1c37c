// What changes a log beside appends, for those who do not do it themselves: they ask somebody who
// may. Whoever has a log open with an Acts appends and reads, and neither seals, trims nor prepares
// a loglet, nor writes a chain.
#ifndef VLOG_VIRTUALLOG_ACTS_H_
#define VLOG_VIRTUALLOG_ACTS_H_

#include <memory>
#include <optional>
#include <string>

#include "virtuallog/reconfigurer.h"
#include "virtuallog/rehomer.h"

namespace vlog::virtuallog {

// Results and errors are those of the functions that are named, with two more: kPermissionDenied,
// nothing was done and nothing will be; and kUnknown for a change whose answer was lost, which may
// still take effect. After any other result, no copy of the request takes effect. After OK the
// chain that a client reads shows what was done.
//
// Thread rule: as SharedLog. Calls overlap.
class Acts {
 public:
  virtual ~Acts() = default;

  // The same requests, bound to the log whose chain has this Chain::born(). They fail with
  // kNotFound for a later log of the same name. Null: this implementation cannot bind them.
  virtual std::unique_ptr<Acts> For(SegmentIndex /*born*/) { return nullptr; }

  // Whether work on segments of this type is asked for. A client does the rest itself.
  virtual bool Covers(const std::string& /*kind*/) const { return true; }

  // Reconfigurer::Help(), kUnavailable also for somebody who may only read, while the log waits for
  // a writer.
  virtual Task<Status> Help(std::string log, SegmentIndex sealed_segment) = 0;
  // Reconfigurer::Reconfigure().
  virtual Task<Status> Reconfigure(std::string log, ReconfigureRequest request) = 0;
  // Makes the log if there is none. `kind`: of its first segment.
  virtual Task<Status> Create(std::string log, std::string kind, loglets::Placement placement,
                              loglets::Policy policy) = 0;
  // SharedLog::Trim(), ForceTrim() and TrimPoint().
  virtual Task<StatusOr<Lsn>> Trim(std::string log, Lsn to) = 0;
  virtual Task<StatusOr<Lsn>> ForceTrim(std::string log, Lsn to) {
    return Trim(std::move(log), to);
  }
  virtual Task<StatusOr<Lsn>> TrimPoint(std::string log) = 0;
  // RehomeSegment().
  virtual Task<StatusOr<RehomeReport>> Rehome(std::string log, RehomeOrder order) = 0;
  // SharedLog::TrimToCursors().
  virtual Task<StatusOr<Lsn>> TrimToCursors(std::string log, Lsn to) {
    return Trim(std::move(log), to);
  }
  // Create() with OpenOptions::create_condition.
  virtual Task<Status> CreateIf(std::string log, std::string kind, loglets::Placement placement,
                                loglets::Policy policy, Condition /*condition*/) {
    return Create(std::move(log), std::move(kind), std::move(placement), std::move(policy));
  }
  // SharedLog::LimitTrim() of the highest LSN. None: the caller has to check the tail itself.
  virtual Task<StatusOr<std::optional<Lsn>>> TrimLimit(std::string /*log*/) {
    co_return std::optional<Lsn>();
  }
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_ACTS_H_
