// Which loglet a stream of a node's journal belongs to, and the reverse.
#ifndef VLOG_SERVER_STREAM_OWNERS_H_
#define VLOG_SERVER_STREAM_OWNERS_H_

#include <memory>
#include <optional>
#include <vector>

#include "loglets/host.h"

namespace vlog::server {

using Hostables = std::vector<std::unique_ptr<loglets::HostableKind>>;

// None if the stream holds no records, or its loglet type does not say.
std::optional<LogletId> FindLogletOf(const Hostables& kinds, const storage::Stream& stream);

// All streams of a loglet, whichever type it has.
std::vector<loglets::Remains> FindRemains(const Hostables& kinds,
                                          const storage::StreamTable& streams, const LogletId& id);

}  // namespace vlog::server

#endif  // VLOG_SERVER_STREAM_OWNERS_H_
