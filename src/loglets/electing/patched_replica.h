// Corruption in a replica or a copy: how it is reported, patched and read around.
#ifndef VLOG_LOGLETS_ELECTING_PATCHED_REPLICA_H_
#define VLOG_LOGLETS_ELECTING_PATCHED_REPLICA_H_

#include <memory>

#include "loglets/electing/replica.h"

namespace vlog::loglets::electing {

// Thread rule: the Env's executor. `is_copy`: the node serves the loglet from its copy stream.

// Returns a responder that adds what the corruption and the patches change to a replica's answer.
rpc::Responder WithPatches(const std::shared_ptr<ReplicaContext>& context, Verb verb,
                           const ReplicaRequest& request, bool is_copy, rpc::Responder respond);

// Serves kPatchVerb.
Task<void> AnswerPatch(std::shared_ptr<ReplicaContext> context, ReplicaRequest request,
                       bool is_copy, rpc::Responder respond);

// Answers a read that the main stream could not serve. `lacks` has kLacks and the replica's word,
// and `failed` is the main stream's error, if there was one.
Task<void> AnswerFromPatches(std::shared_ptr<ReplicaContext> context, ReplicaRequest request,
                             ReplicaReply lacks, Status failed, rpc::Responder respond);

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_PATCHED_REPLICA_H_
