// The copies on one node of sealed loglets that it was no replica of: takes what is copied there,
// and answers clients as a replica does that has applied SEAL.
#ifndef VLOG_LOGLETS_ELECTING_COPY_HOST_H_
#define VLOG_LOGLETS_ELECTING_COPY_HOST_H_

#include <map>
#include <memory>
#include <vector>

#include "loglets/electing/copy_state_core.h"
#include "loglets/electing/replica.h"

namespace vlog::loglets::electing {

// Holds nothing but what the journal has. Thread rule: the Env's executor.
class CopyHost : public std::enable_shared_from_this<CopyHost> {
 public:
  explicit CopyHost(std::shared_ptr<ReplicaContext> context) : context_(std::move(context)) {}

  // What the journal has of it; null: nothing.
  const CopyState* Find(const LogletId& id) const;
  // It has all that is not trimmed.
  bool HasWhole(const LogletId& id) const;
  // kFillVerb: takes the batches if they follow what is here. Answered when they are durable; then
  // Word::applied_end tells how far the copy goes, and Word::sealed that it is whole.
  void Fill(ReplicaRequest request, rpc::Responder respond);
  // Any other verb. REQUIRES: Find(request.loglet).
  void Serve(Verb verb, ReplicaRequest request, rpc::Responder respond);
  std::shared_ptr<on_nodes::FeedSource> SourceOf(const LogletId& id);
  // Those that the journal has.

 private:
  class Source;
  using Self = std::shared_ptr<CopyHost>;
  static Task<void> RunFill(Self self, ReplicaRequest request, rpc::Responder respond);
  static Task<void> RunTrim(Self self, ReplicaRequest request, rpc::Responder respond);
  static Task<void> RunRead(Self self, ReplicaRequest request, rpc::Responder respond);
  storage::StreamId StreamFor(const LogletId& id);
  Task<Status> WriteBatches(storage::StreamId stream, Offset first, std::vector<Batch> batches);
  ReplicaReply PlanRead(const ReplicaRequest& request) const;
  ReplicaReply Now(const LogletId& id, Code code = Code::kOk) const;
  // A write has ended like this.
  void Answer(const LogletId& id, const Status& written, rpc::Responder respond) const;

  std::shared_ptr<ReplicaContext> context_;
  std::map<LogletId, storage::StreamId> making_;   // creations on their way
  std::map<storage::StreamId, uint64_t> written_;  // the end of what was given to the journal
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_COPY_HOST_H_
