// The parts of a consumer that do not depend on its delivery loop.
#ifndef VLOG_CONSUME_CONSUMER_PARTS_H_
#define VLOG_CONSUME_CONSUMER_PARTS_H_

#include <memory>
#include <span>
#include <string_view>

#include "consume/calls.h"

namespace vlog::consume {

// Checks and prepares the state that a new holder has read.
Status AdoptState(virtuallog::ConsumerState& state, const ConsumerOptions& options,
                  const virtuallog::SharedLog& source);
// How many of the records one delivery takes, so that outputs of about their size fit into `room`.
// REQUIRES: there is a record.
size_t CountWithRoom(std::span<const std::string_view> records, size_t room);

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_CONSUMER_PARTS_H_
