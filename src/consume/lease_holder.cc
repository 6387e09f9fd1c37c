#include "consume/lease_holder.h"

#include "base/json_text.h"
#include "virtuallog/store_calls.h"

namespace vlog::consume {

std::optional<LeaseHolder> HolderOf(const virtuallog::ConsumerState& state, WallTime now) {
  if (state.holder_id == 0) return std::nullopt;
  return LeaseHolder{state.holder, state.lease, state.written, IsSilent(state, now)};
}

Task<StatusOr<std::optional<LeaseHolder>>> FindLeaseHolder(virtuallog::LogStore& store,
                                                           std::string name) {
  VLOG_CO_CANCELLABLE(DetachRead(store, FindLeaseHolder(store, std::move(name))));
  const StatusOr<virtuallog::HeldLog> log =
      co_await store.HoldLog(name + virtuallog::kLeaseSuffix, /*create=*/nullptr);
  StatusOr<virtuallog::LastState> last = virtuallog::LastState();
  if (log.ok()) last = co_await virtuallog::ReadLastState(**log);
  const Status error = log.ok() ? last.status() : log.status();
  if (absl::IsNotFound(error)) co_return std::nullopt;
  VLOG_CO_RETURN_IF_ERROR(error);
  if (!last->state && last->tail > Lsn()) {
    co_return absl::FailedPreconditionError("the log '" + (*log)->name() +
                                            "' holds other records than a lease's, or was trimmed");
  }
  if (!last->state) co_return std::nullopt;
  std::optional<LeaseHolder> holder = HolderOf(*last->state, store.env().WallNow());
  if (holder) holder->silent = IsSilent(*last->state, store.env().WallNow(), store.lock_id());
  co_return holder;
}

std::string LeaseHolderJson(const std::optional<LeaseHolder>& holder) {
  if (!holder) return "null";
  JsonObject json;
  json.Text("process", holder->process);
  json.Raw("length_ms", std::to_string(holder->length / std::chrono::milliseconds(1)));
  json.Raw("renewed_ms", std::to_string(holder->renewed.unix_millis));
  return json.Bool("silent", holder->silent).Finish();
}

}  // namespace vlog::consume
