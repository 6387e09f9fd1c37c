#include "client/blocking_log.h"

#include "client/home.h"
#include "store/store_loop.h"

namespace vlog::client {

StatusOr<std::unique_ptr<BlockingLog>> BlockingLog::Open(const std::string& nodes,
                                                         BlockingOptions options) {
  auto opened = blocking::OpenLoop(NewHome(nodes, options), options.patience,
                                   {{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<BlockingLog>(std::move(opened->loop), opened->session,
                                       /*owns_store=*/true);
}

}  // namespace vlog::client
