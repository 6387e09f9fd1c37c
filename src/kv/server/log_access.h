// The way to the log. Whoever hears an error that is not kUnknown knows that nothing was done: the
// log itself never says "not now", so what would have to wait long is refused before it is written.
#ifndef VLOG_KV_SERVER_LOG_ACCESS_H_
#define VLOG_KV_SERVER_LOG_ACCESS_H_

#include <deque>
#include <memory>
#include <string>

#include "env/env.h"
#include "smr/replica.h"

namespace vlog::kv {

// Thread rule: the Env's executor.
class LogAccess : public std::enable_shared_from_this<LogAccess> {
 public:
  explicit LogAccess(env::Env& env) : env_(env) {}

  void Open(virtuallog::SharedLog* log, std::unique_ptr<smr::Replica> replica) {
    log_ = log;
    replica_ = std::move(replica);
  }
  void Close() { replica_ = nullptr; }
  // Null while the data are being read.
  smr::Replica* replica() const { return replica_.get(); }

  size_t QuorumFrom(Lsn from) const { return replica_ == nullptr ? 0 : log_->QuorumFrom(from); }

  // See Replica::Propose(). kUnavailable: older ones wait, and nothing has moved for too long.
  void Propose(std::string_view record, smr::Done done);
  // OK: the data hold all that anybody was told before the call; or up to `stale` ago.
  Task<Status> Fresh(Duration stale);

 private:
  struct Waiting {
    Instant began;
    bool told = false;
  };
  void Told(uint64_t number);

  env::Env& env_;
  virtuallog::SharedLog* log_ = nullptr;
  std::unique_ptr<smr::Replica> replica_;
  std::deque<Waiting> waiting_;
  uint64_t first_ = 0;  // the number of waiting_.front()
  Instant answered_;    // when the log last gave a result
};

// What a client reads of an error. REQUIRES: not kUnknown, which no reply can say.
std::string RefusalText(const Status& status);

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_LOG_ACCESS_H_
