// The types of keep/stores.h, with the Env that a Driver takes.
#ifndef VLOG_KEEP_DRIVER_H_
#define VLOG_KEEP_DRIVER_H_

#include "env/env.h"
#include "keep/stores.h"

#endif  // VLOG_KEEP_DRIVER_H_
