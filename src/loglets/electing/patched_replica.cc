#include "loglets/electing/patched_replica.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "loglets/electing/copy_state_core.h"

namespace vlog::loglets::electing {
namespace {

const storage::Stream* MainStream(const ReplicaContext& context, const LogletId& id, bool is_copy) {
  const ReplicaKind& kind = context.kind;
  return context.journal.streams().Find(
      ReplicaStreamKey(is_copy ? kind.copies : kind.stream_kind, id));
}

storage::RangeSet CorruptRecords(const ReplicaContext& context, const LogletId& id, bool is_copy) {
  const storage::StreamTable& streams = context.journal.streams();
  const ReplicaKind& kind = context.kind;
  const storage::Stream* main = MainStream(context, id, is_copy);
  if (main == nullptr || (!is_copy && !kind.salvage)) return {};
  std::vector<Remains> all;
  on_nodes::AddPatchRemains(streams, id, &all);
  if (all.empty() && main->corrupt.empty()) return {};
  all.push_back(is_copy ? RemainsOfCopy(static_cast<const CopyState*>(main->state.get()))
                        : kind.salvage(*main->state));
  all.back().stream = main->id;
  return HoldingsOf(streams, all).corrupt;
}

}  // namespace

rpc::Responder WithPatches(const std::shared_ptr<ReplicaContext>& context, Verb verb,
                           const ReplicaRequest& request, bool is_copy, rpc::Responder respond) {
  bool trims = verb == kTrimVerb && !context->patches.KeysOf(request.loglet).empty();
  if (verb != kStatusVerb && !trims) return respond;
  return rpc::Responder([context, verb, id = request.loglet, is_copy,
                         respond = std::move(respond)](StatusOr<rpc::Message> answer) mutable {
    if (!answer.ok()) return respond(std::move(answer));
    StatusOr<ReplicaReply> reply = DecodeReply(verb, answer->header, Bytes());
    if (!reply.ok() || reply->word.code != Code::kOk) return respond(std::move(answer));
    if (verb == kTrimVerb) context->patches.Trim(id, reply->word.trim);
    if (const storage::Stream* main = MainStream(*context, id, is_copy);
        main != nullptr && verb == kStatusVerb) {
      reply->word.bytes = main->StoredBytes();
      const storage::RangeSet corrupt = CorruptRecords(*context, id, is_copy);
      if (!corrupt.empty()) reply->word.corrupt_at = Offset(corrupt.NextInside(0));
    }
    respond(Encode(*reply));
  });
}

Task<void> AnswerPatch(std::shared_ptr<ReplicaContext> context, ReplicaRequest request,
                       bool is_copy, rpc::Responder respond) {
  std::vector<StoredBatch> batches;
  for (Batch& batch : request.batches) {
    batches.push_back({batches.empty() ? request.from : batches.back().end(), std::move(batch)});
  }
  storage::RangeSet corrupt = CorruptRecords(*context, request.loglet, is_copy);
  Status stored =
      co_await context->patches.Store(request.loglet, std::move(corrupt), std::move(batches));
  if (!stored.ok()) co_return respond(stored);
  ReplicaReply reply;
  reply.next =
      Offset(CorruptRecords(*context, request.loglet, is_copy).NextInside(request.begin.value()));
  respond(Encode(reply));
}

Task<void> AnswerFromPatches(std::shared_ptr<ReplicaContext> context, ReplicaRequest request,
                             ReplicaReply lacks, Status failed, rpc::Responder respond) {
  Offset to = std::min(request.to, lacks.word.applied_end);
  auto batches = co_await context->patches.Read(request.loglet, request.from, to, request.max_bytes,
                                                request.uncached);
  failed.Update(batches.status());
  if (batches.ok() && !batches->empty()) {
    lacks.word.code = Code::kOk;
    lacks.batches = *std::move(batches);
  } else if (!failed.ok()) {
    co_return respond(failed);
  }
  lacks.next = std::min(lacks.next, context->patches.NextAfter(request.loglet, request.from));
  respond(Encode(lacks));
}

}  // namespace vlog::loglets::electing
