// The kinds of loglets that an experiment may use, as nodes host them and as clients use them.
#ifndef VLOG_LAB_LAB_KINDS_H_
#define VLOG_LAB_LAB_KINDS_H_

#include <map>
#include <string>

#include "client/kinds.h"
#include "harness/node_world.h"
#include "server/kinds.h"

namespace vlog::testing {

// Those of vlogd, unless somebody has more.
struct LabKinds {
  NodeWorld::MakeKinds hosted = server::HostableKinds;
  NodeWorld::ClientKinds clients = client::RegisterKinds;
  // What the methods of other kinds are called, for `when MESSAGE reaches N` and for drawings.
  std::map<rpc::Method, std::string> messages = {};
};

}  // namespace vlog::testing

#endif  // VLOG_LAB_LAB_KINDS_H_
