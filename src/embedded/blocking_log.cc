#include "embedded/blocking_log.h"

#include "embedded/home.h"
#include "store/store_loop.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<BlockingLog>> BlockingLog::Open(const std::string& directory,
                                                         BlockingOptions options) {
  auto opened = blocking::OpenLoop(NewHome(directory, options), options.patience,
                                   {{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<BlockingLog>(std::move(opened->loop), opened->session,
                                       /*owns_store=*/true);
}

}  // namespace vlog::embedded
