// What a peer may know of logs, rules and members, by his rights.
#ifndef VLOG_SERVER_ACT_RIGHTS_H_
#define VLOG_SERVER_ACT_RIGHTS_H_

#include <string>

#include "admin/act_table.h"
#include "metastore/paxos/directory.h"
#include "rpc/message.h"

namespace vlog::server {

// Whoever has any right on a log may see its chain.
Status MayLook(const rpc::Request& request, const std::string& log);
Status CheckRight(const rpc::Request& request, ActRight right, const std::string& log);
// All rules for operators; for others those that are about them.
metastore::AccessTable VisibleTo(const rpc::Request& request, const metastore::AccessTable& table);
// Without logs that he may not see.
metastore::Directory VisibleTo(const rpc::Request& request, metastore::Directory directory);

}  // namespace vlog::server

#endif  // VLOG_SERVER_ACT_RIGHTS_H_
