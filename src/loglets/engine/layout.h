// The keys and values of loglets on an engine.
//
//   dead/LOG                    DeadSegments; never deleted
//   index/LOG/INDEX-PROPOSAL    empty; lists the loglets that have keys
//   loglets/LOG/INDEX-PROPOSAL/
//     head                      Head
//     seal                      version 1: open; version 2: sealed, with the first proposal
//     trim                      TrimState
//     turn                      the handle that may commit next, or nothing
//     slots/N                   Slot; N is dense
//     parts/ID-K                pieces of a body that does not fit a slot
//     writers/ID                a WritersTable with that one writer
//
// E1  A slot, the head and its writers' rows change in one transaction, which checks head and seal.
// E2  No key whose version is checked is created twice, because its version would restart.
// E3  A batch is "not stored" only when no earlier attempt has won or can still win.
// E4  Clocks, watches and the turn affect only speed.
#ifndef VLOG_LOGLETS_ENGINE_LAYOUT_H_
#define VLOG_LOGLETS_ENGINE_LAYOUT_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/batch.h"
#include "base/ids.h"
#include "base/status.h"

namespace vlog::loglets::on_engine {

inline constexpr uint64_t kOpenVersion = 1;      // of the seal
inline constexpr size_t kSlotBytes = 512 << 10;  // also the size of a part

struct Keys {
  explicit Keys(const LogletId& id);
  std::string SlotKey(uint64_t slot) const;
  std::string PartKey(uint64_t body, uint32_t part) const;
  std::string WriterKey(WriterId writer) const;

  std::string folder, head, seal, trim, turn, slots, parts, writers, index, dead;
};

std::string DeadKey(const std::string& log);
std::string IndexFolder(const std::string& log);
// Of a name in that folder.
std::optional<LogletId> ParseLogletName(const std::string& log, const std::string& name);

struct Head {
  Offset tail;
  uint64_t next_slot = 0;
  uint64_t bytes = 0;  // of all bodies ever appended
  uint64_t writers = 0;
};

struct TrimState {
  Offset point;
  uint64_t first_slot = 0;  // covers the point, or is not written yet
  uint64_t bytes = 0;       // of the bodies before that slot
  uint64_t swept = 0;       // the slots below it are deleted
};

struct SlotBatch {
  Batch batch;           // without its body if it has parts
  uint64_t body_id = 0;  // names the parts
  uint32_t parts = 0;
};

struct Slot {
  Offset first;
  uint64_t bytes_before = 0;  // Head::bytes
  std::vector<SlotBatch> batches;

  Offset end() const;
};

std::string Encode(const Head& head);
std::string Encode(const TrimState& trim);
std::string Encode(const Slot& slot);
// kDataLoss if the value is malformed.
Status Decode(std::string_view value, Head* head);
Status Decode(std::string_view value, TrimState* trim);
Status Decode(const Bytes& value, Slot* slot);

}  // namespace vlog::loglets::on_engine

#endif  // VLOG_LOGLETS_ENGINE_LAYOUT_H_
