// The operations on consumers and leases.
#include "c/op.h"
#include "consume/calls.h"
#include "consume/catalog.h"
#include "consume/lease_holder.h"

struct vlog_consumer : vlog::c::OnLoop {
  std::shared_ptr<vlog::consume::HandlerGate> gate;
};
struct vlog_lease : vlog::c::OnLoop {
  std::shared_ptr<vlog::store::LeaseView> view;
};

namespace vlog::c {
namespace {

StatusOr<consume::ConsumerOptions> TakeConsumer(const vlog_consumer_options* given) {
  constexpr size_t kFirst = offsetof(vlog_consumer_options, flags) + sizeof(uint32_t);
  if (given == nullptr) return Missing("options");
  StatusOr<vlog_consumer_options> taken = TakeStruct(given, kFirst, "vlog_consumer_options");
  VLOG_RETURN_IF_ERROR(taken);
  if ((taken->flags & ~uint32_t{VLOG_UNTIL_TAIL | VLOG_START_AT}) != 0) return UnknownOption();
  bool starts_at = (taken->flags & VLOG_START_AT) != 0;
  if (taken->from != 0 && !starts_at)
    return absl::InvalidArgumentError("vlog_consumer_options.from needs the flag VLOG_START_AT");
  consume::ConsumerOptions options;
  options.name = TextOr(taken->name);
  options.to = TextOr(taken->to);
  if (starts_at) options.from = Lsn(taken->from);
  if (taken->batch != 0) options.batch = taken->batch;
  if (taken->lease_ms != 0) options.lease = std::chrono::milliseconds(taken->lease_ms);
  options.tries = taken->tries;
  options.timeout = std::chrono::milliseconds(std::min<uint64_t>(taken->timeout_ms, UINT32_MAX));
  options.until_tail = (taken->flags & VLOG_UNTIL_TAIL) != 0;
  return options;
}

Outcome OutcomeOfList(const std::vector<consume::ConsumerInfo>& consumers) {
  Outcome outcome;
  outcome.text = ConsumersJson(consumers);
  return outcome;
}

// Consumers are found by their log's name, which a later log may have by now.
template <typename R>
Task<R> UnlessDeleted(const blocking::LogSession* session, Task<R> call) {
  if (session->log.deleted())
    co_return absl::NotFoundError("the log '" + session->log.name() + "' was deleted");
  co_return co_await std::move(call);
}

// A call on a consumer, which holds the consumer's log.
Op OnConsumer(Op op, const vlog_log* log) {
  op.log = log->log->session()->Hold();
  return op;
}

Op StoringCursor(const vlog_consumer* consumer) {
  return {Late::kUnknown, "storing a consumer's cursor for log", consumer->log};
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

vlog_op* vlog_consumer_open(vlog_log* log, const vlog_consumer_options* options) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    StatusOr<consume::ConsumerOptions> taken = TakeConsumer(options);
    VLOG_RETURN_IF_ERROR(taken);
    StoreLoop* loop = log->log->loop().get();
    Op op = ops::OpenConsumer("").On(*log->log->session());
    auto make = [loop, op, session = log->log->session(), taken = *taken](const auto&) {
      return UnlessDeleted(session, store::OpenConsumer(loop, op.name, taken, op.gate));
    };
    return BeginTask<store::OpenedConsumer>(
        log->log->loop(), op, make, [loop, name = op.name](const store::OpenedConsumer& opened) {
          return KeptAs<vlog_consumer>(loop, opened.id, name, opened.gate);
        });
  });
}

vlog_op* vlog_consumer_next(vlog_consumer* consumer, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (consumer == nullptr) return Missing("consumer");
    StoreLoop* loop = consumer->loop.get();
    HandleId id = consumer->id;
    auto make = [=, thread = env::ThisThread()](const blocking::CancelFlag& cancel) {
      return store::NextDelivery(loop, id, WaitOf(wait_ms), cancel, thread);
    };
    auto convert = [loop, id](store::OwnedDelivery delivery) {
      Outcome outcome = ToOutcome(delivery.first);
      outcome.next = delivery.first + delivery.records.sizes.size();
      outcome.records = std::move(delivery.records);
      outcome.attempt = delivery.attempt;
      for (size_t i = 0; i < delivery.writers.size(); ++i) {
        outcome.text.append(i == 0 ? "" : "\n").append(delivery.View({}).Key(i));
      }
      outcome.undo = [loop, id] { store::ReturnDelivery(loop, id); };
      return outcome;
    };
    return BeginTask<store::OwnedDelivery>(
        consumer->loop, {Late::kWait, "consuming log", consumer->log, WaitOf(wait_ms)}, make,
        convert);
  });
}

vlog_op* vlog_consumer_ack(vlog_consumer* consumer, const void* data, const size_t* sizes,
                           size_t count) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (consumer == nullptr) return Missing("consumer");
    StatusOr<Records> outputs = ViewRecords(data, sizes, count);
    VLOG_RETURN_IF_ERROR(outputs);
    return BeginTask(
        consumer->loop, StoringCursor(consumer),
        [loop = consumer->loop.get(), id = consumer->id, outputs = ToStrings(*outputs)]() mutable {
          return store::AckDelivery(loop, id, std::move(outputs));
        });
  });
}

vlog_op* vlog_consumer_fail(vlog_consumer* consumer, const char* why) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (consumer == nullptr) return Missing("consumer");
    return BeginTask(consumer->loop, StoringCursor(consumer),
                     [loop = consumer->loop.get(), id = consumer->id, error = TextOr(why)] {
                       return store::FailDelivery(loop, id, error);
                     });
  });
}

