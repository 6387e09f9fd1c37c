// vlog_store_*().
#include "c/op.h"
#include "client/home.h"
#include "embedded/home.h"
#include "engine/drivers/drivers.h"
#include "env/real/logging.h"
#include "member/home.h"

namespace vlog::c {
namespace {

struct StoreSettings {
  std::optional<Duration> patience;
  vlog_store_options given;
};

StatusOr<StoreSettings> TakeSettings(const vlog_store_options* options, bool of_directory) {
  constexpr size_t kFirst = offsetof(vlog_store_options, timeout_ms) + sizeof(uint64_t);
  StatusOr<vlog_store_options> taken = TakeStruct(options, kFirst, "vlog_store_options");
  VLOG_RETURN_IF_ERROR(taken);
  if (!of_directory && taken->segment_bytes != 0) {
    return absl::InvalidArgumentError(
        "segment_bytes applies only to directories; on nodes, set storage.segment_size");
  }
  StoreSettings settings{std::nullopt, *taken};
  if (taken->timeout_ms != 0) {
    settings.patience =
        std::chrono::milliseconds(std::min<uint64_t>(taken->timeout_ms, UINT32_MAX));
  }
  return settings;
}

vlog_op* BeginOpen(std::unique_ptr<blocking::StoreHome> home, std::optional<Duration> patience) {
  auto loop = std::make_shared<StoreLoop>(std::move(home), patience);
  auto state = std::make_shared<OpState>();
  loop->Open(std::nullopt, [state](const StatusOr<blocking::LogSession*>& opened) {
    if (!opened.ok()) return state->Finish(opened.status());
    Outcome outcome;
    outcome.make_handle = [](std::shared_ptr<StoreLoop> shared) {
      return new vlog_store{std::move(shared)};
    };
    state->Finish(std::move(outcome));
  });
  return NewOp(std::move(loop), state, /*interrupts=*/true);
}

vlog_op* BeginDelete(vlog_store* store, const char* name, bool force) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    if (name == nullptr) return Missing("name");
    const Op op = ops::DeleteLog(name);
    return BeginTask(store->loop, op, [loop = store->loop.get(), op, force] {
      return loop->DeleteLog(op.name, force, op.gate);
    });
  });
}

vlog_op* BeginClose(vlog_store* store, uint32_t wait_ms, uint64_t thread) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    auto state = std::make_shared<OpState>();
    state->needs = env::CallbackThreads::AllOf(store->loop.get());
    std::optional<Duration> wait;
    if (wait_ms != VLOG_FOR_EVER) wait = WaitOf(wait_ms);
    store->loop->Close(wait, thread, [state](const Status& closed) {
      if (!closed.ok()) return state->Finish(closed);
      state->Finish(Outcome());
    });
    return NewOp(store->loop, state, /*interrupts=*/true);
  });
}

StatusOr<MemberOptions> TakeMember(const vlog_member_options* given,
                                   const StoreSettings& settings) {
  constexpr size_t kFirst = offsetof(vlog_member_options, flags) + sizeof(uint64_t);
  if (given == nullptr) return Missing("member");
  StatusOr<vlog_member_options> taken = TakeStruct(given, kFirst, "vlog_member_options");
  VLOG_RETURN_IF_ERROR(taken);
  if ((taken->flags & ~uint64_t{VLOG_INIT | VLOG_REPLACE_DISK}) != 0) return UnknownOption();
  MemberOptions options;
  options.id = taken->id;
  options.peers = TextOr(taken->peers);
  options.directory = TextOr(taken->directory);
  options.certificates = TextOr(settings.given.certificates);
  options.client_name = TextOr(settings.given.client_name);
  options.http = TextOr(taken->http);
  options.init = (taken->flags & VLOG_INIT) != 0;
  options.replace_disk = (taken->flags & VLOG_REPLACE_DISK) != 0;
  options.patience = settings.patience;
  options.engine_driver = engine::Connect;
  options.archive_driver = ArchiveDriver();
  for (const char* const* pair = taken->settings; pair != nullptr && *pair != nullptr; pair += 2) {
    if (pair[1] == nullptr)
      return absl::InvalidArgumentError(
          "settings are pairs of names and values, but the last setting has no value");
    options.settings[pair[0]] = pair[1];
  }
  return options;
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

void vlog_set_log_callback(vlog_log_callback callback, void* context) {
  static_assert(static_cast<int>(Severity::kError) == VLOG_LEVEL_ERROR);
  Run(nullptr, [=] {
    LogCallback forward = [=](Severity severity, std::string_view line) {
      callback(context, static_cast<int>(severity), std::string(line).c_str());
    };
    SetLogCallback(callback == nullptr ? nullptr : std::move(forward));
    return absl::OkStatus();
  });
}

vlog_op* vlog_store_open(const char* directory, const vlog_store_options* options) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (directory == nullptr) return Missing("directory");
    if (*directory == '\0')
      return absl::InvalidArgumentError("the argument 'directory' is an empty string");
    StatusOr<StoreSettings> settings = TakeSettings(options, /*of_directory=*/true);
    VLOG_RETURN_IF_ERROR(settings);
    embedded::BlockingOptions home;
    home.archive_driver = ArchiveDriver();
    if (settings->given.segment_bytes != 0) home.segment_bytes = settings->given.segment_bytes;
    return BeginOpen(embedded::NewHome(directory, home), settings->patience);
  });
}

