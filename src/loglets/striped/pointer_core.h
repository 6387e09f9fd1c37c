// What stands for a batch in the order loglet while its body is on a stripe. It has the batch's
// header, so that it takes the same offsets. Its first record is the pointer, and the others are
// empty. Pure.
#ifndef VLOG_LOGLETS_STRIPED_POINTER_CORE_H_
#define VLOG_LOGLETS_STRIPED_POINTER_CORE_H_

#include <optional>

#include "base/batch.h"
#include "base/ids.h"

namespace vlog::loglets::striped {

// Smaller bodies stay in the order loglet, and need only one commit.
inline constexpr size_t kInlineBytes = 16 << 10;
// What a search for pointers reads of the order loglet at once.
inline constexpr size_t kScanBytes = 1 << 20;

struct Pointer {
  uint32_t stripe = 0;  // from 1
  Offset offset;
  uint32_t bytes = 0;
  uint32_t crc = 0;
};

// Whether a batch of the order loglet stands for a body elsewhere. A writer's batch that happens to
// look so is always stored on a stripe.
bool IsPointer(const Batch& batch);

// `original` without its body.
Batch MakePointer(const Batch& original, uint32_t stripe, Offset offset);
// REQUIRES: IsPointer(batch). Anybody who may append can have written it.
Pointer ReadPointer(const Batch& batch);

// The original of the batch `pointer`; none unless `body` is the one that it names.
std::optional<Batch> Resolve(const Batch& pointer, const Batch& body);

}  // namespace vlog::loglets::striped

#endif  // VLOG_LOGLETS_STRIPED_POINTER_CORE_H_
