#include "sim/world/cluster.h"  // BAD
