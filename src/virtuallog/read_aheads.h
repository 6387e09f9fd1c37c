// The read-ahead of all readers of one log in a process.
//
// That of a destroyed reader is kept for a few seconds, and a new reader at its position takes it
// over. So programs that read by position, as in C and Python, have a subscription too.
#ifndef VLOG_VIRTUALLOG_READ_AHEADS_H_
#define VLOG_VIRTUALLOG_READ_AHEADS_H_

#include <map>
#include <memory>

#include "virtuallog/read_ahead.h"

namespace vlog::virtuallog {

// Thread rule: the context's, which owns it.
class ReadAheads : public std::enable_shared_from_this<ReadAheads> {
 public:
  explicit ReadAheads(LogContext& context) : context_(context) {}
  ReadAheads(const ReadAheads&) = delete;
  ReadAheads& operator=(const ReadAheads&) = delete;
  ~ReadAheads() { Discard(); }

  // It comes back when the pointer is destroyed.
  std::shared_ptr<ReadAhead> Lend(Lsn position);
  void WakeAll();
  // Of the readers below this position.
  void Discard(Lsn below = Lsn(UINT64_MAX));
  void Close();

 private:
  void ReviewLater();

  LogContext& context_;
  std::map<uint64_t, std::shared_ptr<ReadAhead>> lent_;
  std::map<uint64_t, std::shared_ptr<ReadAhead>> kept_;  // in the order of their return
  uint64_t next_ = 0;
  async::TimerId review_ = 0;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READ_AHEADS_H_
