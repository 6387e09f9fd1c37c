// The replication that a log has promised, which its backups and archives record.
#include <algorithm>

#include "virtuallog/reconciler_core.h"
#include "virtuallog/restored_quorum.h"
#include "virtuallog/shared_log.h"
#include "virtuallog/swap_guard.h"

namespace vlog::virtuallog {
namespace {

// The last segment that can hold records.
const Proposal& LastLogletOf(const Chain& chain) {
  const auto& segments = chain.segments();
  return (chain.ended() && segments.size() > 1 ? segments.end()[-2] : chain.last()).made;
}

}  // namespace

loglets::Policy SharedLog::IntendedPolicy() const {
  const std::shared_ptr<const Chain> chain = context_.chain();
  const Proposal& last = LastLogletOf(*chain);
  loglets::Policy policy = chain->policy();
  const size_t replicas = TargetOf(policy, NeedsOfProposal(context_.factory(), last)).replicas;
  if (replicas > loglets::kUsualCopies) policy.copies = static_cast<uint32_t>(replicas);
  return policy;
}

size_t SharedLog::IntendedQuorum() const {
  const std::shared_ptr<const Chain> chain = context_.chain();
  const Proposal& last = LastLogletOf(*chain);
  const loglets::Needs needs = NeedsOfProposal(context_.factory(), last);
  return std::max(AwaitedQuorum(last, needs), needs.promised());
}

size_t SharedLog::QuorumFrom(Lsn from) const {
  const std::shared_ptr<const Chain> chain = context_.chain();
  std::optional<size_t> lowest;
  for (auto each = chain->segments().rbegin(); each != chain->segments().rend(); ++each) {
    if (each->is_marker()) continue;
    const size_t quorum = NeedsOfProposal(context_.factory(), each->made).promised();
    lowest = std::min(quorum, lowest.value_or(quorum));
    if (each->base <= from) break;
  }
  return lowest.value_or(0);
}

}  // namespace vlog::virtuallog
