// State machines whose rules are C callbacks.
#include "base/json_text.h"
#include "c/op.h"
#include "store/replica_handle.h"

struct vlog_replica : vlog::c::OnLoop {};

struct vlog_buffer {
  std::string bytes;
  bool failed = false;  // there was no memory for some of them
};

namespace vlog::c {
namespace {

using smr::ReplicaHandle;

class SavedState final : public smr::Image {
 public:
  explicit SavedState(StatusOr<std::string> saved) : rest_(std::move(saved)) {}
  StatusOr<std::string> Next() override { return std::exchange(rest_, std::string()); }

 private:
  StatusOr<std::string> rest_;
};

// A StoredMachine, because these get a thread of their own: a callback that waits, as for Python's
// interpreter lock, then holds up no connection. Its store is memory, and no commit fails.
class CallbackMachine final : public smr::StoredMachine {
 public:
  explicit CallbackMachine(const vlog_machine& callbacks)
      : callbacks_(callbacks), name_(TextOr(callbacks.name)) {}

  std::string name() const override { return name_; }
  uint32_t known_version() const override {
    return static_cast<uint32_t>(callbacks_.known_version);
  }

  std::string Apply(const smr::Entry& entry) override {
    StatusOr<std::string> result = Call(callbacks_.apply, entry);
    if (!result.ok()) throw std::runtime_error(Message(result.status()));
    return *std::move(result);
  }

  std::unique_ptr<smr::Image> Freeze() override {
    return std::make_unique<SavedState>(Call(callbacks_.save, {}));
  }

  Status Load(smr::Image& image) override {
    std::string saved;
    for (;;) {
      StatusOr<std::string> piece = image.Next();
      VLOG_RETURN_IF_ERROR(piece);
      if (piece->empty()) return Call(callbacks_.restore, {Lsn(), WallTime(), saved}).status();
      saved += *piece;
    }
  }

  StatusOr<std::string> Query(std::string_view query) {
    if (callbacks_.query == nullptr) return Missing("vlog_machine.query");
    return Call(callbacks_.query, {Lsn(), WallTime(), query});
  }

  StatusOr<smr::Rows> Open() override { return rows_; }
  Status Commit(const smr::Rows& changed) override {
    for (const auto& [key, row] : changed) {
      if (row.empty()) {
        rows_.erase(key);
      } else {
        rows_[key] = row;
      }
    }
    return absl::OkStatus();
  }
  Status Persist() override { return absl::OkStatus(); }

 private:
  StatusOr<std::string> Call(vlog_callback callback, const smr::Entry& entry) {
    vlog_input input = {entry.command.data(), entry.command.size(), entry.lsn.value(),
                        entry.time.unix_millis, version()};
    vlog_buffer output;
    int code = callback(callbacks_.context, &input, &output);
    if (output.failed) return absl::ResourceExhaustedError("out of memory");
    if (code == 0) return std::move(output.bytes);
    return absl::InternalError(output.bytes.empty() ? "the callback failed" : output.bytes);
  }

