#include "c/callback_machine.h"

#include <algorithm>
#include <cstring>
#include <stdexcept>
#include <utility>
#include <vector>

struct vlog_buffer {
  std::string bytes;
  vlog::smr::Rows* rows = nullptr;  // only in `open`
  int error = VLOG_OK;              // of a call that was to add something
};

struct vlog_snapshot {
  vlog::smr::Image& image;
  mutable std::string piece = {};
};

namespace vlog::c {
namespace {

class SavedState final : public smr::Image {
 public:
  explicit SavedState(StatusOr<std::string> saved) : rest_(std::move(saved)) {}
  StatusOr<std::string> Next() override { return std::exchange(rest_, std::string()); }

 private:
  StatusOr<std::string> rest_;
};

bool AllOrNone(std::initializer_list<vlog_callback> callbacks) {
  return std::ranges::count(callbacks, nullptr) % std::ssize(callbacks) == 0;
}

template <typename Add>
int AddToBuffer(vlog_buffer* buffer, const void* data, size_t size, Add add) {
  if (buffer == nullptr) return VLOG_INVALID_ARGUMENT;
  const int code = Run(nullptr, [&] {
    if (data == nullptr && size != 0) return Missing("data");
    return add(std::string_view(static_cast<const char*>(data), size));
  });
  if (code != VLOG_OK) buffer->error = code;
  return code;
}

}  // namespace

StatusOr<vlog_machine> TakeMachine(const vlog_machine* machine) {
  constexpr size_t kFirst = offsetof(vlog_machine, known_version) + sizeof(uint64_t);
  if (machine == nullptr) return Missing("machine");
  StatusOr<vlog_machine> taken = TakeStruct(machine, kFirst, "vlog_machine");
  VLOG_RETURN_IF_ERROR(taken);
  if (taken->apply == nullptr ||
      (taken->freeze == nullptr && (taken->save == nullptr || taken->restore == nullptr))) {
    return absl::InvalidArgumentError(
        "a state machine needs apply, save and restore callbacks in its vlog_machine");
  }
  if ((taken->wakes == nullptr) != (taken->tick == nullptr))
    return absl::InvalidArgumentError(
        "a state machine with timers needs both wakes and tick callbacks in its vlog_machine");
  if (!AllOrNone({taken->open, taken->commit, taken->persist}))
    return absl::InvalidArgumentError(
        "a state machine with a store needs open, commit and persist callbacks in its "
        "vlog_machine");
  if (!AllOrNone({taken->freeze, taken->next, taken->release, taken->load}))
    return absl::InvalidArgumentError(
        "streamed snapshots need freeze, next, release and load callbacks in the vlog_machine");
  if ((taken->flags & ~uint64_t{VLOG_NOT_COMPARABLE}) != 0) return UnknownOption();
  if (taken->freeze_digest != nullptr && (taken->freeze == nullptr || taken->flags == 0))
    return absl::InvalidArgumentError(
        "a digest needs streamed snapshots that are declared not comparable");
  return taken;
}

class CallbackMachine::Stream final : public smr::Image {
 public:
  Stream(const CallbackMachine& machine, vlog_callback freeze)
      : machine_(machine), input_(machine.InputWith()), token_(machine.Call(freeze, input_)) {
    if (token_.ok()) input_ = machine.InputWith(*token_);
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  ~Stream() override {
    if (token_.ok()) machine_.Call(machine_.callbacks_.release, input_).IgnoreError();
  }
  StatusOr<std::string> Next() override {
    return token_.ok() ? machine_.Call(machine_.callbacks_.next, input_) : token_;
  }

 private:
  const CallbackMachine& machine_;
  vlog_input input_;  // with the version of the frozen state
  const StatusOr<std::string> token_;
};

vlog_input CallbackMachine::InputOf(const smr::Entry& entry) const {
  vlog_input input = {};
  input.data = entry.command.data();
  input.size = entry.command.size();
  input.lsn = entry.lsn.value();
  input.time_ms = entry.time.unix_millis;
  input.version = version();
  return input;
}

StatusOr<std::string> CallbackMachine::Call(vlog_callback callback, const vlog_input& input,
                                            smr::Rows* rows) const {
  vlog_buffer output{"", rows};
  const int code = callback(callbacks_.context, &input, &output);
  if (output.error == VLOG_INVALID_ARGUMENT)
    return absl::InvalidArgumentError(
        "a callback has output a null pointer, or a row outside of 'open'");
  if (output.error != VLOG_OK) return absl::ResourceExhaustedError("out of memory");
  if (code == 0) return std::move(output.bytes);
  return absl::InternalError(output.bytes.empty()
                                 ? "a callback of the state machine failed without a message"
                                 : output.bytes);
}

std::string CallbackMachine::Change(vlog_callback callback, const vlog_input& input) {
  if (callback == nullptr) return "";
  wakes_.reset();
  StatusOr<std::string> result = Call(callback, input);
  if (!result.ok()) throw std::runtime_error(Message(result.status()));
  (void)wakes();  // its error belongs to this entry
  return *std::move(result);
}

WallTime CallbackMachine::wakes() const {
  WallTime due{INT64_MAX};
  if (wakes_ || callbacks_.wakes == nullptr) return wakes_.value_or(due);
  const StatusOr<std::string> time = Call(callbacks_.wakes, InputWith());
  if (!time.ok()) throw std::runtime_error(Message(time.status()));
  if (!time->empty() && time->size() != sizeof(int64_t)) {
    throw std::runtime_error(
        "the callback 'wakes' must output one int64_t or nothing: the Unix time in ms of the "
        "state machine's next timer, if it has one");
  }
  std::memcpy(&due.unix_millis, time->data(), time->size());
  return wakes_.emplace(due);
}

void CallbackMachine::Rebased(Duration delta) {
  Change(callbacks_.rebased, InputOf({Lsn(), WallTime{delta / std::chrono::milliseconds(1)}, ""}));
}

void CallbackMachine::VersionEnabled(uint32_t before) {
  vlog_input input = InputWith();
  input.previous_version = before;
  Change(callbacks_.version_enabled, input);
}

StatusOr<std::string> CallbackMachine::Query(std::string_view query) {
  if (callbacks_.query == nullptr) return Missing("vlog_machine.query");
  return Call(callbacks_.query, InputWith(query));
}

std::unique_ptr<smr::Image> CallbackMachine::Freeze() {
  if (callbacks_.freeze != nullptr) return std::make_unique<Stream>(*this, callbacks_.freeze);
  return std::make_unique<SavedState>(Call(callbacks_.save, InputWith()));
}

std::unique_ptr<smr::Image> CallbackMachine::FreezeDigest() {
  if (callbacks_.freeze_digest == nullptr) return nullptr;
  return std::make_unique<Stream>(*this, callbacks_.freeze_digest);
}

Status CallbackMachine::Load(smr::Image& image) {
  wakes_.reset();
  if (callbacks_.load != nullptr) {
    vlog_snapshot snapshot{image};
    vlog_input input = InputWith();
    input.data = &snapshot;
    return Call(callbacks_.load, input).status();
  }
  for (std::string saved;;) {
    StatusOr<std::string> piece = image.Next();
    VLOG_RETURN_IF_ERROR(piece);
    if (piece->empty()) return Call(callbacks_.restore, InputWith(saved)).status();
    saved += *piece;
  }
}

StatusOr<smr::Rows> CallbackMachine::Open() {
  wakes_.reset();
  if (!has_durable_store()) return rows_;
  smr::Rows rows;
  const StatusOr<std::string> opened = Call(callbacks_.open, InputWith(), &rows);
  VLOG_RETURN_IF_ERROR(opened);
  return rows;
}

Status CallbackMachine::Commit(const smr::Rows& changed) {
  std::vector<vlog_row> rows;
  for (const auto& [name, value] : changed) {
    if (has_durable_store()) {
      rows.push_back({name.c_str(), value.data(), value.size()});
    } else if (value.empty()) {
      rows_.erase(name);
    } else {
      rows_[name] = value;
    }
  }
  if (!has_durable_store()) return absl::OkStatus();
  vlog_input input = InputWith();
  input.data = rows.data();
  input.size = rows.size();
  return Call(callbacks_.commit, input).status();
}

// It gets no version, because that belongs to the other thread.
Status CallbackMachine::Persist() {
  return has_durable_store() ? Call(callbacks_.persist, {}).status() : absl::OkStatus();
}

extern "C" {

int vlog_buffer_append(vlog_buffer* buffer, const void* data, size_t size) {
  return AddToBuffer(buffer, data, size, [=](std::string_view bytes) {
    buffer->bytes += bytes;
    return absl::OkStatus();
  });
}

int vlog_buffer_add_row(vlog_buffer* buffer, const char* name, const void* value, size_t size) {
  return AddToBuffer(buffer, value, size, [=](std::string_view bytes) {
    if (name == nullptr || buffer->rows == nullptr) return Missing("name");
    if (!bytes.empty()) (*buffer->rows)[name] = bytes;
    return absl::OkStatus();
  });
}

int vlog_snapshot_next(const vlog_snapshot* snapshot, const void** data, size_t* size,
                       vlog_error* error) {
  return Run(error, [=]() -> Status {
    if (snapshot == nullptr || data == nullptr || size == nullptr)
      return Missing("snapshot, data or size");
    *size = 0;
    StatusOr<std::string> piece = snapshot->image.Next();
    VLOG_RETURN_IF_ERROR(piece);
    snapshot->piece = *std::move(piece);
    *data = snapshot->piece.data();
    *size = snapshot->piece.size();
    return absl::OkStatus();
  });
}

}  // extern "C"

}  // namespace vlog::c
