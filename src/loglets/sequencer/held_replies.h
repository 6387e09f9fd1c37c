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
  // It is answered once everything below `end` is stored, or earlier.
  void Hold(Offset end, size_t bytes, rpc::Responder respond) {
    held_.push_back({end, bytes, std::move(respond)});
    bytes_ += bytes;
  }

  // Answers those that are due. If any is held, a reply takes the `words`.
  void Release(Offset stored, MemberWords* words) {
    while (!held_.empty() && (!words->empty() || held_.front().end <= stored ||
                              held_.size() > kMostCalls || bytes_ > kMostBytes)) {
      Held first = std::move(held_.front());
      held_.pop_front();
      bytes_ -= first.bytes;
      for (const auto& [member, word] : *words) told_[member] = word;
      first.respond(EncodeRouteReply(std::exchange(*words, {})));
    }
  }

  // The last words that replies have carried, which may have been lost with a connection.
  MemberWords TakeTold() { return std::exchange(told_, {}); }

 private:
  // Well below the sender's window, so a member with a slow disk goes on relaying.
  static constexpr size_t kMostCalls = 32;
  static constexpr size_t kMostBytes = size_t{1} << 20;
  struct Held {
    Offset end;
    size_t bytes;
    rpc::Responder respond;
  };

  std::deque<Held> held_;
  size_t bytes_ = 0;
  MemberWords told_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_HELD_REPLIES_H_
