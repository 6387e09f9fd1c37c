// The condition of retention and archive settings, on both of its sides. A setting applies only to
// the chain that its caller has seen, and always writes. So a later success cancels every earlier
// setting that is still on its way.
#ifndef VLOG_VIRTUALLOG_SETTINGS_H_
#define VLOG_VIRTUALLOG_SETTINGS_H_

#include <memory>

#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

// For Condition::call. It tells settings from the swaps, trims and moves among a chain's changes,
// which could otherwise outrun a slow setting for ever.
ProposalId NewSettingId(env::Env& env);

// Outdated() if another setting may have followed the change that the condition names. A condition
// that is not strict holds for as long as the chain remembers that change.
Status CheckSetting(const Chain& chain, const Condition& condition);

// Sends a setting, or a step of a recall, and takes a new version whenever the chain has changed
// first. It goes on until the call ends, or for 30 s if the request has no gate.
Task<StatusOr<KeepReply>> AskToSet(LogContext* context, std::shared_ptr<KeepRequest> request);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_SETTINGS_H_
