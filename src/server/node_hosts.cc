// What a node gives to the hosts of its loglet types.
#include "registry/lookup.h"
#include "server/act_server.h"
#include "server/kinds.h"
#include "server/move_table.h"
#include "server/node.h"

namespace vlog::server {

void Node::MakeHosts() {
  moves_ = std::make_unique<MoveTable>(env_.scheduler(), dispatcher_, *peers_,
                                       config_.monitor.rehome_after);
  moves_->SetRate(config_.monitor.rehome_rate);
  auto cache = std::make_shared<loglets::CacheBudget>();
  for (const auto& kind : kinds_) {
    loglets::HostContext context{env_, *journal_, dispatcher_, *peers_};
    context.cache = cache;
    context.commit_nanos = commit_nanos_;
    context.awaited = [this](const std::string& log) {
      if (watch_ != nullptr) watch_->NoteAwaited(log);
    };
    context.report = [log = log_.Component(kind->name())](const LogletId& id,
                                                          const std::string& what) {
      log.Error("detected a violation of the replication protocol",
                {{"loglet", ToString(id)}, {"reason", what}});
    };
    context.stalled = [this](const LogletId& id, const std::string& what) {
      log_.Warning("a replication protocol has stalled",
                   {{"loglet", ToString(id)}, {"reason", what}});
      if (on_stall_) on_stall_(what);
    };
    context.added_types = NamesOf(kinds_);
    std::erase_if(context.added_types, registry::IsBuiltIn);
    context.takes_new = [this](const LogletId& id) {
      return watch_ == nullptr || watch_->sweep().Takes(id);
    };
    context.in_chain = [this](const LogletId& id) { return acts_->InChain(id, std::nullopt); };
    context.as_in_chain = [this](const LogletId& id, std::string_view params) {
      return acts_->InChain(id, params);
    };
    if (config_.limits.record > 0) context.max_record_bytes = config_.limits.record;
    HostedKind hosted;
    hosted.name = kind->name();
    hosted.host = kind->Host(context);
    hosts_.push_back(std::move(hosted));
  }
}

}  // namespace vlog::server
