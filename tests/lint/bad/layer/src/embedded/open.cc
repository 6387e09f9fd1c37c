#include "env/sim/sim_env.h"    // BAD
#include "loglets/raft/kind.h"  // BAD
#include "rpc/frame.h"          // BAD
#include "server/node.h"        // BAD
#include "sim/world/cluster.h"  // BAD
