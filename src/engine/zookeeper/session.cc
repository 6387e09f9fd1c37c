#include "engine/zookeeper/session.h"

#include <boost/asio/post.hpp>

#include "absl/strings/str_join.h"
#include "env/real/quiet_thread.h"

namespace vlog::engine::zookeeper {

struct Session::Inbox : std::enable_shared_from_this<Inbox> {
  // Any thread. The work is dropped if the session is gone by then.
  void Post(absl::AnyInvocable<void(Session&)> work) {
    boost::asio::post(executor, [self = shared_from_this(), work = std::move(work)]() mutable {
      if (self->session != nullptr) work(*self->session);
    });
  }
  boost::asio::any_io_executor executor;
  Session* session = nullptr;  // belongs to the executor
};

struct Session::Call {
  Inbox* inbox = nullptr;
  Request request;
  Reply reply;
  std::vector<zoo_op_result_t> results;
  std::function<void(Reply)> done;  // on the executor
};

namespace {

constexpr Duration kInitPause = std::chrono::milliseconds(100);
constexpr Duration kWakeAfter = std::chrono::milliseconds(100);

// On the library's thread, which has owned the call since it was sent.
template <typename Fill>
void Complete(int code, const void* data, Fill fill) {
  std::unique_ptr<Session::Call> call(static_cast<Session::Call*>(const_cast<void*>(data)));
  call->reply.code = code;
  fill(*call);
  Session::Inbox* inbox = call->inbox;
  inbox->Post([call = std::move(call)](Session&) { call->done(std::move(call->reply)); });
}

void OnMulti(int code, const void* data) {
  Complete(code, data, [](Session::Call& call) {
    size_t& failed = call.reply.failed;
    while (failed + 1 < call.results.size() && call.results[failed].err == ZOK) ++failed;
  });
}

void OnData(int code, const char* value, int size, const Stat* stat, const void* data) {
  Complete(code, data, [&](Session::Call& call) {
    if (code != ZOK) return;
    call.reply.entry.version = static_cast<uint64_t>(stat->version) + 1;
    if (size > 0) call.reply.entry.value.assign(value, static_cast<size_t>(size));
  });
}

void OnChildren(int code, const String_vector* names, const void* data) {
  Complete(code, data, [&](Session::Call& call) {
    if (code == ZOK) call.reply.children.assign(names->data, names->data + names->count);
  });
}

void OnExists(int code, const Stat*, const void* data) {
  Complete(code, data, [](Session::Call&) {});
}

// It points into `from`.
zoo_op_t Prepare(const Operation& from, const ACL_vector* acl) {
  zoo_op_t to = {};
  const char* path = from.path.c_str();
  int size = static_cast<int>(from.data.size());
  switch (from.what) {
    case Operation::What::kCheck:
      zoo_check_op_init(&to, path, from.version);
      break;
    case Operation::What::kCreate:
      zoo_create_op_init(&to, path, from.data.data(), size, acl, ZOO_PERSISTENT, nullptr, 0);
      break;
    case Operation::What::kSet:
      zoo_set_op_init(&to, path, from.data.data(), size, from.version, nullptr);
      break;
    case Operation::What::kDelete:
      zoo_delete_op_init(&to, path, from.version);
      break;
  }
  return to;
}

}  // namespace

Session::Session(env::Env& env, Location location)
    : scheduler_(env.scheduler()),
      location_(std::move(location)),
      inbox_(std::make_shared<Inbox>()),
      changed_(scheduler_) {
  inbox_->executor = scheduler_.executor();
  inbox_->session = this;
}

Session::~Session() {
  inbox_->session = nullptr;
  Close();
}

void Session::Close() {
  closed_ = true;
  // It waits for the library's threads, which end the calls in flight.
  if (handle_ != nullptr) zookeeper_close(std::exchange(handle_, nullptr));
  changed_.NotifyAll();
}

// Leaves no handle if no host name resolves.
void Session::Connect() {
  auto watcher = [](zhandle_t*, int type, int, const char* path, void* inbox) {
    static_cast<Inbox*>(inbox)->Post([type, text = std::string(path == nullptr ? "" : path)](
                                         Session& session) { session.OnEvent(type, text); });
  };
  if (handle_ != nullptr) zookeeper_close(handle_);
  ++connections_;
  announced_ = false;
  needs_login_ = !location_.user.empty();
  int session_millis = static_cast<int>(2 * location_.timeout / std::chrono::milliseconds(1));
  env::BlockedSignals quiet;
  handle_ = zookeeper_init2(absl::StrJoin(location_.members, ",").c_str(), watcher, session_millis,
                            nullptr, inbox_.get(), 0, [](const char*) {});
}

// The library refuses a login between attempts to connect. Once it has accepted one, it sends it
// first on each connection. A wrong password shows as a missing permission.
bool Session::LogIn() {
  if (!needs_login_) return true;
  std::string login = location_.user + ":" + location_.password;
  int size = static_cast<int>(login.size());
  needs_login_ = zoo_add_auth(handle_, "digest", login.data(), size, nullptr, nullptr) != ZOK;
  return !needs_login_;
}

void Session::OnEvent(int type, const std::string& path) {
  if (type != ZOO_SESSION_EVENT) return Arm(path);
  ++connections_;
  changed_.NotifyAll();
  if (handle_ == nullptr) return;
  if (is_unrecoverable(handle_) != ZOK) return Connect();
  announced_ = zoo_state(handle_) == ZOO_CONNECTED_STATE && LogIn();
  if (!announced_) return;
  for (auto it = watches_.begin(); it != watches_.end();) {
    std::string watched = it->first;
    Arm(watched);
    it = watches_.upper_bound(watched);
  }
}

void Session::Hint(const std::string& path) {
  for (auto [it, end] = watches_.equal_range(path); it != end;) {
    auto hint = it->second.lock();
    if (hint != nullptr) (*hint)();
    it = hint == nullptr ? watches_.erase(it) : std::next(it);
  }
}

// A watch fires once. The hint follows the new one, so that no change falls between them.
void Session::Arm(const std::string& path) {
  std::erase_if(watches_, [](const auto& each) { return each.second.expired(); });
  if (handle_ == nullptr || !watches_.contains(path)) return;
  auto call = std::make_unique<Call>();
  call->inbox = inbox_.get();
  call->done = [this, path](const Reply&) { Hint(path); };
  if (zoo_aexists(handle_, path.c_str(), 1, OnExists, call.get()) == ZOK) (void)call.release();
}

std::shared_ptr<void> Session::Watch(std::string path, std::function<void()> hint) {
  auto watch = std::make_shared<std::function<void()>>(std::move(hint));
  watches_.emplace(path, watch);
  Arm(path);
  return watch;
}

int Session::Start(std::unique_ptr<Call> call) {
  const Request& request = call->request;
  int code = ZOK;
  if (request.what == Request::What::kGet) {
    code = zoo_aget(handle_, request.path.c_str(), 0, OnData, call.get());
  } else if (request.what == Request::What::kChildren) {
    code = zoo_aget_children(handle_, request.path.c_str(), 0, OnChildren, call.get());
  } else if (request.what == Request::What::kOverwrite) {
    code = zoo_aset(handle_, request.path.c_str(), request.data.data(),
                    static_cast<int>(request.data.size()), -1, OnExists, call.get());
  } else {
    std::vector<zoo_op_t> operations;
    const ACL_vector* acl = location_.user.empty() ? &ZOO_OPEN_ACL_UNSAFE : &ZOO_CREATOR_ALL_ACL;
    for (const Operation& each : request.operations) operations.push_back(Prepare(each, acl));
    call->results.resize(operations.size());
    code = zoo_amulti(handle_, static_cast<int>(operations.size()), operations.data(),
                      call->results.data(), OnMulti, call.get());
  }
  if (code == ZOK) (void)call.release();
  return code;
}

// Servers with the bug ZOOKEEPER-4537 can overlook a request or its commit until the next one
// arrives, and the library sends no pings while it waits for a reply.
void Session::WakeServer() {
  if (handle_ == nullptr || !announced_ || scheduler_.Now() < next_wake_) return;
  next_wake_ = scheduler_.Now() + kWakeAfter;
  auto ignore = [](int, const Stat*, const void*) {};
  (void)zoo_aexists(handle_, "/", 0, ignore, nullptr);
}

Task<Status> Session::AwaitConnection() {
  Instant deadline = scheduler_.Now() + location_.timeout;
  while (handle_ == nullptr || zoo_state(handle_) != ZOO_CONNECTED_STATE || !announced_) {
    if (closed_) co_return absl::UnavailableError("the ZooKeeper client is closed");
    if (scheduler_.Now() >= deadline) {
      // Servers that were restored refuse a session that has seen later writes, for ever. A new
      // one is let in, and its reads then show the loss.
      if (std::exchange(served_, false)) Connect();
      co_return absl::UnavailableError("no ZooKeeper server with a quorum is reachable at " +
                                       absl::StrJoin(location_.members, ", "));
    }
    if (handle_ == nullptr) Connect();
    Status waited = co_await changed_.Wait(std::min(deadline, scheduler_.Now() + kInitPause));
    if (absl::IsCancelled(waited)) co_return waited;
  }
  served_ = true;
  co_return absl::OkStatus();
}

Task<StatusOr<std::vector<Reply>>> Session::Send(std::vector<Request> requests) {
  Status connected = co_await AwaitConnection();
  VLOG_CO_RETURN_IF_ERROR(connected);
  struct Replies {
    explicit Replies(async::Scheduler& scheduler) : complete(scheduler) {}
    std::vector<Reply> all;
    async::Event complete;
  };
  auto replies = std::make_shared<Replies>(scheduler_);
  uint64_t connection = connections_;
  size_t count = requests.size();
  for (Request& request : requests) {
    auto call = std::make_unique<Call>();
    call->inbox = inbox_.get();
    call->request = std::move(request);
    call->done = [weak = std::weak_ptr(replies), count](Reply reply) {
      std::shared_ptr<Replies> waiting = weak.lock();
      if (waiting == nullptr) return;
      waiting->all.push_back(std::move(reply));  // they come in order
      if (waiting->all.size() == count) waiting->complete.NotifyAll();
    };
    int code = Start(std::move(call));
    if (code != ZOK) co_return absl::UnknownError(std::string("ZooKeeper: ") + zerror(code));
  }
  for (Instant deadline = scheduler_.Now() + location_.timeout;;) {
    Instant until = std::min(deadline, scheduler_.Now() + kWakeAfter);
    Status waited = co_await replies->complete.Wait(until);
    if (absl::IsCancelled(waited)) co_return waited;
    if (replies->all.size() == count) break;
    if (scheduler_.Now() >= deadline)
      co_return absl::UnknownError("ZooKeeper did not answer in time; it may have no quorum");
    WakeServer();
  }
  if (connection != connections_)
    co_return absl::UnknownError("the connection to ZooKeeper was lost");
  co_return std::move(replies->all);
}

}  // namespace vlog::engine::zookeeper
