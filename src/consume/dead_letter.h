// The record that tells of a dead-lettered one. Pure.
#ifndef VLOG_CONSUME_DEAD_LETTER_H_
#define VLOG_CONSUME_DEAD_LETTER_H_

#include <string>
#include <string_view>

#include "consume/consumer.h"

namespace vlog::consume {

// One JSON object with "lsn", "key", "tries", "error", "size", and the payload as "text" or, if it
// is not UTF-8, as "b64". With "cut": true the payload was cut to keep it within `most_bytes`.
std::string DeadLetter(const Delivery& delivery, const std::string& error, size_t most_bytes);

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_DEAD_LETTER_H_
