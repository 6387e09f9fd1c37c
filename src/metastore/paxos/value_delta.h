// A value as it differs from another one. Pure.
//
// Each version of a chain says again nearly all that the version before it said. An acceptor writes
// down only what is new, so that its journal grows with the changes, not with the chain's length.
#ifndef VLOG_METASTORE_PAXOS_VALUE_DELTA_H_
#define VLOG_METASTORE_PAXOS_VALUE_DELTA_H_

#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::metastore {

// From this size on, a value travels as a delta if the receiver has the one before.
inline constexpr size_t kLongValue = 4096;

// `after` as bytes of its own and pieces of `before`. Finds what moved as a whole, not what is
// best.
std::string EncodeDelta(std::string_view before, std::string_view after);
// What EncodeDelta() was given as `after`. kDataLoss if `before` is not what it was given, or
// `delta` not what it returned.
StatusOr<std::string> ApplyDelta(std::string_view before, std::string_view delta);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_VALUE_DELTA_H_
