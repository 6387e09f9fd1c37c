// The driver for Debian 12's libraft 0.15, with its own disk store (O_DIRECT and O_DSYNC). It
// departs from the defaults to the library's advantage: waiting commands share one raft_apply(),
// sockets get TCP_NODELAY, and snapshots are rarer.
#include <uv.h>
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include <deque>
#include <future>

#include "machine/driver.h"

namespace vlog::bench::machine {
namespace {

using Request = struct raft_apply;

constexpr size_t kBatchBytes = size_t{1} << 20;
constexpr size_t kKeptBytes = size_t{32} << 20;

void Check(int error) {
  if (error != 0) Fail(raft_strerror(error));
}

// The store needs a multiple of eight bytes.
raft_buffer CopyOf(std::string_view bytes) {
  const size_t size = (bytes.size() + 7) / 8 * 8;
  auto* copy = static_cast<char*>(raft_malloc(size));
  std::fill(std::ranges::copy(bytes, copy).out, copy + size, 0);
  return {copy, size};
}

struct Node {
  static Node& Of(void* data) { return *static_cast<Node*>(data); }

  void ProposeWaiting() {
    std::vector<raft_buffer> commands;
    {
      const std::lock_guard lock(mutex);
      commands.swap(waiting);
      std::ranges::move(callbacks, std::back_inserter(proposed));
      callbacks.clear();
    }
    const auto ended = [](Request* request, int error, void*) {
      const std::unique_ptr<Request> owned(request);
      Check(error);
    };
    for (size_t at = 0, count = 0; at < commands.size(); at += count) {
      count = std::min(commands.size() - at, kBatchBytes / commands[at].len + 1);
      Check(
          raft_apply(&server, std::make_unique<Request>().release(), &commands[at], count, ended));
    }
  }

  raft server{};
  Tally tally;
  std::atomic<int> leads = 0;
  std::deque<Applied> proposed;
  std::mutex mutex;  // of the next two
  std::vector<raft_buffer> waiting;
  std::vector<Applied> callbacks;
};

raft_fsm MachineOf(Node* node) {
  raft_fsm machine{};
  machine.version = 1;
  machine.data = node;
  machine.apply = [](raft_fsm* self, const raft_buffer* command, void** result) {
    Node& own = Node::Of(self->data);
    own.tally.Apply(command->base);
    *result = nullptr;
    if (own.proposed.empty()) return 0;
    own.proposed.front()();
    own.proposed.pop_front();
    return 0;
  };
  machine.snapshot = [](raft_fsm* self, raft_buffer** parts, unsigned* count) {
    *parts = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **parts = CopyOf(Node::Of(self->data).tally.Save());
    *count = 1;
    return 0;
  };
  machine.restore = [](raft_fsm* self, raft_buffer* saved) {
    Node::Of(self->data).tally.Restore({static_cast<char*>(saved->base), saved->len});
    raft_free(saved->base);
    return 0;
  };
  return machine;
}

void Start(const Setup& setup, raft* server) {
  raft_configuration members{};
  raft_configuration_init(&members);
  for (size_t i = 0; i < setup.addresses.size(); ++i)
    Check(raft_configuration_add(&members, i + 1, setup.addresses[i].c_str(), RAFT_VOTER));
  Check(raft_bootstrap(server, &members));
  const unsigned kept = kKeptBytes / (setup.size + 400);
  raft_set_snapshot_threshold(server, kept);
  raft_set_snapshot_trailing(server, kept);
  raft_set_pre_vote(server, true);
  Check(raft_start(server));
}

void Run(const Setup& setup) {
  Node node;
  uv_loop_t* loop = uv_default_loop();
  loop->data = &node;
  raft_fsm machine = MachineOf(&node);
  raft_uv_transport transport{};
  raft_io io{};
  Check(raft_uv_tcp_init(&transport, loop));
  Check(raft_uv_init(&io, loop, setup.directory.c_str(), &transport));
  raft_uv_set_connect_retry_delay(&io, 50);
  Check(raft_init(&node.server, &io, &machine, setup.id, setup.addresses.at(setup.id - 1).c_str()));
  Start(setup, &node.server);
  uv_async_t wake{};
  uv_async_t look{};
  uv_async_init(loop, &wake, [](uv_async_t* self) { Node::Of(self->loop->data).ProposeWaiting(); });
  uv_async_init(loop, &look, [](uv_async_t* self) {
    Node& own = Node::Of(self->loop->data);
    own.leads = raft_state(&own.server) == RAFT_LEADER ? 1 : 0;
    const auto no_delay = [](uv_handle_t* each, void*) {
      if (each->type == UV_TCP) uv_tcp_nodelay(static_cast<uv_tcp_t*>(static_cast<void*>(each)), 1);
    };
    uv_walk(self->loop, no_delay, nullptr);
  });
  const std::jthread thread([loop] { uv_run(loop, UV_RUN_DEFAULT); });
  const auto start = [&](std::string_view command, Applied applied) {
    const raft_buffer copy = CopyOf(command);
    {
      const std::lock_guard lock(node.mutex);
      node.waiting.push_back(copy);
      node.callbacks.push_back(std::move(applied));
    }
    uv_async_send(&wake);
  };
  const auto call = [&](std::string_view command) {
    const auto applied = std::make_shared<std::promise<void>>();
    start(command, [applied] { applied->set_value(); });
    applied->get_future().wait();
  };
  const auto leads = [&] {
    uv_async_send(&look);
    return node.leads.load();
  };
  Serve(setup, node.tally, {leads, call, start});
}

}  // namespace
}  // namespace vlog::bench::machine

int main(int argc, char** argv) {
  vlog::bench::machine::Run(vlog::bench::machine::Setup({argv, argv + argc}));
}
