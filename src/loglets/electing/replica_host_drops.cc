// How a node gives up replicas: trimmed ones, unused ones and surplus ones.
#include <utility>

#include "loglets/electing/replica_host.h"

namespace vlog::loglets::electing {

Task<Status> ReplicaHost::Drop(std::string log, SegmentIndex from, SegmentIndex to) {
  Status written = co_await tombstones_.Add(log, from, to);
  VLOG_CO_RETURN_IF_ERROR(written);
  DropDead(log);
  co_return absl::OkStatus();
}

// One that is sealed without a record has no leader, and none to come.
Task<Status> ReplicaHost::Forget(LogletId id) {
  const storage::StreamTable& streams = context_.journal.streams();
  const storage::Stream* stream = streams.Find(ReplicaStreamKey(shared_->kind.stream_kind, id));
  if (stream != nullptr) {
    StateView view = shared_->kind.view(*stream->state);
    if (view.applied_end > Offset()) co_return absl::OkStatus();
    if (!view.sealed) {
      // The next sweeps find it sealed. Who it belongs to is not on the disk: after a restart one
      // that still hears from another member seals it.
      auto replica = replicas_.find(id);
      if (replica != replicas_.end()) replica->second->SealUnused();
      co_return absl::OkStatus();
    }
  }
  const CopyState* copy = copies_->Find(id);
  if (copy != nullptr && copy->tail() > Offset()) co_return absl::OkStatus();
  std::function<void()> end = [this, id] {
    auto replica = replicas_.find(id);
    if (replica == replicas_.end()) return;
    replica->second->MarkGone();
    replicas_.erase(replica);
  };
  std::vector<std::string> keys = StreamKeysOf(id);
  co_return co_await leaving_.Drop(id, std::move(keys), std::move(end));
}

Task<Status> ReplicaHost::Vacate(LogletId id, Task<Status> release) {
  auto end = [this, id] {
    auto replica = replicas_.extract(id);
    if (!replica.empty()) replica.mapped()->Stop();
  };
  return leaving_.Vacate(id, StreamKeysOf(id), std::move(end), std::move(release));
}

std::vector<std::string> ReplicaHost::StreamKeysOf(const LogletId& id) const {
  const ReplicaKind& kind = shared_->kind;
  std::vector<std::string> keys = shared_->patches.KeysOf(id);
  keys.push_back(ReplicaStreamKey(kind.stream_kind, id));
  keys.push_back(ReplicaStreamKey(kind.copies, id));
  return keys;
}

void ReplicaHost::DropDead(const std::string& log) {
  const DeadSegments& dead = tombstones_.dead();
  const ReplicaKind& kind = shared_->kind;
  std::vector<storage::StreamId> dropped;
  for (const storage::Stream* stream : context_.journal.streams().EndingWith(log)) {
    const storage::StreamId id = stream->id;
    std::optional<LogletId> patched = on_nodes::LogletOfPatch(*stream);
    if (patched && dead.Contains(*patched)) dropped.push_back(id);
    bool ours = stream->kind == kind.stream_kind || stream->kind == kind.copies;
    if (!ours) continue;
    LogletId loglet = ParseReplicaStreamKey(stream->kind, stream->key);
    bool vacated = stream->kind == kind.stream_kind && leaving_.IsVacated(loglet);
    if (vacated || dead.Contains(loglet)) dropped.push_back(id);
  }
  leaving_.DropMarkers(dead);
  for (auto it = replicas_.lower_bound({log, SegmentIndex(), ProposalId()});
       it != replicas_.end() && it->first.log == log;) {
    if (dead.Contains(it->first)) {
      it->second->MarkGone();
      it = replicas_.erase(it);
    } else {
      ++it;
    }
  }
  for (storage::StreamId id : dropped) {
    // Only when it is durable does its space come back.
    context_.journal.DropStream(
        id, [journal = &context_.journal](const Status&) { journal->ReclaimSoon(); });
  }
}

}  // namespace vlog::loglets::electing
