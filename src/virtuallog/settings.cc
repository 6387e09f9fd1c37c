#include "virtuallog/settings.h"

#include <algorithm>

#include "base/effect_gate.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kSettingTime = std::chrono::seconds(30);
// A lost race is likely to be won at once, so only further attempts pause.
constexpr int kPromptSettingAttempts = 5;

// A random ID of another change that has these bits only costs the caller one more attempt.
constexpr uint64_t kSettingMask = uint64_t{0xffff} << 48;

bool MayBeSetting(ProposalId change) { return (change.value() & kSettingMask) == kSettingMask; }

Task<Status> TakeVersion(LogContext* context, Condition* condition) {
  const Status fresh = co_await context->Look();
  if (absl::IsUnknown(fresh)) co_return absl::UnavailableError(Message(fresh));
  VLOG_CO_RETURN_IF_ERROR(fresh);
  const ProposalId last = context->chain()->last_change();
  if (last != ProposalId()) condition->version = last.value();
  // All versions have one ID, by which a node recognizes a call that has been applied.
  if (condition->call == ProposalId()) condition->call = NewSettingId(context->env());
  condition->strict = true;
  co_return absl::OkStatus();
}

}  // namespace

ProposalId NewSettingId(env::Env& env) { return ProposalId(env.RandomId() | kSettingMask); }

Status CheckSetting(const Chain& chain, const Condition& condition) {
  if (!condition.version) return absl::OkStatus();
  const std::vector<ProposalId>& changes = chain.recent_changes();
  const auto seen = std::ranges::find(changes, ProposalId(*condition.version));
  const bool holds = seen != changes.end() &&
                     (!condition.strict || std::none_of(seen + 1, changes.end(), MayBeSetting));
  return holds ? absl::OkStatus() : Outdated("the log's chain");
}

Task<StatusOr<KeepReply>> AskToSet(LogContext* context, std::shared_ptr<KeepRequest> request) {
  Condition& condition = request->condition;
  const async::Scheduler& scheduler = context->env().scheduler();
  const Instant until = condition.gate != nullptr && condition.gate->retry_until != Instant::Max()
                            ? condition.gate->retry_until
                            : scheduler.Now() + context->round_trip().Operation(kSettingTime);
  env::Retry retry(context->env());
  StatusOr<KeepReply> reply;
  for (int attempt = 0;; ++attempt) {
    Status ready;
    if (attempt >= kPromptSettingAttempts) ready = co_await retry.Pause();
    // A copy that is in doubt keeps its version until a node has found that outdated.
    if (ready.ok() && (attempt > 0 || !condition.repeated))
      ready = co_await TakeVersion(context, &condition);
    if (ready.ok()) ready = PassGate(condition.gate);
    if (ready.ok()) {
      reply = co_await context->AskKeeper(*request);
    } else {
      reply = ready;
    }
    condition.repeated = condition.repeated || absl::IsUnknown(reply.status());
    if (!HasCause(reply.status(), kCauseOutdated) || scheduler.Now() >= until) break;
  }
  if (reply.ok() || !condition.repeated || absl::IsUnknown(reply.status())) co_return reply;
  co_return absl::UnknownError("an earlier attempt may have taken effect: " +
                               Message(reply.status()));
}

}  // namespace vlog::virtuallog
