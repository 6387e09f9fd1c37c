// The calls of catalog.h and consumer.h for blocking callers. They begin no change once `gate` has
// closed.
#ifndef VLOG_CONSUME_CALLS_H_
#define VLOG_CONSUME_CALLS_H_

#include <memory>
#include <string>

#include "consume/catalog.h"

namespace vlog::consume {

// OpenOrCreate(), for a caller that says how long it needs the log.
Task<StatusOr<virtuallog::HeldLog>> HoldStateLog(virtuallog::LogStore* store,
                                                 virtuallog::SharedLog* source,
                                                 ConsumerOptions options, SharedGate gate);
Task<StatusOr<std::unique_ptr<Consumer>>> AttemptToOpen(virtuallog::LogStore* store,
                                                        std::string log, ConsumerOptions options,
                                                        SharedGate gate);
Task<StatusOr<Lsn>> AttemptToSeek(virtuallog::LogStore* store, virtuallog::ConsumerName name,
                                  Lsn to, SharedGate gate);
Task<Status> AttemptToDelete(virtuallog::LogStore* store, virtuallog::ConsumerName name,
                             SharedGate gate);

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_CALLS_H_
