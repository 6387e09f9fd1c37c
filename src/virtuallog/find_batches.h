// Looks in an ended segment for the batches whose outcome a writer does not know.
#ifndef VLOG_VIRTUALLOG_FIND_BATCHES_H_
#define VLOG_VIRTUALLOG_FIND_BATCHES_H_

#include <map>
#include <memory>
#include <vector>

#include "loglets/loglet.h"
#include "virtuallog/appender_core.h"

namespace vlog::virtuallog {

// What a scan for batches of one writer came to.
struct Findings {
  std::map<SeqNo, Offset> found;  // by their first sequence numbers
  Offset lost_end;                // not everything below it could be read
};

// One scan for all of them, from the lowest tail that was known when one was first sent.
Task<StatusOr<Findings>> FindBatches(std::shared_ptr<loglets::Loglet> loglet, WriterId writer,
                                     std::vector<Unresolved> unresolved, Offset end);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_FIND_BATCHES_H_
