#include "loglets/electing/copy_host.h"

#include <algorithm>
#include <utility>

#include "loglets/electing/patched_replica.h"

namespace vlog::loglets::electing {

// ---- what there is ----

const CopyState* CopyHost::Find(const LogletId& id) const {
  std::string key = ReplicaStreamKey(context_->kind.copies, id);
  const storage::Stream* stream = context_->journal.streams().Find(key);
  return stream == nullptr ? nullptr : static_cast<const CopyState*>(stream->state.get());
}

bool CopyHost::HasWhole(const LogletId& id) const {
  const CopyState* copy = Find(id);
  return copy != nullptr && copy->whole();
}

ReplicaReply CopyHost::Now(const LogletId& id, Code code) const {
  ReplicaReply reply;
  reply.word.code = code;
  const CopyState* copy = Find(id);
  if (copy == nullptr) return reply;
  reply.word.applied_end = copy->tail();
  reply.word.trim = copy->trim_point();
  reply.word.sealed = copy->whole();
  return reply;
}

// ---- clients ----

class CopyHost::Source final : public on_nodes::FeedSource {
 public:
  Source(Self host, LogletId id) : host_(std::move(host)), id_(std::move(id)) {}

  Standing Stand() const override {
    const CopyState* copy = host_->Find(id_);
    if (copy == nullptr) return {storage::StreamId(), Offset(), Offset(), /*sealed=*/true};
    return {host_->StreamFor(id_), copy->tail(), copy->trim_point(), /*sealed=*/true};
  }
  std::pair<uint64_t, uint64_t> Locate(Offset from, Offset to) const override {
    const auto [begin, end] = host_->Find(id_)->Find(from, to);
    return {begin, end};
  }
  std::vector<StoredBatch> BatchesOf(const storage::Entry& entry) const override {
    StatusOr<StoredBatch> stored = CopyState::ToBatch(entry);
    return stored.ok() ? std::vector{*std::move(stored)} : std::vector<StoredBatch>();
  }