int vlog_consumer_start_record(vlog_consumer* consumer) {
  return consumer != nullptr && consumer->gate->StartRecord() ? 1 : 0;
}

vlog_op* vlog_consumer_return(vlog_consumer* consumer) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (consumer == nullptr) return Missing("consumer");
    return BeginOp(consumer->loop, Late::kNever,
                   [loop = consumer->loop.get(), id = consumer->id](const auto& state) {
                     store::ReturnDelivery(loop, id);
                     state->Finish(Outcome());
                   });
  });
}

vlog_op* vlog_consumer_stop(vlog_consumer* consumer) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (consumer == nullptr) return Missing("consumer");
    consumer->gate->Stop();
    return BeginTask(
        consumer->loop, Late::kNever,
        [loop = consumer->loop.get(), id = consumer->id] { return store::StopConsumer(loop, id); });
  });
}

vlog_op* vlog_consumer_close(vlog_consumer* consumer) { return CloseKept(consumer); }

void vlog_consumer_free(vlog_consumer* consumer) { FreeKept(consumer); }

vlog_op* vlog_consumer_list(vlog_log* log) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    auto make = [loop = log->log->loop().get(), session = log->log->session()](const auto&) {
      return consume::ListConsumers(loop->store(), session->log.name());
    };
    return BeginTask<std::vector<consume::ConsumerInfo>>(
        log->log->loop(), OnLog(Late::kFailed, "listing the consumers of log", log), make,
        OutcomeOfList);
  });
}

vlog_op* vlog_consumer_seek(vlog_log* log, const char* name, uint64_t to) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    const Op op = OnConsumer(Op::Gated(Late::kOnce, "seeking consumer", TextOr(name)), log);
    auto make = [loop = log->log->loop().get(), session = log->log->session(), op,
                 to](const auto&) {
      return UnlessDeleted(
          session,
          consume::AttemptToSeek(&loop->store(), {session->log.name(), op.name}, Lsn(to), op.gate));
    };
    return BeginTask<Lsn>(log->log->loop(), op, make, ToOutcome);
  });
}

vlog_op* vlog_consumer_delete(vlog_log* log, const char* name) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    const Op op = OnConsumer(Op::Gated(Late::kOnce, "deleting consumer", TextOr(name)), log);
    auto make = [loop = log->log->loop().get(), session = log->log->session(), op] {
      return UnlessDeleted(session, consume::AttemptToDelete(
                                        &loop->store(), {session->log.name(), op.name}, op.gate));
    };
    return BeginTask(log->log->loop(), op, make);
  });
}

vlog_op* vlog_lease_open(vlog_store* store, const char* name, uint32_t lease_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    if (name == nullptr) return Missing("name");
    StoreLoop* loop = store->loop.get();
    Duration length = lease_ms == 0 ? consume::ConsumerOptions().lease : WaitOf(lease_ms);
    Op op = ops::OpenLease(name);
    auto make = [loop, op, length](const auto&) {
      return store::OpenLease(loop, op.name, length, op.gate);
    };
    return BeginTask<store::OpenedLease>(
        store->loop, op, make, [loop](const store::OpenedLease& opened) {
          return KeptAs<vlog_lease>(loop, opened.id, "", opened.view);
        });
  });
}

vlog_op* vlog_lease_acquire(vlog_lease* lease, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (lease == nullptr) return Missing("lease");
    auto make = [loop = lease->loop.get(), id = lease->id, wait_ms](const auto& cancel) {
      return store::AcquireLease(loop, id, WaitOf(wait_ms), cancel);
    };
    auto convert = [loop = lease->loop.get(), id = lease->id,
                    held = lease->view->Token().value_or(kMaxLsn)](Lsn token) {
      Outcome outcome = ToOutcome(token);
      if (token == held) return outcome;
      outcome.undo = [loop, id] {
        loop->Start<Status>(
            Late::kNever, [loop, id] { return store::ReturnLease(loop, id); },
            [](const Status&) {});
      };
      return outcome;
    };
    return BeginTask<Lsn>(lease->loop, Late::kNever, make, convert);
  });
}

vlog_op* vlog_lease_check(vlog_lease* lease) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (lease == nullptr) return Missing("lease");
    const StatusOr<Lsn> token = lease->view->Token();
    VLOG_RETURN_IF_ERROR(token);
    const auto state = std::make_shared<OpState>();
    state->Finish(ToOutcome(*token));
    return NewOp(nullptr, state, /*interrupts=*/false);
  });
}

vlog_op* vlog_lease_pin(vlog_lease* lease) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (lease == nullptr) return Missing("lease");
    return BeginTask(lease->loop, Late::kNever,
                     [loop = lease->loop.get(), id = lease->id, thread = env::ThisThread()] {
                       return store::PinLease(loop, id, thread);
                     });
  });
}

vlog_op* vlog_lease_holder(vlog_store* store, const char* name) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    if (name == nullptr) return Missing("name");
    const Op op = ops::FindLeaseHolder(name);
    auto make = [loop = store->loop.get(), op](const auto&) {
      return consume::FindLeaseHolder(loop->store(), op.name);
    };
    return BeginTask<std::optional<consume::LeaseHolder>>(
        store->loop, op, make, [](const auto& holder) {
          Outcome outcome;
          outcome.text = consume::LeaseHolderJson(holder);
          return outcome;
        });
  });
}

vlog_op* vlog_lease_close(vlog_lease* lease) {
  if (lease != nullptr) lease->view->ending = true;
  return CloseKept(lease, /*at_once=*/true);
}

void vlog_lease_free(vlog_lease* lease) { FreeKept(lease); }

}  // extern "C"

}  // namespace vlog::c
