#include "client/open_replica.h"

#include "client/home.h"
#include "store/store_loop.h"

namespace vlog::client {

StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(const std::string& nodes,
                                                            smr::Machine& machine,
                                                            BlockingOptions options,
                                                            smr::ReplicaOptions replica) {
  auto opened =
      blocking::OpenLoop(NewHome(nodes, options), std::nullopt, {{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(opened);
  return smr::BlockingReplica::Start(std::move(opened->loop), opened->session, machine, replica);
}

}  // namespace vlog::client
