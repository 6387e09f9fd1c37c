#include "client/blocking_log.h"

#include "client/home.h"
#include "store/store_loop.h"

namespace vlog::client {

StatusOr<std::unique_ptr<BlockingLog>> BlockingLog::Open(const std::string& nodes,
                                                         BlockingOptions options) {
  auto loop = std::make_shared<blocking::StoreLoop>(NewHome(nodes, options), options.patience);
  StatusOr<blocking::LogSession*> session = loop->Open({{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(session);
  return std::make_unique<BlockingLog>(std::move(loop), *session, /*owns_store=*/true);
}

}  // namespace vlog::client
