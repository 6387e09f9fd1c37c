#include "embedded/open_replica.h"

#include "embedded/home.h"
#include "store/store_loop.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(const std::string& directory,
                                                            smr::Machine& machine,
                                                            BlockingOptions options,
                                                            smr::ReplicaOptions replica) {
  auto loop = std::make_shared<blocking::StoreLoop>(NewHome(directory, options), std::nullopt);
  StatusOr<blocking::LogSession*> session = loop->Open({{options.log, options.create}});
  VLOG_RETURN_IF_ERROR(session);
  return smr::BlockingReplica::Start(std::move(loop), *session, machine, replica);
}

}  // namespace vlog::embedded
