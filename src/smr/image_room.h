// Checks whether the nodes have room for another snapshot.
#ifndef VLOG_SMR_IMAGE_ROOM_H_
#define VLOG_SMR_IMAGE_ROOM_H_

#include "smr/place.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

// The expected size of the next snapshot. It is 0 while a replica saves one, and for small ones.
uint64_t RoomToCheck(const Place& place, WallTime now);
// kResourceExhausted names a node of the open segment that has less free space than its share of
// `bytes`. Nodes that do not report it count as having room.
Task<Status> CheckImageRoom(virtuallog::SharedLog* log, uint64_t bytes);

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_ROOM_H_
