// Consecutive small batches in the payload of one journal entry. An entry of its own would cost
// each of them 104 bytes. Pure.
//
//   for each batch:  writer u64 | first | count | first - prev, or 0 | bytes | body
//
// The numbers after the writer are varints. The entry's checksum replaces those of the bodies.
#ifndef VLOG_LOGLETS_SEQUENCER_BUNDLE_CORE_H_
#define VLOG_LOGLETS_SEQUENCER_BUNDLE_CORE_H_

#include <span>
#include <string>
#include <vector>

#include "loglets/sequencer/messages.h"

namespace vlog::loglets::sequencer {

// How many batches from the front are to share an entry; 1: the first gets its own.
size_t CountToBundle(std::span<const PlacedBatch> batches);
std::string EncodeBundle(std::span<const PlacedBatch> batches);
// None unless `payload` holds exactly the offsets [first, end).
std::vector<PlacedBatch> DecodeBundle(const Bytes& payload, Offset first, Offset end);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_BUNDLE_CORE_H_
