// A store with one handle of each type, whose machines run a test's code inside their callbacks.
#ifndef VLOG_TESTS_INTEGRATION_CALLS_RIG_H_
#define VLOG_TESTS_INTEGRATION_CALLS_RIG_H_

#include <vlog_store.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <future>

#include "c/op.h"
#include "env/real/temp_directory.h"
#include "member/member.h"

namespace vlog::calls_test {

struct Hooked final : smr::SmallMachine {
  std::string Apply(const smr::Entry& entry) override {
    if (entry.command == "hook" && hook) hook();
    return std::to_string(++applied);
  }
  [[nodiscard]] std::string Save() const override { return "state"; }
  Status Restore(std::string_view /*saved*/) override { return absl::OkStatus(); }

  std::function<void()> hook;
  std::atomic<int> applied = 0;
};

struct OnThread final : smr::StoredMachine {
  std::string Apply(const smr::Entry& entry) override { return inner.Apply(entry); }
  std::unique_ptr<smr::Image> Freeze() override { return inner.Freeze(); }
  Status Load(smr::Image& image) override { return inner.Load(image); }
  StatusOr<smr::Rows> Open() override { return smr::Rows(); }
  Status Commit(const smr::Rows& /*changed*/) override { return absl::OkStatus(); }
  Status Persist() override { return absl::OkStatus(); }

  Hooked inner;
};

inline vlog_machine CallbacksOf(Hooked* machine) {
  auto apply = [](void* context, const vlog_input* input, vlog_buffer*) {
    static_cast<Hooked*>(context)->Apply(
        {{}, {}, {static_cast<const char*>(input->data), input->size}});
    return 0;
  };
  auto nothing = [](void*, const vlog_input*, vlog_buffer*) { return 0; };
  return {sizeof(vlog_machine), "", machine, apply, nothing, nothing, apply};
}

inline Status Finish(vlog_op* op) {
  vlog_error error = {};
  const int code = vlog_finish(op, nullptr, &error);
  return {static_cast<absl::StatusCode>(code), error.text};
}

template <typename Handle>
Handle* Take(vlog_op* op) {
  vlog_error error = {};
  void* handle = vlog_take(op, &error);
  if (handle == nullptr) throw std::runtime_error(error.text);
  return static_cast<Handle*>(handle);
}

// The C and the C++ handles share one store, which is a member of a cluster of two.
struct Rig {
  explicit Rig(bool in_memory, uint32_t timeout_ms) {
    const int port = std::stoi(std::getenv("FIRST_FREE_PORT"));
    MemberOptions other;
    other.id = 2;
    other.peers = absl::StrCat("1=127.0.0.1:", port, ",2=127.0.0.1:", port + 1);
    other.directory = folder.path() + "/2";
    other.init = true;
    other.settings = {{"logging.level", "error"}};
    auto starting = std::async(std::launch::async, [&] { return Member::Start(other); });
    const std::string directory = folder.path() + "/1";
    vlog_member_options own = {sizeof own, 1, other.peers.c_str(), directory.c_str()};
    own.flags = VLOG_INIT;
    vlog_store_options options = {sizeof options};
    options.timeout_ms = timeout_ms;
    c_store = Take<vlog_store>(vlog_store_member(&own, &options));
    peer = starting.get().value();
    store = std::make_unique<Member>(c_store->loop);
    log = store->OpenLog("log").value();
    lease = store->OpenLease("lease", std::chrono::minutes(5)).value();
    flows = store->OpenWorkflows("flows").value();
    smr::Machine& chosen = in_memory ? static_cast<smr::Machine&>(machine.inner) : machine;
    replica = store->OpenReplica("machine", chosen).value();
    c_log = Take<vlog_log>(vlog_store_log(c_store, "c", 0));
    const vlog_machine callbacks = CallbacksOf(&c_machine);
    c_replica = Take<vlog_replica>(vlog_replica_open(c_log, &callbacks));
  }
  ~Rig() {
    Finish(vlog_store_close(c_store, 0)).IgnoreError();
    vlog_replica_free(c_replica);
    vlog_close(c_log, nullptr);
    vlog_store_free(c_store);
  }

  env::TempDirectory folder;
  OnThread machine;
  OnThread spare;
  Hooked c_machine;
  Hooked c_spare;
  std::unique_ptr<Member> peer;
  std::unique_ptr<Member> store;
  std::unique_ptr<blocking::BlockingLog> log;
  std::unique_ptr<BlockingLease> lease;
  std::unique_ptr<Workflows> flows;
  std::unique_ptr<smr::BlockingReplica> replica;
  vlog_store* c_store = nullptr;
  vlog_log* c_log = nullptr;
  vlog_replica* c_replica = nullptr;
};

}  // namespace vlog::calls_test

#endif  // VLOG_TESTS_INTEGRATION_CALLS_RIG_H_
