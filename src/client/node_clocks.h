// Asks the voters of a cluster for the time.
#ifndef VLOG_CLIENT_NODE_CLOCKS_H_
#define VLOG_CLIENT_NODE_CLOCKS_H_

#include "admin/node_client.h"
#include "async/task.h"
#include "env/env.h"
#include "loglets/factory.h"

namespace vlog::client {

// Once a majority has answered, the others get only a moment. Both arguments outlive the task.
Task<loglets::NodeClocks> AskNodeClocks(env::Env* env, server::NodeClient* nodes);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_NODE_CLOCKS_H_
