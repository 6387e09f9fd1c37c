#include "consume/catalog.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/effect_gate.h"
#include "base/json_text.h"
#include "base/user_text.h"
#include "consume/calls.h"
#include "consume/lease.h"
#include "consume/lease_holder.h"
#include "virtuallog/log_table.h"
#include "virtuallog/store_calls.h"

namespace vlog::consume {
namespace {

using virtuallog::ConsumerName;
using virtuallog::HeldLog;
using virtuallog::LastState;
using virtuallog::LogStore;
using virtuallog::SharedLog;

constexpr size_t kMostLogNameBytes = 100;
constexpr size_t kMostBatch = 1'000'000;
constexpr Duration kCatalogTimeout = std::chrono::seconds(10);

Status CheckName(const ConsumerName& name) {
  auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-'; };
  if (name.name.empty() || !std::all_of(name.name.begin(), name.name.end(), allowed)) {
    return absl::InvalidArgumentError(
        "'" + Printable(name.name.substr(0, kMostLogNameBytes)) +
        "' is not a valid consumer name; use letters, digits, '_' or '-'");
  }
  if (StateLogOf(name).size() <= kMostLogNameBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the log name and consumer name must not exceed 90 characters together; use a shorter name");
}

Status CheckOptions(const ConsumerName& name, const ConsumerOptions& options) {
  Status valid = CheckName(name);
  if (valid.ok()) valid = CheckLease(options.lease);
  VLOG_RETURN_IF_ERROR(valid);
  if (options.batch == 0 || options.batch > kMostBatch) {
    return absl::InvalidArgumentError(
        "a batch must have 1 to 1,000,000 records; correct the consumer's option 'batch'");
  }
  if (options.to == name.source || options.to == DeadLetterLogOf(name) ||
      virtuallog::ParseConsumerLog(options.to)) {
    return absl::InvalidArgumentError(
        "the output log must not be the source, its dead-letter log or a consumer's state log: '" +
        options.to + "'");
  }
  return absl::OkStatus();
}

Status NoConsumer(const ConsumerName& name) {
  return absl::NotFoundError("the log '" + name.source + "' has no consumer '" + name.name + "'");
}

// `wanted` as a cursor of the log.
Task<StatusOr<Lsn>> ResolveCursor(SharedLog* source, std::optional<Lsn> wanted) {
  StatusOr<Lsn> first = co_await source->TrimPoint();
  if (!first.ok() || !wanted) co_return first;
  StatusOr<Lsn> tail = co_await source->CheckTail();
  if (!tail.ok() || wanted == kMaxLsn) co_return tail;
  if (*wanted >= *first && *wanted <= *tail) co_return *wanted;
  co_return absl::InvalidArgumentError(
      absl::StrCat("the cursor must be between the trim point of '", source->name(), "', ",
                   first->value(), ", and its tail, ", tail->value()));
}

// The state is missing if the log is.
Task<StatusOr<LastState>> ReadIfThere(LogStore* store, std::string log) {
  const StatusOr<HeldLog> opened = co_await store->HoldLog(std::move(log), nullptr);
  if (absl::IsNotFound(opened.status())) co_return LastState();
  VLOG_CO_RETURN_IF_ERROR(opened);
  StatusOr<LastState> last = co_await virtuallog::ReadLastState(**opened);
  if (absl::IsNotFound(last.status())) co_return LastState();
  co_return last;
}

// The logs of the consumers of `source`, or of all consumers if it is empty.
virtuallog::NameFilter ConsumersOf(std::string source) {
  return [source = std::move(source)](const std::string& log) {
    const std::optional<ConsumerName> name = virtuallog::ParseConsumerLog(log);
    return name && (source.empty() || name->source == source);
  };
}

// A second writer would stop the first. Consumers that the caller cannot read are not found.
Task<Status> CheckOutputIsFree(LogStore* store, ConsumerName self, std::string output) {
  const virtuallog::NameFilter is_output = [&](const std::string& log) { return log == output; };
  StatusOr<std::vector<std::string>> logs = co_await store->LogsNamed(is_output);
  if (!logs.ok() || logs->empty()) co_return logs.status();
  logs = co_await store->LogsNamed(ConsumersOf(""));
  VLOG_CO_RETURN_IF_ERROR(logs);
  for (const std::string& log : *logs) {
    std::optional<ConsumerName> other = virtuallog::ParseConsumerLog(log);
    if (!other || log == StateLogOf(self)) continue;
    StatusOr<LastState> last = co_await ReadIfThere(store, log);
    if (!last.ok() || !last->state || last->state->output != output) continue;
    co_return absl::InvalidArgumentError(
        absl::StrCat("'", output, "' is the output log of the consumer '", other->name, "' of '",
                     other->source, "'; choose another log, or delete that consumer"));
  }
  co_return absl::OkStatus();
}

// False: somebody else wrote first.
Task<StatusOr<bool>> WriteState(SharedLog* log, LastState last, SharedGate gate = nullptr) {
  const Status wanted = PassGate(gate);
  VLOG_CO_RETURN_IF_ERROR(wanted);
  last.state->written = log->env().WallNow();
  std::vector<std::string> record(1, EncodeState(*last.state));
  Instant deadline = log->env().scheduler().Now() + kCatalogTimeout;
  StatusOr<Lsn> written = co_await log->AppendAt(last.tail, std::move(record), deadline);
  if (virtuallog::TailOfConflict(written.status())) co_return false;
  VLOG_CO_RETURN_IF_ERROR(written);
  co_return true;
}

Task<StatusOr<SharedLog*>> PinStateLog(LogStore* store, SharedLog* source, ConsumerOptions options,
                                       SharedGate gate) {
  const StatusOr<HeldLog> held = co_await HoldStateLog(store, source, std::move(options), gate);
  VLOG_CO_RETURN_IF_ERROR(held);
  co_return co_await store->OpenLog((*held)->name(), /*create=*/false);
}

Task<StatusOr<ConsumerInfo>> WithStatus(Task<ConsumerInfo> info) {
  co_return co_await std::move(info);
}

// A cancellation becomes the consumer's problem.
Task<ConsumerInfo> DetachInfo(env::Env* env, ConsumerName name, Task<ConsumerInfo> task) {
  Task<StatusOr<ConsumerInfo>> call =
      async::Detach(&env->scheduler().store_calls(), WithStatus(std::move(task)));
  const StatusOr<ConsumerInfo> found = co_await std::move(call);
  ConsumerInfo none;
  none.name = std::move(name);
  none.problem = found.status();
  co_return found.value_or(std::move(none));
}

}  // namespace

std::string ConsumersJson(const std::vector<ConsumerInfo>& consumers) {
  JsonArray array;
  for (const ConsumerInfo& info : consumers) {
    JsonObject json;
    json.Text("log", info.name.source).Text("name", info.name.name);
    json.Number("cursor", info.cursor.value()).Number("lag", info.lag);
    json.Text("holder", info.holder).Bool("holder_silent", info.holder_silent);
    json.Number("tries", info.tries).Text("last_error", info.last_error).Text("to", info.output);
    array.Raw(json.Text("problem", Message(info.problem)).Finish());
  }
  return array.Finish();
}

Status CheckSource(const std::string& consumer, const virtuallog::ConsumerState& state,
                   const SharedLog& source) {
  if (state.source_born == source.known_chain()->born()) return absl::OkStatus();
  if (virtuallog::AwaitsSeek(state)) {
    return absl::FailedPreconditionError(
        "the cursor was restored, so it may be ahead of what its handler has done; choose the "
        "first record whose effects are missing, and seek the consumer there, at most: " +
        virtuallog::SeekCommand({source.name(), consumer}, state.cursor));
  }
  return absl::FailedPreconditionError("the log '" + source.name() +
                                       "' was deleted and created again, so the cursor is no "
                                       "longer valid; seek or delete the consumer");
}

Task<StatusOr<std::unique_ptr<Consumer>>> Consumer::Open(LogStore& store, std::string log,
                                                         ConsumerOptions options) {
  return AttemptToOpen(&store, std::move(log), std::move(options), nullptr);
}

Task<StatusOr<SharedLog*>> OpenOrCreate(LogStore& store, SharedLog* source,
                                        ConsumerOptions options) {
  auto pin = [&](SharedGate gate) {
    return PinStateLog(&store, source, std::move(options), std::move(gate));
  };
  VLOG_CO_CANCELLABLE(DetachChange(store, pin));
  co_return co_await pin(nullptr);
}

Task<StatusOr<HeldLog>> HoldStateLog(LogStore* store, SharedLog* source, ConsumerOptions options,
                                     SharedGate gate) {
  ConsumerName name{source->name(), options.name};
  Status valid = CheckOptions(name, options);
  VLOG_CO_RETURN_IF_ERROR(valid);
  for (;;) {
    StatusOr<LastState> last = co_await ReadIfThere(store, StateLogOf(name));
    VLOG_CO_RETURN_IF_ERROR(last);
    if (last->state && last->state->output != options.to) {
      std::string was = last->state->output;
      co_return absl::InvalidArgumentError(absl::StrCat(
          "the consumer '", name.name, "' was created ",
          was.empty() ? "without an output log" : "with the output log '" + was + "'",
          "; use the same output setting, choose another name, or delete the consumer"));
    }
    if (last->state) co_return co_await store->HoldLog(StateLogOf(name), nullptr);
    if (last->tail > Lsn()) {
      co_return absl::FailedPreconditionError(
          "the log '" + StateLogOf(name) +
          "' holds other records, or was trimmed; delete it or "
          "choose another name for the consumer, which needs that log for its cursor");
    }
    StatusOr<Lsn> cursor = co_await ResolveCursor(source, options.from);
    VLOG_CO_RETURN_IF_ERROR(cursor);
    if (!options.to.empty()) valid = co_await CheckOutputIsFree(store, name, options.to);
    VLOG_CO_RETURN_IF_ERROR(valid);
    StatusOr<HeldLog> log = HeldLog();
    if (!options.to.empty()) log = co_await HoldOrCreate(store, options.to, gate);
    if (log.ok()) log = co_await HoldOrCreate(store, StateLogOf(name), gate);
    VLOG_CO_RETURN_IF_ERROR(log);
    virtuallog::ConsumerState& state = last->state.emplace();
    state.source_born = source->known_chain()->born();
    state.cursor = *cursor;
    state.output = options.to;
    StatusOr<bool> written = co_await WriteState(log->get(), *std::move(last), gate);
    VLOG_CO_RETURN_IF_ERROR(written);
  }
}

Task<ConsumerInfo> Inspect(ConsumerName name, SharedLog* state_log, StatusOr<SharedLog*> source) {
  VLOG_CO_CANCELLABLE(DetachInfo(&state_log->env(), name, Inspect(name, state_log, source)));
  ConsumerInfo info;
  info.name = std::move(name);
  // Before the cursor, because a trim may follow a cursor that moves meanwhile.
  StatusOr<Lsn> first;
  if (source.ok()) first = co_await (*source)->TrimPoint();
  StatusOr<LastState> last = co_await virtuallog::ReadLastState(*state_log);
  if (!last.ok() || !last->state) {
    info.problem = last.ok() ? NoConsumer(info.name) : last.status();
    co_return info;
  }
  const virtuallog::ConsumerState& state = *last->state;
  info.cursor = state.cursor;
  info.tries = state.tries;
  info.last_error = state.last_error;
  info.output = state.output;
  if (const auto holder = HolderOf(state, state_log->env().WallNow())) {
    info.holder = holder->process;
    info.holder_silent = holder->silent;
  }
  StatusOr<Lsn> tail;
  if (source.ok()) tail = co_await (*source)->CheckTail();
  if (!source.ok()) tail = source.status();
  info.problem = tail.ok() ? CheckSource(info.name.name, state, **source) : tail.status();
  if (absl::IsNotFound(info.problem)) {
    info.problem = absl::FailedPreconditionError(Message(info.problem));
  }
  if (info.problem.ok() && first.ok() && *first > state.cursor) {
    info.problem = absl::OutOfRangeError(
        absl::StrCat("the log was trimmed past its cursor, ", state.cursor.value(),
                     "; to skip those records, seek the consumer to ", first->value()));
  }
  if (info.problem.ok() && *tail > state.cursor) info.lag = *tail - state.cursor;
  co_return info;
}

Task<ConsumerInfo> Describe(LogStore& store, ConsumerName name) {
  VLOG_CO_CANCELLABLE(DetachInfo(&store.env(), name, Describe(store, name)));
  const StatusOr<HeldLog> state_log = co_await store.HoldLog(StateLogOf(name), nullptr);
  const StatusOr<HeldLog> held = co_await store.HoldLog(name.source, nullptr);
  const StatusOr<SharedLog*> source = held.ok() ? StatusOr<SharedLog*>(held->get()) : held.status();
  if (state_log.ok()) co_return co_await Inspect(std::move(name), state_log->get(), source);
  ConsumerInfo info;
  info.name = std::move(name);
  info.problem = state_log.status();
  co_return info;
}

Task<StatusOr<std::vector<ConsumerInfo>>> ListConsumers(LogStore& store, std::string log) {
  VLOG_CO_CANCELLABLE(DetachRead(store, ListConsumers(store, std::move(log))));
  StatusOr<std::vector<std::string>> logs = co_await store.LogsNamed(ConsumersOf(log));
  VLOG_CO_RETURN_IF_ERROR(logs);
  std::vector<ConsumerInfo> all;
  for (const std::string& each : *logs) {
    const ConsumerName name = *virtuallog::ParseConsumerLog(each);
    ConsumerInfo info = co_await Describe(store, name);
    if (!absl::IsNotFound(info.problem)) all.push_back(std::move(info));
  }
  co_return all;
}

Task<StatusOr<Lsn>> Seek(LogStore& store, ConsumerName name, Lsn to) {
  return AttemptToSeek(&store, std::move(name), to, nullptr);
}

Task<StatusOr<Lsn>> AttemptToSeek(LogStore* store, ConsumerName name, Lsn to, SharedGate gate) {
  VLOG_CO_CANCELLABLE(DetachChange(*store, [&](SharedGate own) {
    return AttemptToSeek(store, std::move(name), to, std::move(own));
  }));
  Status valid = CheckName(name);
  VLOG_CO_RETURN_IF_ERROR(valid);
  const StatusOr<HeldLog> source = co_await store->HoldLog(name.source, nullptr);
  VLOG_CO_RETURN_IF_ERROR(source);
  StatusOr<Lsn> cursor = co_await ResolveCursor(source->get(), to);
  VLOG_CO_RETURN_IF_ERROR(cursor);
  const StatusOr<HeldLog> log = co_await store->HoldLog(StateLogOf(name), nullptr);
  if (!log.ok()) co_return absl::IsNotFound(log.status()) ? NoConsumer(name) : log.status();
  for (;;) {
    StatusOr<LastState> last = co_await virtuallog::ReadLastState(**log);
    VLOG_CO_RETURN_IF_ERROR(last);
    if (!last->state) co_return NoConsumer(name);
    virtuallog::ConsumerState& state = *last->state;
    StatusOr<HeldLog> output = log;
    if (!state.output.empty()) output = co_await HoldOrCreate(store, state.output, gate);
    VLOG_CO_RETURN_IF_ERROR(output);
    // A restored cursor that stays where it is must still match its output log.
    if (!virtuallog::AwaitsSeek(state) || state.cursor != *cursor) state.output_tail.reset();
    state.holder_id = 0;
    state.source_born = (*source)->known_chain()->born();
    state.cursor = state.singly_until = *cursor;
    state.tries = 0;
    state.last_error.clear();
    StatusOr<bool> written = co_await WriteState(log->get(), *std::move(last), gate);
    VLOG_CO_RETURN_IF_ERROR(written);
    if (*written) co_return *cursor;
    valid = PassGate(gate);
    VLOG_CO_RETURN_IF_ERROR(valid);
    // A busy holder would always write first. A stray record fences it for a moment.
    StatusOr<virtuallog::Ownership> fenced = co_await (*log)->TakeOver("seek");
    VLOG_CO_RETURN_IF_ERROR(fenced);
    co_await fenced->appender->Close();
  }
}

Task<Status> TrimOldStates(SharedLog& log) {
  VLOG_CO_CANCELLABLE(async::Detach(&log.tasks(), TrimOldStates(log), async::CancelledInDoubt));
  StatusOr<LastState> first = co_await virtuallog::ReadLastState(log);
  if (!first.ok() || !first->state) co_return first.status();
  if (first->state->holder_id != 0) {
    std::unique_ptr<virtuallog::Reader> reader = log.NewReader(first->tail);
    (void)co_await reader->AwaitMore(log.env().scheduler().Now() + first->state->lease);
  }
  for (;;) {
    StatusOr<LastState> last = co_await virtuallog::ReadLastState(log);
    if (!last.ok() || !last->state) co_return last.status();
    // The records since the first look may all be strays, unless the state differs.
    StatusOr<bool> newer = EncodeState(*last->state) != EncodeState(*first->state);
    if (!*newer) newer = co_await WriteState(&log, *std::move(last));
    VLOG_CO_RETURN_IF_ERROR(newer);
    if (!*newer) continue;
    StatusOr<Lsn> trimmed = co_await log.ForceTrim(first->tail);
    co_return trimmed.status();
  }
}

Task<Status> DeleteConsumer(LogStore& store, ConsumerName name) {
  return AttemptToDelete(&store, std::move(name), nullptr);
}

Task<Status> AttemptToDelete(LogStore* store, ConsumerName name, SharedGate gate) {
  VLOG_CO_CANCELLABLE(DetachChange(*store, [&](SharedGate own) {
    return AttemptToDelete(store, std::move(name), std::move(own));
  }));
  Status valid = CheckName(name);
  VLOG_CO_RETURN_IF_ERROR(valid);
  StatusOr<LastState> last = co_await ReadIfThere(store, StateLogOf(name));
  if (last.ok() && !last->state) co_return NoConsumer(name);
  virtuallog::DeleteOrder order;
  order.gate = std::move(gate);
  const StatusOr<HeldLog> log = co_await store->HoldLog(StateLogOf(name), nullptr);
  if (log.ok()) order.born = (*log)->known_chain()->born();
  co_return co_await store->DeleteLog(StateLogOf(name), std::move(order));
}

Status GapError(const virtuallog::Gap& gap, const std::string& log) {
  bool trimmed = gap.why == virtuallog::Gap::Why::kTrimmed;
  std::string text = absl::StrCat("the records ", gap.begin.value(), " to ", gap.end.value() - 1,
                                  " of '", log, trimmed ? "' were trimmed" : "' were lost",
                                  " before they were handled; to skip them, seek the consumer to ",
                                  gap.end.value());
  return trimmed ? absl::OutOfRangeError(text) : absl::DataLossError(text);
}

}  // namespace vlog::consume
