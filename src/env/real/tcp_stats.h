// Reads what the kernel has measured on a TCP socket.
#ifndef VLOG_ENV_REAL_TCP_STATS_H_
#define VLOG_ENV_REAL_TCP_STATS_H_

#include <optional>

#include "env/network.h"

namespace vlog::env {

// None if the socket is closed.
std::optional<TransportStats> ReadTcpStats(int socket);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TCP_STATS_H_
