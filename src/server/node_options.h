// What a program gives to a node that it starts.
#ifndef VLOG_SERVER_NODE_OPTIONS_H_
#define VLOG_SERVER_NODE_OPTIONS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "config/node_config.h"
#include "engine/access.h"
#include "keep/stores.h"
#include "loglets/host.h"
#include "rpc/peers.h"
#include "server/segment_sweep.h"

namespace vlog::server {

struct NodeOptions {
  NodeConfig config;
  std::vector<std::unique_ptr<loglets::HostableKind>> kinds;
  // Registers the same kinds as clients see them, for the monitor; null: the node watches nothing.
  std::function<void(env::Env&, rpc::Peers&, std::vector<NodeId>, loglets::NodesInService,
                     loglets::LogletFactory*)>
      client_kinds;
  std::string version;             // of the program, for people
  std::function<TlsStatus()> tls;  // for an Env that the caller protects, without tls.dir
  Protocols protocols;  // that it speaks; others than its own make it a node of another version
  SweepBounds sweep;
  bool strict_access = false;  // see rpc::Guard; for simulations
  // Whether the start fails if network.http has its default and that address is in use.
  bool needs_default_http = false;
  engine::Driver engine_driver = nullptr;                 // for engine.url
  keep::Driver archive_driver = nullptr;                  // for [stores]
  std::function<void(const std::string&)> on_stall = {};  // as HostContext::stalled
  // As HostContext::protocol_failed. Null: `on_stall` is called instead.
  std::function<void(const std::string&)> on_protocol_error = {};
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_NODE_OPTIONS_H_
