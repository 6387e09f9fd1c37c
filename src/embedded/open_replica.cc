#include "embedded/open_replica.h"

#include "embedded/home.h"

namespace vlog::embedded {

StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(const std::string& directory,
                                                            smr::Machine& machine,
                                                            BlockingOptions options,
                                                            smr::ReplicaOptions replica) {
  replica.alone = true;
  return smr::BlockingReplica::Start(NewHome(directory, std::move(options)), machine, replica);
}

}  // namespace vlog::embedded
