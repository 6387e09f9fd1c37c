// The calls of one channel that have no reply yet, and their deadlines: one timer for all of them.
#ifndef VLOG_RPC_CALL_TABLE_H_
#define VLOG_RPC_CALL_TABLE_H_

#include <boost/unordered/unordered_flat_map.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "async/timer.h"
#include "rpc/channel.h"
#include "rpc/link_progress.h"

namespace vlog::rpc {

// Thread rule: the scheduler's executor, which outlives it. Completions run at the end of the
// methods that cause them and may do anything, even destroy the channel.
class CallTable : public std::enable_shared_from_this<CallTable> {
 public:
  explicit CallTable(async::Scheduler& scheduler) : scheduler_(scheduler) {}

  // OK if a call of so many bytes may be made now; `unsent`: bytes that wait below the channel.
  Status Admit(const Call& call, const ChannelLimits& limits, size_t unsent) const;
  // The id of the new call.
  uint64_t Add(const Call& call, CallDone done);
  // It may be on its way from now on: it no longer ends as "not sent".
  // `end`: where it ends among the bytes that Movement::delivered counts.
  void MarkSent(uint64_t id, uint64_t end = 0);
  // `movement` is asked when a deadline has come, and `expired` hears of each sent call that ends
  // so.
  void Follow(std::function<Movement()> movement, std::function<void(uint64_t id)> expired) {
    movement_ = std::move(movement);
    expired_ = std::move(expired);
  }
  // Nothing happens if the call has ended already: a late reply.
  void Finish(uint64_t id, StatusOr<Reply> result);
  // Every call that was sent ends kUnknown, every other kUnavailable; `why` says the rest.
  void FailAll(const Status& why);
  // Ends all with `why` itself.
  void CancelAll(const Status& why);

  // Moves the deadlines of all calls later.
  void Postpone(Duration time) { postponed_ += time; }

  // The stream of an open call; null if there is none.
  std::shared_ptr<Stream> StreamOf(uint64_t id) const;
  const std::map<uint64_t, std::shared_ptr<Stream>>& streams() const { return streams_; }
  // When the oldest call was made that is neither a stream nor a long wait for news.
  Instant WaitsSince() const;

  bool Has(uint64_t id) const { return calls_.contains(id); }
  size_t bytes() const { return bytes_; }
  size_t size() const { return calls_.size(); }

 private:
  struct Entry {
    CallDone done;
    Instant deadline;
    size_t bytes = 0;
    bool sent = false;
    Expiry expiry = Expiry::kFixed;
    Instant added;
    Duration timeout{0};
    uint64_t end = 0;
    bool delivered = false;  // when its deadline last came
  };
  // Its order is arbitrary, so nothing may depend on it.
  using Calls = boost::unordered_flat_map<uint64_t, Entry>;
  Entry Take(Calls::iterator it);
  std::vector<Entry> TakeAll();  // in the order of the calls
  void IndexDeadlines();
  void Arm();
  void Expire();
  // Gives a call whose deadline has come more time, if it has made progress.
  bool Extend(uint64_t id, Entry& entry);

  async::Scheduler& scheduler_;
  uint64_t next_id_ = 1;
  Calls calls_;
  std::map<uint64_t, std::shared_ptr<Stream>> streams_;
  // Nearly all calls end in time, so those from the ID `indexed_to_` on enter this set only when
  // the first of their deadlines has come.
  std::set<std::pair<Instant, uint64_t>> deadlines_;
  uint64_t indexed_to_ = 1;
  Instant index_at_ = Instant::Max();
  // Deadlines are stored as of a clock that is behind by this much.
  Duration postponed_{0};
  size_t bytes_ = 0;
  async::Timer expiry_;
  std::function<Movement()> movement_;
  std::function<void(uint64_t)> expired_;
  std::pair<uint64_t, Instant> answered_;  // the last reply
};

// `why` as the end of a call that may have been sent, or certainly was not; keeps its Disconnect
// and Refusal.
Status UnknownFate(const Status& why);
Status NotSent(const Status& why);

// Run() of a channel, made of its Start(): `start` is called once, when the task is first run.
Task<StatusOr<Reply>> RunCall(async::Scheduler& scheduler,
                              absl::AnyInvocable<void(CallDone)> start);

}  // namespace vlog::rpc

#endif  // VLOG_RPC_CALL_TABLE_H_
