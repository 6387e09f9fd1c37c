// The calls of one member that a Router has not answered yet. The reply to a parcel waits for the
// disk, so that acknowledgements for that member need no call of their own.
#ifndef VLOG_LOGLETS_SEQUENCER_HELD_REPLIES_H_
#define VLOG_LOGLETS_SEQUENCER_HELD_REPLIES_H_

#include <deque>

#include "loglets/sequencer/route_wire.h"
#include "rpc/dispatcher.h"

namespace vlog::loglets::sequencer {

class HeldReplies {
 public:
  // `node_bytes` counts the calls of all members and segments.
  explicit HeldReplies(std::shared_ptr<size_t> node_bytes) : node_bytes_(std::move(node_bytes)) {}
  HeldReplies(const HeldReplies&) = delete;
  HeldReplies& operator=(const HeldReplies&) = delete;
  ~HeldReplies() {
    for (const Held& each : held_) *node_bytes_ -= each.bytes;
  }

  // It is answered once everything below `end` is stored, or earlier.
  void Hold(Offset end, size_t bytes, rpc::Responder respond) {
    held_.push_back({end, bytes + kCallBytes, std::move(respond)});
    *node_bytes_ += held_.back().bytes;
  }

  // Answers those that are due. If any is held, a reply takes the `words`.
  void Release(Offset stored, MemberWords* words) {
    while (!held_.empty() && (!words->empty() || held_.front().end <= stored ||
                              held_.size() > kMostCalls || *node_bytes_ > kMostBytes)) {
      Held first = std::move(held_.front());
      held_.pop_front();
      *node_bytes_ -= first.bytes;
      for (const auto& [member, word] : *words) told_[member] = word;
      first.respond(EncodeRouteReply(std::exchange(*words, {})));
    }
  }

  // The last words that replies have carried, which may have been lost with a connection.
  MemberWords TakeTold() { return std::exchange(told_, {}); }

 private:
  // Well below the windows of the sender and of a connection, so a member with a slow disk goes on
  // relaying.
  static constexpr size_t kMostCalls = 32;
  static constexpr size_t kMostBytes = size_t{4} << 20;
  static constexpr size_t kCallBytes = 4096;
  struct Held {
    Offset end;
    size_t bytes;
    rpc::Responder respond;
  };

  std::deque<Held> held_;
  const std::shared_ptr<size_t> node_bytes_;
  MemberWords told_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_HELD_REPLIES_H_
