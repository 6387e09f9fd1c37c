#include "env/real/real_env.h"
#include "loglets/sequencer/sequencer_core.h"
#include "loglets/on_nodes/feed.h"
