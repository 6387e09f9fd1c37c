// Puts and watches of etcd over one HTTP/2 connection of libnghttp2. gRPC's C++ library would take
// so much CPU time from servers on the same host that they reach only 0.6 of their rate.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_ETCD_DIALOG_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_ETCD_DIALOG_H_

#include <memory>
#include <string>

#include "vlog/bench/beside/dialog.h"

namespace vlog::cli::bench::beside {

std::unique_ptr<Dialog> NewEtcdDialog(std::string address);

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_ETCD_DIALOG_H_
