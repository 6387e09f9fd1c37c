#include "embedded/open_store.h"

#include "embedded/home.h"
#include "store/store_loop.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& directory, BlockingOptions options) {
  auto opened = blocking::OpenLoop(NewHome(directory, options), options.patience, std::nullopt);
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Store>(std::move(opened->loop));
}

}  // namespace vlog::embedded
