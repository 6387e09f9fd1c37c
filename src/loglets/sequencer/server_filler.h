// Fills a sealed loglet on log servers, with the requests of a repair.
#ifndef VLOG_LOGLETS_SEQUENCER_SERVER_FILLER_H_
#define VLOG_LOGLETS_SEQUENCER_SERVER_FILLER_H_

#include <memory>

#include "loglets/filler.h"
#include "loglets/sequencer/loglet_client.h"

namespace vlog::loglets::sequencer {

// A server that fails is left to the reconciler, as long as a write quorum remains.
std::unique_ptr<Filler> NewServerFiller(std::shared_ptr<LogletClient> client);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SERVER_FILLER_H_
