// Keeps a move away from nodes that lack room for the segment, for all loglet types. A node refuses
// the records anyway at its margin, but by then they would have used up what is above it.
#ifndef VLOG_VIRTUALLOG_MOVE_ROOM_H_
#define VLOG_VIRTUALLOG_MOVE_ROOM_H_

#include <map>
#include <vector>

#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

// Thread rule: the context's. The context outlives it.
class MoveRoom {
 public:
  explicit MoveRoom(LogContext& context) : context_(context) {}

  // Fills RehomeRequest::lack_room. Until Release(), other moves of this process do not count on
  // the space that this one needs. The pointers outlive the task.
  Task<void> Plan(loglets::LogletKind* kind, loglets::RehomeRequest* request);
  void Release();
  // kResourceExhausted, for a move that has changed nothing because of those nodes.
  [[nodiscard]] Status Refusal(const loglets::RehomeRequest& request) const;

 private:
  // False if one of the nodes that the move would choose now has too little.
  Task<bool> CheckTargets(loglets::LogletKind* kind, loglets::RehomeRequest* request);
  [[nodiscard]] uint64_t RoomOn(NodeId node) const;

  LogContext& context_;
  std::map<NodeId, uint64_t> room_;  // of the nodes that have answered
  uint64_t bytes_ = 0;               // of one replica of the part
  std::map<NodeId, uint64_t> promised_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_MOVE_ROOM_H_
