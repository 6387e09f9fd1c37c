#include "client/open_store.h"

#include "client/home.h"
#include "store/store_loop.h"

namespace vlog::client {

StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& nodes, BlockingOptions options) {
  auto opened = blocking::OpenLoop(NewHome(nodes, options), options.patience, std::nullopt);
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Store>(std::move(opened->loop));
}

}  // namespace vlog::client