  const vlog_machine callbacks_;
  const std::string name_;
  smr::Rows rows_;
};

Outcome OutcomeOfBytes(std::string bytes) {
  Outcome outcome;
  outcome.records.sizes.push_back(bytes.size());
  outcome.records.data = std::move(bytes);
  return outcome;
}

Task<StatusOr<std::string>> Query(StoreLoop* loop, HandleId id, std::string query) {
  std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
  if (handle == nullptr) co_return ReplicaHandle::Closed();
  auto read = [machine = std::static_pointer_cast<CallbackMachine>(handle->machine),
               query = std::move(query)] { return machine->Query(query); };
  Instant deadline = loop->scheduler().Now() + loop->patience().value_or(Duration::max());
  auto answer = co_await handle->replica->Read(std::move(read), deadline);
  VLOG_CO_RETURN_IF_ERROR(answer);
  co_return *std::move(answer);
}

Outcome OutcomeOfStatus(const smr::ReplicaStatus& status) {
  JsonObject json;
  json.Number("position", status.position.value()).Number("version", status.version);
  json.Raw("snapshot", status.image ? std::to_string(status.image->value()) : "null");
  json.Bool("diverged", status.differs).Text("stopped", Message(status.stopped));
  Outcome outcome = ToOutcome(status.position);
  outcome.text = json.Finish();
  return outcome;
}

// `use(Replica&, state)` finishes the operation.
template <typename Use>
vlog_op* BeginOnReplica(vlog_replica* replica, Late late, Use use) {
  return BeginOp(
      replica->loop, late,
      [loop = replica->loop.get(), id = replica->id, use = std::move(use)](const auto& state) {
        std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
        if (handle == nullptr) return state->Finish(ReplicaHandle::Closed());
        use(*handle->replica, state);
      });
}

// `call(Replica&)` returns a Task<Status>.
template <typename Call>
vlog_op* BeginReplicaTask(vlog_replica* replica, Call call) {
  return Guarded([&]() -> StatusOr<vlog_op*> {
    if (replica == nullptr) return Missing("replica");
    return BeginTask(replica->loop, Late::kUnknown,
                     [loop = replica->loop.get(), id = replica->id, call] {
                       return ReplicaHandle::With<Status>(loop, id, call);
                     });
  });
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

int vlog_buffer_append(vlog_buffer* buffer, const void* data, size_t size) {
  if (buffer == nullptr) return VLOG_INVALID_ARGUMENT;
  int code = Run(nullptr, [=] {
    if (data == nullptr && size != 0) return Missing("data");
    if (size != 0) buffer->bytes.append(static_cast<const char*>(data), size);
    return absl::OkStatus();
  });
  buffer->failed = buffer->failed || code != VLOG_OK;
  return code;
}

vlog_op* vlog_replica_open(vlog_log* log, const vlog_machine* machine) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    constexpr size_t kFirst = offsetof(vlog_machine, known_version) + sizeof(uint64_t);
    if (log == nullptr) return Missing("log");
    if (machine == nullptr) return Missing("machine");
    StatusOr<vlog_machine> taken = TakeStruct(machine, kFirst, "vlog_machine");
    VLOG_RETURN_IF_ERROR(taken);
    if (taken->apply == nullptr || taken->save == nullptr || taken->restore == nullptr) {
      return absl::InvalidArgumentError("a machine needs apply, save and restore");
    }
    StoreLoop* loop = log->log->loop().get();
    auto make = [loop, session = log->log->session(),
                 rules = std::make_shared<CallbackMachine>(*taken)](const auto&) {
      return ReplicaHandle::Open(loop, session, rules, smr::ReplicaOptions());
    };
    return BeginTask<HandleId>(log->log->loop(), Late::kNever, make,
                               [loop](HandleId id) { return KeptAs<vlog_replica>(loop, id); });
  });
}

vlog_op* vlog_replica_propose(vlog_replica* replica, const void* command, size_t size) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (replica == nullptr) return Missing("replica");
    StatusOr<std::string> bytes = TakeBytes(command, size);
    VLOG_RETURN_IF_ERROR(bytes);
    auto propose = [bytes = *std::move(bytes)](smr::Replica& open, const auto& state) {
      open.Propose(bytes, [state](StatusOr<std::string> result) {
        if (!result.ok()) return state->Finish(result.status());
        state->Finish(OutcomeOfBytes(*std::move(result)));
      });
    };
    return BeginOnReplica(replica, Late::kUnknown, std::move(propose));
  });
}

vlog_op* vlog_replica_read(vlog_replica* replica, const void* query, size_t size) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (replica == nullptr) return Missing("replica");
    StatusOr<std::string> bytes = TakeBytes(query, size);
    VLOG_RETURN_IF_ERROR(bytes);
    auto make = [loop = replica->loop.get(), id = replica->id,
                 bytes = *std::move(bytes)](const auto&) { return Query(loop, id, bytes); };
    return BeginTask<std::string>(replica->loop, Late::kFailed, std::move(make), OutcomeOfBytes);
  });
}

vlog_op* vlog_replica_status(vlog_replica* replica) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (replica == nullptr) return Missing("replica");
    return BeginOnReplica(replica, Late::kNever, [](smr::Replica& open, const auto& state) {
      state->Finish(OutcomeOfStatus(open.status()));
    });
  });
}

vlog_op* vlog_replica_enable(vlog_replica* replica, uint32_t version) {
  return BeginReplicaTask(replica, [version](smr::Replica& open) { return open.Enable(version); });
}

vlog_op* vlog_replica_snapshot(vlog_replica* replica) {
  return BeginReplicaTask(replica, [](smr::Replica& open) { return open.MakeImage(); });
}

vlog_op* vlog_replica_close(vlog_replica* replica) { return CloseKept(replica); }

void vlog_replica_free(vlog_replica* replica) { FreeKept(replica); }

}  // extern "C"

}  // namespace vlog::c
