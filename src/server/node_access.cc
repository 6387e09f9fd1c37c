// Who may do what on a node: its part between the network and the rules of the cluster.
#include <set>

#include "env/trust.h"
#include "server/act_server.h"
#include "server/audit.h"
#include "server/known_directory.h"
#include "server/node.h"
#include "server/node_limits.h"

namespace vlog::server {
namespace {

std::vector<std::string> ConnectedClients(const rpc::Server& server) {
  std::set<std::string> names;
  for (const std::shared_ptr<const rpc::Peer>& peer : server.peers()) {
    bool client = peer->certificate != nullptr && peer->node == NodeId();
    if (client) names.insert(env::NameOf(*peer->certificate));
  }
  return {names.begin(), names.end()};
}

}  // namespace

NodeStatus Node::StatusFor(const rpc::Request& request) const {
  NodeStatus told = status();
  std::erase_if(told.loglets, [&request](const LogletStatus& each) {
    return !request.Check(rpc::Right::kRead, each.loglet.id.log).ok();
  });
  return told;
}

rpc::Guard Node::MakeGuard() const {
  rpc::Guard guard;
  guard.ask = [this](const env::Certificate& who, rpc::Right right, const std::string& log) {
    return acts_->Check(who, right, log);
  };
  guard.refused = [this](const rpc::Peer& peer, rpc::Method method, const Status& why) {
    audit_->Refused(peer, method, why);
  };
  guard.strict = strict_access_;
  return guard;
}

rpc::ServerOptions Node::MakeServerOptions() const {
  rpc::ServerOptions options = ServerOptionsOf(config_);
  options.admit = [this](const env::Certificate& who) { return Admits(who); };
  options.rates = [this](const env::Certificate& who) { return acts_->RatesOf(who); };
  options.connected = [this](const env::Certificate& who, const std::string& address) {
    audit_->Connected(who, address);
  };
  options.turned_away = [this](const rpc::Peer& who, const Status& why) {
    audit_->Refused(who, 0, why);
  };
  return options;
}

Status Node::Admits(const env::Certificate& who) const { return acts_->Admit(who); }

void Node::BeginToGuard() {
  auto known = [this]() -> std::optional<metastore::Directory> {
    KnownDirectory own = DirectoryKnownTo(acceptor_->core());
    if (own.version == Version()) return std::nullopt;
    return std::move(own.directory);
  };
  audit_ = std::make_unique<Audit>(env_.scheduler(), log_.Component("audit"));
  acts_ = std::make_unique<ActServer>(env_, dispatcher_, *audit_, std::move(known));
  dispatcher_.SetGuard(MakeGuard());
  peers_->health().SetTrust([this](const env::Certificate& who) { return Admits(who); });
}

void Node::BeginToAct() {
  ActOptions options;
  options.changed = [this] { server_->Recheck(); };
  options.connected = [this] { return ConnectedClients(*server_); };
  acts_->Begin(*peers_, client_factory_, std::move(options));
}

}  // namespace vlog::server