vlog_op* vlog_store_connect(const char* nodes, const vlog_store_options* options) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (nodes == nullptr) return Missing("nodes");
    StatusOr<StoreSettings> settings = TakeSettings(options, /*of_directory=*/false);
    VLOG_RETURN_IF_ERROR(settings);
    client::BlockingOptions home;
    home.patience = settings->patience;
    home.engine = {engine::Connect, TextOr(settings->given.engine_config)};
    client::Credentials& credentials = home.credentials.emplace(client::CredentialsOfEnvironment());
    if (settings->given.certificates != nullptr) credentials.folder = settings->given.certificates;
    if (settings->given.client_name != nullptr) credentials.name = settings->given.client_name;
    return BeginOpen(client::NewHome(nodes, home), settings->patience);
  });
}

vlog_op* vlog_store_member(const vlog_member_options* member, const vlog_store_options* options) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    StatusOr<StoreSettings> settings = TakeSettings(options, /*of_directory=*/false);
    VLOG_RETURN_IF_ERROR(settings);
    StatusOr<MemberOptions> taken = TakeMember(member, *settings);
    VLOG_RETURN_IF_ERROR(taken);
    return BeginOpen(member::NewHome(*std::move(taken)), settings->patience);
  });
}

vlog_op* vlog_store_wait(vlog_store* store) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    return BeginTask(store->loop, Late::kNever,
                     [loop = store->loop.get()] { return loop->AwaitEnd(); });
  });
}

vlog_op* vlog_store_flush(vlog_store* store, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    return BeginTask(store->loop, Late::kNever,
                     [loop = store->loop.get(), wait_ms] { return loop->Flush(WaitOf(wait_ms)); });
  });
}

vlog_op* vlog_store_close(vlog_store* store, uint32_t wait_ms) {
  return BeginClose(store, wait_ms, env::ThisThread());
}

vlog_op* vlog_store_close_later(vlog_store* store, uint32_t wait_ms) {
  return BeginClose(store, wait_ms, /*thread=*/0);
}

void vlog_store_free(vlog_store* store) {
  std::unique_ptr<vlog_store> owned(store);
  Run(nullptr, [store] {
    if (store != nullptr) store->loop->CloseOrBegin();
    return absl::OkStatus();
  });
}

int vlog_store_in_callback(const vlog_store* store) {
  return store != nullptr && env::IsCallbackThread(env::CallbackThreads::AllOf(store->loop.get()))
             ? 1
             : 0;
}

vlog_op* vlog_store_log(vlog_store* store, const char* name, uint32_t flags) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    if (name == nullptr) return Missing("name");
    if ((flags & ~uint32_t{VLOG_MUST_EXIST}) != 0) return UnknownOption();
    Op op = ops::OpenLog(name);
    auto open = [loop = store->loop.get(), op, flags](const auto&) {
      return loop->OpenLog(op.name, flags == 0 ? op.gate : nullptr);
    };
    return BeginTask<blocking::HeldSession>(
        store->loop, op, std::move(open), [](const blocking::HeldSession& session) {
          Outcome outcome;
          outcome.make_handle = [session](std::shared_ptr<StoreLoop> loop) {
            return new vlog_log{std::make_shared<blocking::BlockingLog>(std::move(loop),
                                                                        session.get(),
                                                                        /*owns_store=*/false)};
          };
          return outcome;
        });
  });
}

vlog_op* vlog_store_list(vlog_store* store) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    auto list = [loop = store->loop.get()](const auto&) { return loop->store().Logs(); };
    return BeginTask<std::vector<std::string>>(store->loop, ops::ListLogs(), list,
                                               [](const std::vector<std::string>& names) {
                                                 Outcome outcome;
                                                 for (const std::string& name : names)
                                                   outcome.records.Add(name);
                                                 return outcome;
                                               });
  });
}

vlog_op* vlog_store_delete(vlog_store* store, const char* name) {
  return BeginDelete(store, name, /*force=*/false);
}

vlog_op* vlog_store_force_delete(vlog_store* store, const char* name) {
  return BeginDelete(store, name, /*force=*/true);
}

}  // extern "C"

}  // namespace vlog::c
