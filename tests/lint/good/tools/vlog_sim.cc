#include "env/sim/sim_env.h"
#include "sim/world/cluster.h"
#include "tools/options.h"
