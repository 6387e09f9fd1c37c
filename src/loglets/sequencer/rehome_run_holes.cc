// The part of a re-replication that fills the holes of a replica.
#include <algorithm>
#include <utility>

#include "loglets/sequencer/rehome_run.h"

namespace vlog::loglets::sequencer {

Task<StatusOr<bool>> RehomeRun::PatchHoles(size_t server, Offset trim) {
  if (!words_[server] || words_[server]->holds_from <= trim) co_return words_[server].has_value();
  RepairRequest request;
  request.known_tail = trim;
  for (;;) {
    Offset from = request.known_tail;
    StatusOr<ReadReply> reply = co_await client_->Patch(server, request, timeout());
    watch_.Note(reply.status());
    // A server with a full disk keeps its holes, and counts as incomplete.
    if (!reply.ok() || reply->code != ReadCode::kLacks) co_return false;
    NoteStored(server, BodyBytesOf(request.batches));
    words_[server] = reply->word;
    Offset at = std::max(reply->next, from);
    // Holes above the end of the segment do not matter.
    if (from == trim && at >= end_) words_[server]->holds_from = trim;
    Status paced = co_await Pace(ShareOf(trim, at, end_));
    VLOG_CO_RETURN_IF_ERROR(paced);
    if (at >= end_) co_return true;
    request = co_await ReadPatch(server, at);
  }
}

Task<RepairRequest> RehomeRun::ReadPatch(size_t server, Offset at) {
  ReadRequest read;
  read.from = at;
  read.to = end_;
  read.max_bytes = timing_.repair.chunk_bytes;
  RepairRequest patch;
  patch.known_tail = end_;
  for (size_t source = 0; source < words_.size(); ++source) {
    if (source == server || !words_[source]) continue;
    StatusOr<ReadReply> reply = co_await Read(source, read);
    all_read_ = all_read_ && reply.ok();
    if (!reply.ok()) continue;
    std::vector<PlacedBatch>& batches = reply->batches;
    std::erase_if(batches, [this](const PlacedBatch& placed) { return placed.end() > end_; });
    if (!batches.empty() && batches.back().end() > at) {
      patch.known_tail = batches.back().end();
      patch.batches = std::move(batches);
      break;
    }
    Offset next = reply->code == ReadCode::kTrimmed ? reply->word.trim : reply->next;
    if (next > at) patch.known_tail = std::min(patch.known_tail, next);
  }
  co_return patch;
}

}  // namespace vlog::loglets::sequencer
