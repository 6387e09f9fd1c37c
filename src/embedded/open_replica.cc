#include "embedded/open_replica.h"

#include "embedded/home.h"
#include "store/store_loop.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(const std::string& directory,
                                                            smr::Machine& machine,
                                                            BlockingOptions options,
                                                            smr::ReplicaOptions replica) {
  auto opened = blocking::OpenLoop(NewHome(directory, options), std::nullopt,
                                   {{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(opened);
  return smr::BlockingReplica::Start(std::move(opened->loop), opened->session, machine, replica);
}

}  // namespace vlog::embedded
