#include "embedded/open_store.h"

#include "embedded/home.h"
#include "store/store_loop.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& directory, BlockingOptions options) {
  auto loop = std::make_shared<blocking::StoreLoop>(NewHome(directory, options), options.patience);
  StatusOr<blocking::LogSession*> opened = loop->Open(std::nullopt);
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Store>(std::move(loop));
}

}  // namespace vlog::embedded
