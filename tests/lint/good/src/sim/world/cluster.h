#ifndef VLOG_SIM_WORLD_CLUSTER_H_
#define VLOG_SIM_WORLD_CLUSTER_H_

#include "env/real/real_env.h"
#include "env/sim/sim_env.h"
#include "server/node.h"

#endif  // VLOG_SIM_WORLD_CLUSTER_H_
