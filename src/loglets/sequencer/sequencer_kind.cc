#include "loglets/sequencer/sequencer_kind.h"

#include "loglets/sequencer/server_kind.h"

namespace vlog::loglets {

std::unique_ptr<LogletKind> NewSequencerKind(env::Env& env, rpc::Peers& peers,
                                             SequencerKindOptions options) {
  return std::make_unique<sequencer::ServerKind>(kSequencerKind, env, peers, std::move(options));
}

}  // namespace vlog::loglets
