// The streams in a node's journal whose loglet type this program lacks.
//
// Offline readers skip them. A node carries those that it can keep unchanged: tombstones, and
// states in a checkpoint that have no records. With any other one it refuses to start, because its
// checkpoints and compactions would destroy that stream.
#ifndef VLOG_SERVER_FOREIGN_STREAMS_H_
#define VLOG_SERVER_FOREIGN_STREAMS_H_

#include <memory>
#include <set>
#include <string>
#include "server/stream_owners.h"

namespace vlog::server {

// The state of any stream of a node. Never null.
std::unique_ptr<storage::StreamState> NewStreamState(const Hostables& kinds,
                                                     const std::string& kind);

// Names those that a node cannot carry; "" if there are none.
std::string DescribeForeignStreams(const storage::StreamTable& streams);
Status CheckForeignStreams(const storage::StreamTable& streams);

}  // namespace vlog::server

#endif  // VLOG_SERVER_FOREIGN_STREAMS_H_