 private:
  const Self host_;
  const LogletId id_;
};

std::shared_ptr<on_nodes::FeedSource> CopyHost::SourceOf(const LogletId& id) {
  return std::make_shared<Source>(shared_from_this(), id);
}

void CopyHost::Serve(Verb verb, ReplicaRequest request, rpc::Responder respond) {
  ReplicaReply reply = Now(request.loglet);
  switch (verb) {
    case kReadVerb:
      return context_->tasks.Spawn(
          RunRead(shared_from_this(), std::move(request), std::move(respond)));
    case kTrimVerb:
      return context_->tasks.Spawn(
          RunTrim(shared_from_this(), std::move(request), std::move(respond)));
    case kPeerVerb:
      reply.word.code = Code::kLost;  // it never votes, and follows nobody
      break;
    case kAppendVerb:
      reply.results.assign(request.batches.size(), {Code::kSealed, Offset()});
      break;
    case kTailVerb:
    case kSealVerb:
      // How far it has been filled is neither a tail nor the end.
      if (!reply.word.sealed) reply.word.code = Code::kNotLeader;
      [[fallthrough]];
    default:
      reply.offset = reply.word.applied_end;
  }
  respond(Encode(reply));
}

// The answer, complete unless it says kOk.
ReplicaReply CopyHost::PlanRead(const ReplicaRequest& request) const {
  ReplicaReply reply = Now(request.loglet);
  if (Find(request.loglet) == nullptr) {
    reply.word.code = Code::kLost;
  } else if (request.from < reply.word.trim) {
    reply.word.code = Code::kTrimmed;
  } else if (request.from >= reply.word.applied_end) {
    reply.word.code = Code::kBehind;
  }
  return reply;
}

Task<void> CopyHost::RunRead(Self self, ReplicaRequest request, rpc::Responder respond) {
  ReplicaReply reply = self->PlanRead(request);
  if (reply.word.code != Code::kOk) {
    respond(Encode(reply));
    co_return;
  }
  Offset to = std::min(request.to, reply.word.applied_end);
  auto [begin, end] = self->Find(request.loglet)->Find(request.from, to);
  StatusOr<storage::JournalRead> read = co_await self->context_->journal.ReadVia(
      on_nodes::SourceOf(request.uncached), self->StreamFor(request.loglet), begin, end,
      request.max_bytes);
  // It may have been trimmed or dropped meanwhile.
  reply = self->PlanRead(request);
  if (reply.word.code != Code::kOk) {
    respond(Encode(reply));
    co_return;
  }
  Status failed = read.status();
  if (!failed.ok()) read = storage::JournalRead();
  Offset expected;
  for (const storage::Entry& entry : read->entries) {
    StatusOr<StoredBatch> stored = CopyState::ToBatch(entry);
    bool follows = stored.ok() && (reply.batches.empty() || stored->first == expected);
    if (!follows || reply.batches.size() == kMaxReadBatches) break;
    expected = stored->first + entry.count;
    reply.batches.push_back(*std::move(stored));
  }
  if (reply.batches.empty()) {
    uint64_t lost = std::max(read->lost_end, begin + 1) - begin;
    reply.word.code = Code::kLacks;
    reply.next = std::min(request.from + lost, request.to);
    co_await AnswerFromPatches(self->context_, std::move(request), std::move(reply), failed,
                               std::move(respond));
    co_return;
  }
  respond(Encode(reply));
}

Task<void> CopyHost::RunTrim(Self self, ReplicaRequest request, rpc::Responder respond) {
  const CopyState& copy = *self->Find(request.loglet);
  Status written;
  if (request.to > copy.trim_point()) {
    storage::Entry entry = CopyState::TrimEntry(request.to);
    entry.stream = self->StreamFor(request.loglet);
    written = co_await self->context_->journal.AppendControl(std::move(entry),
                                                             storage::EntryClass::kRelief);
    if (written.ok()) self->context_->journal.ReclaimSoon();
  }
  self->Answer(request.loglet, written, std::move(respond));
}

void CopyHost::Answer(const LogletId& id, const Status& written, rpc::Responder respond) const {
  bool refused = absl::IsResourceExhausted(written) || absl::IsUnavailable(written) ||
                 absl::IsInvalidArgument(written);
  if (!written.ok() && !refused) return respond(written);  // the journal has stopped
  ReplicaReply reply = Now(id, refused ? Code::kFull : Code::kOk);
  if (Find(id) == nullptr && !refused) reply.word.code = Code::kLost;  // deleted meanwhile
  reply.offset = reply.word.trim;
  respond(Encode(reply));
}

// ---- filling ----

storage::StreamId CopyHost::StreamFor(const LogletId& id) {
  const std::string& kind = context_->kind.copies;
  std::string key = ReplicaStreamKey(kind, id);
  if (storage::Stream* stream = context_->journal.streams().Find(key)) return stream->id;
  auto making = making_.find(id);
  if (making != making_.end()) return making->second;
  auto made = [weak = weak_from_this(), id](const Status&) {
    if (std::shared_ptr<CopyHost> self = weak.lock()) self->making_.erase(id);
  };
  storage::StreamId stream = context_->journal.CreateStream(kind, key, std::move(made));
  making_[id] = stream;
  return stream;
}

void CopyHost::Fill(ReplicaRequest request, rpc::Responder respond) {
  Offset end = request.from;
  for (const Batch& batch : request.batches) end += batch.header.count;
  bool fits = request.begin <= request.from && end <= request.to;
  if (!fits)
    return respond(absl::InvalidArgumentError(
        "cannot re-replicate: the copied batches are outside the segment's offset range"));
  context_->tasks.Spawn(RunFill(shared_from_this(), std::move(request), std::move(respond)));
}

Task<void> CopyHost::RunFill(Self self, ReplicaRequest request, rpc::Responder respond) {
  const LogletId id = request.loglet;
  const storage::StreamId stream = self->StreamFor(id);
  const CopyState* copy = self->Find(id);
  Status written;
  if (copy == nullptr || !copy->begun() || request.begin > copy->tail()) {
    storage::Entry entry = CopyState::BeginEntry(request.begin, request.to);
    entry.stream = stream;
    written = co_await self->context_->journal.AppendControl(std::move(entry));
    copy = self->Find(id);
  }
  // Somebody else may fill it as well: the answer tells how far it goes.
  bool follow = written.ok() && copy != nullptr && copy->tail() == request.from;
  if (follow && !request.batches.empty()) {
    written = co_await self->WriteBatches(stream, request.from, std::move(request.batches));
  }
  self->Answer(id, written, std::move(respond));
}

// Ends when all of them have; the first error counts. What follows a batch that was refused is
// ignored by the state.
Task<Status> CopyHost::WriteBatches(storage::StreamId stream, Offset first,
                                    std::vector<Batch> batches) {
  struct Writes {
    explicit Writes(async::Completer<Status> done) : done(std::move(done)) {}
    async::Completer<Status> done;
    size_t open = 0;
    Status status;
  };
  auto start = [this, stream, first,
                batches = std::move(batches)](async::Completer<Status> completer) mutable {
    auto writes = std::make_shared<Writes>(std::move(completer));
    writes->open = batches.size();
    const storage::Stream* now = context_->journal.streams().Find(stream);
    uint64_t& position = written_[stream];
    if (now != nullptr) position = std::max(position, now->state->end());
    for (Batch& batch : batches) {
      uint32_t count = batch.header.count;
      storage::Entry entry = CopyState::BatchEntry(position, {first, std::move(batch)});
      entry.stream = stream;
      first += count;
      position += count;
      auto written = [writes](const Status& status) {
        if (writes->status.ok()) writes->status = status;
        if (--writes->open == 0) writes->done(writes->status);
      };
      context_->journal.Append(std::move(entry), storage::EntryClass::kData, std::move(written));
    }
  };
  return async::Completer<Status>::Await(context_->env.scheduler(), std::move(start));
}

}  // namespace vlog::loglets::electing
