#include "consume/consumer_parts.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/batch.h"
#include "consume/log_consumer.h"
#include "virtuallog/store_calls.h"

namespace vlog::consume {

Status AdoptState(virtuallog::ConsumerState& state, const ConsumerOptions& options,
                  const virtuallog::SharedLog& source) {
  if (state.output != options.to)
    return absl::NotFoundError("it was deleted and created again with another output log");
  // The last holder may have died of one of the records that it had in flight.
  if (state.holder_id != 0 && state.cursor >= state.singly_until) {
    state.singly_until = state.cursor + state.batch;
  }
  state.batch = options.batch;
  return CheckSource(options.name, state, source);
}

size_t CountWithRoom(std::span<const std::string_view> records, size_t room) {
  size_t fit = 1;
  for (size_t bytes = records[0].size(); fit < records.size() && bytes < room / 4; ++fit)
    bytes += RecordBytes(records[fit].size());
  return fit;
}

std::string Delivery::Key(size_t index) const {
  return absl::StrCat(absl::string_view(key_prefix.data(), key_prefix.size()),
                      first.value() + index, "/",
                      absl::Hex(writers[index].value(), absl::kZeroPad16));
}

Task<StatusOr<std::unique_ptr<Consumer>>> AttemptToOpen(virtuallog::LogStore* store,
                                                        std::string log, ConsumerOptions options,
                                                        SharedGate gate) {
  VLOG_CO_CANCELLABLE(DetachChange(*store, [&](SharedGate own) {
    return AttemptToOpen(store, std::move(log), std::move(options), std::move(own));
  }));
  const StatusOr<virtuallog::HeldLog> source = co_await store->HoldLog(std::move(log), nullptr);
  VLOG_CO_RETURN_IF_ERROR(source);
  StatusOr<Lsn> tail = co_await (*source)->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  const StatusOr<virtuallog::HeldLog> state_log =
      co_await HoldStateLog(store, source->get(), options, gate);
  VLOG_CO_RETURN_IF_ERROR(state_log);
  Lsn end = options.until_tail ? *tail : kMaxLsn;
  co_return std::make_unique<LogConsumer>(*store, *source, *state_log, std::move(options), end);
}

}  // namespace vlog::consume
