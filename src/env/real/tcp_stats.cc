#include "env/real/tcp_stats.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <algorithm>
#include <array>
#include <cstddef>

namespace vlog::env {

std::optional<TransportStats> ReadTcpStats(int socket) {
  // Indexes of 32-bit fields in the kernel's tcp_info. The C library declares only its beginning,
  // and Asio rules out <linux/tcp.h>.
  enum : size_t {
    kRto = 2,
    kUnacked = 6,
    kRtt = 17,
    kTotalRetrans = 25,
    kMinRtt = 37,
    kDataSegsOut = 39,
    kFields
  };
  static_assert(offsetof(tcp_info, tcpi_total_retrans) == kTotalRetrans * sizeof(uint32_t));
  std::array<uint32_t, kFields> info{};
  socklen_t size = sizeof(info);
  if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, info.data(), &size) != 0 || size < sizeof(info))
    return std::nullopt;
  using std::chrono::microseconds;
  return TransportStats{info[kDataSegsOut], info[kTotalRetrans],
                        microseconds(info[kRtt] - std::min(info[kRtt], info[kMinRtt])),
                        microseconds(info[kRto]), info[kUnacked]};
}

}  // namespace vlog::env
