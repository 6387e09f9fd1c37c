// The patches that fill the holes of a served loglet.
#include <algorithm>
#include <utility>

#include "loglets/sequencer/served_loglet.h"

namespace vlog::loglets::sequencer {

Holdings ServedLoglet::Held() const {
  const storage::StreamTable& streams = context_->journal.streams();
  std::vector<Remains> all;
  if (streams.Find(stream_) != nullptr) all.push_back(RemainsOf(stream_, &core_.durable()));
  on_nodes::AddPatchRemains(streams, id_, &all);
  return HoldingsOf(streams, all);
}

storage::RangeSet ServedLoglet::Missing(const Holdings& held) const {
  storage::RangeSet missing;
  missing.Add(core_.durable().trim(), core_.durable().durable_tail().value());
  missing.Remove(held.intact);
  return missing;
}

Task<StatusOr<ReadReply>> ServedLoglet::ReadPatches(ReadRequest request, StatusOr<ReadReply> main) {
  auto batches = co_await context_->patches.Read(id_, request.from, request.to, request.max_bytes,
                                                 request.uncached);
  ReadReply reply = core_.Plan(request);  // it may have been trimmed or dropped meanwhile
  if (reply.code != ReadCode::kLacks && reply.code != ReadCode::kBatches) co_return reply;
  VLOG_CO_RETURN_IF_ERROR(batches);
  if (batches->empty()) {
    if (main.ok())
      main->next = std::min(main->next, context_->patches.NextAfter(id_, request.from));
    co_return std::move(main);
  }
  reply.code = ReadCode::kBatches;
  reply.word = Now(reply.word).word;
  reply.next = batches->back().end();
  reply.batches = *std::move(batches);
  co_return reply;
}

void ServedLoglet::Patch(RepairRequest request, rpc::Responder respond) {
  const std::vector<PlacedBatch>& batches = request.batches;
  bool valid = request.disk == context_->disk && core_.durable().seal_recorded() && Fits(batches);
  for (size_t i = 0; i < batches.size(); ++i) {
    bool follows = i == 0 || batches[i].first == batches[i - 1].end();
    valid = valid && follows && batches[i].end() > batches[i].first &&
            ValidateBatch(batches[i].batch).ok();
  }
  if (!valid)
    return respond(
        absl::InvalidArgumentError("invalid repair data for this replica: bad batches, wrong disk "
                                   "ID, or the replica is not sealed"));
  context_->tasks.Spawn(AnswerPatch(shared_from_this(), std::move(request), std::move(respond)));
}

Task<void> ServedLoglet::AnswerPatch(std::shared_ptr<ServedLoglet> self, RepairRequest request,
                                     rpc::Responder respond) {
  if (self->gone_) request.batches.clear();
  self->patched_ = true;
  storage::RangeSet missing = self->Missing(self->Held());
  Status stored = co_await self->context_->patches.Store(self->id_, std::move(missing),
                                                         std::move(request.batches));
  if (!stored.ok()) {
    respond(stored);
    co_return;
  }
  ReadReply reply;
  reply.code = self->gone_ ? ReadCode::kWrongDisk : ReadCode::kLacks;
  reply.word = self->Now(self->core_.Word()).word;
  reply.next = Offset(self->Missing(self->Held()).NextInside(request.known_tail.value()));
  respond(Encode(reply));
}

}  // namespace vlog::loglets::sequencer
