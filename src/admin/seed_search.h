// Finds a cluster's members through the addresses that a user has given.
#ifndef VLOG_ADMIN_SEED_SEARCH_H_
#define VLOG_ADMIN_SEED_SEARCH_H_

#include <vector>

#include "admin/node_wire.h"
#include "rpc/channel.h"

namespace vlog::server {

struct SeedAnswer {
  NodeId node;
  Members members;
  Vitals vitals;
  Duration took{0};  // to connect, shake hands and ask
  env::Address seed = {};
};

// Asks the seeds in turn, one more whenever those before it are silent, until one answers. A seed
// that is slow, or that drops the connection, is waited for or asked again until `deadline`. Errors
// as NodeClient::FindMembers(). The Env outlives the task.
Task<StatusOr<SeedAnswer>> AskSeeds(env::Env& env, rpc::Identity self,
                                    std::vector<env::Address> seeds, Instant deadline);

}  // namespace vlog::server

#endif  // VLOG_ADMIN_SEED_SEARCH_H_
