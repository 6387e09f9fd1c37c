// The durable state of one patch stream: batches at their offsets, with gaps between them. Pure.
// Entries and checkpoints have the format of a log server's stream, with unused fields set to 0.
#ifndef VLOG_LOGLETS_ON_NODES_PATCH_STATE_CORE_H_
#define VLOG_LOGLETS_ON_NODES_PATCH_STATE_CORE_H_

#include <optional>
#include <string>
#include <utility>

#include "loglets/remains.h"
#include "storage/stream_table.h"

namespace vlog::loglets::on_nodes {

inline constexpr char kPatchStreamKind[] = "sequencer-patch";  // for all loglet types

class PatchState final : public storage::StreamState {
 public:
  // The caller sets the stream.
  static storage::Entry BatchEntry(const StoredBatch& stored);
  static storage::Entry TrimEntry(Offset to);
  static storage::Entry SkipEntry(Offset to);
  static std::optional<StoredBatch> ToBatch(const storage::Entry& entry);

  void Apply(const storage::Entry& entry) override;
  // What was lost is a gap, and is patched again.
  void Damaged(uint64_t /*lost*/) override {}
  void SkipTo(uint64_t end) override;
  uint64_t trim() const override { return trim_; }
  uint64_t end() const override { return end_; }
  std::string Encode() const override;
  Status Decode(std::string_view data) override;
  std::pair<uint64_t, uint64_t> NextStored(uint64_t from) const override;

 private:
  uint64_t trim_ = 0;
  uint64_t end_ = 0;
  storage::RangeSet gaps_;  // between the two
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_PATCH_STATE_CORE_H_
