#include "engine/zookeeper/zookeeper_engine.h"

#include <algorithm>
#include <set>

#include "engine/zookeeper/session.h"
#include "env/retry.h"

namespace vlog::engine {
namespace {

using zookeeper::Operation;
using zookeeper::Reply;
using zookeeper::Request;

std::string ParentOf(const std::string& path) { return path.substr(0, path.rfind('/')); }

Request Single(Operation::What what, std::string path) {
  return {Request::What::kMulti, "", {{what, std::move(path)}}};
}

std::string TextOf(int code) { return std::string("ZooKeeper: ") + zerror(code); }

Status NoAuth() {
  return absl::PermissionDeniedError(
      "ZooKeeper refuses access to the prefix; check user and password in the engine "
      "configuration file");
}

// The C library has no name for this code.
constexpr int kQuotaExceeded = -125;

Status OverQuota() {
  return absl::ResourceExhaustedError(
      "ZooKeeper: Quota has exceeded; raise the hard limit of the prefix with 'setquota', or trim "
      "the logs");
}

class ZooKeeperEngine final : public Engine {
 public:
  ZooKeeperEngine(env::Env& env, Location where)
      : Engine(std::move(where)),
        env_(env),
        prefix_(location().prefix),
        session_(env, location()) {}

  Task<Status> Commit(Transaction transaction) override {
    Status fits = CheckSize(transaction);
    VLOG_CO_RETURN_IF_ERROR(fits);
    std::vector<Request> multi(1, MultiOf(std::move(transaction)));
    for (;;) {
      StatusOr<std::vector<Reply>> replies = co_await session_.Send(multi);
      VLOG_CO_RETURN_IF_ERROR(replies);
      int code = replies->front().code;
      if (code == ZOK) co_return absl::OkStatus();
      if (code == ZNOAUTH) co_return NoAuth();
      if (code == kQuotaExceeded) co_return OverQuota();
      if (code != ZNONODE && code != ZNODEEXISTS && code != ZBADVERSION) {
        co_return absl::UnknownError(TextOf(code));
      }
      const Operation& failed = multi[0].operations[replies->front().failed];
      if (code != ZNONODE || failed.what != Operation::What::kCreate) {
        co_return absl::AbortedError("transaction conflict: a key has changed");
      }
      // Only the folder was missing, and nothing was written.
      Status made = co_await MakeFolder(ParentOf(failed.path));
      VLOG_CO_RETURN_IF_ERROR(made);
    }
  }

  Task<StatusOr<std::vector<Entry>>> Get(std::vector<std::string> keys) override {
    std::vector<Request> requests(1, Barrier());
    for (const std::string& key : keys) requests.push_back({Request::What::kGet, PathOf(key)});
    StatusOr<std::vector<Reply>> replies = co_await Run(std::move(requests));
    VLOG_CO_RETURN_IF_ERROR(replies);
    std::vector<Entry> entries;
    for (size_t i = 1; i < replies->size(); ++i) entries.push_back(std::move((*replies)[i].entry));
    co_return entries;
  }

  Task<StatusOr<std::vector<std::string>>> List(std::string folder) override {
    std::vector<Request> requests = {Barrier(),
                                     {Request::What::kChildren, ParentOf(PathOf(folder))}};
    StatusOr<std::vector<Reply>> replies = co_await Run(std::move(requests));
    VLOG_CO_RETURN_IF_ERROR(replies);
    std::ranges::sort(replies->back().children);
    co_return std::move(replies->back().children);
  }

  // Folders go with their last key.
  Task<Status> Delete(std::vector<std::string> keys) override {
    std::vector<Request> requests;
    std::set<std::string> folders;
    for (const std::string& key : keys) {
      requests.push_back(Single(Operation::What::kDelete, PathOf(key)));
      folders.insert(ParentOf(PathOf(key)));
    }
    folders.erase(prefix_);
    for (const std::string& each : folders)
      requests.push_back(Single(Operation::What::kDelete, each));
    if (requests.empty()) co_return absl::OkStatus();
    StatusOr<std::vector<Reply>> replies = co_await Run(std::move(requests));
    co_return replies.status();
  }

  std::shared_ptr<void> Watch(std::string key, std::function<void()> hint) override {
    return session_.Watch(PathOf(key), std::move(hint));
  }

  // A member grants a session only while it has a quorum.
  Task<Health> Inspect() override {
    Health health;
    for (const std::string& address : location().members) {
      Location one = location();
      one.members = {address};
      zookeeper::Session session(env_, std::move(one));
      std::vector<Request> barrier(1, Barrier());
      StatusOr<std::vector<Reply>> replies = co_await session.Send(std::move(barrier));
      health.members.push_back({address, replies.status()});
    }
    co_return health;
  }

  Task<Status> Overwrite(std::string key, std::string value) override {
    std::vector<Request> set(1, {Request::What::kOverwrite, PathOf(key), {}, std::move(value)});
    StatusOr<std::vector<Reply>> replies = co_await session_.Send(std::move(set));
    VLOG_CO_RETURN_IF_ERROR(replies);
    int code = replies->front().code;
    co_return code == ZOK ? absl::OkStatus() : absl::UnknownError(TextOf(code));
  }

  void Close() override { session_.Close(); }

 private:
  // A write that changes nothing. A leader that has lost its quorum still answers `sync`.
  Request Barrier() const { return Single(Operation::What::kCheck, prefix_); }

  // From the inside out, because the user may have no permission on the folders above.
  Task<Status> MakeFolder(std::string path) {
    for (; !path.empty(); path = ParentOf(path)) {
      std::vector<Request> create(1, Single(Operation::What::kCreate, path));
      StatusOr<std::vector<Reply>> replies = co_await Run(std::move(create));
      if (!replies.ok() || replies->front().code != ZNONODE) co_return replies.status();
    }
    co_return absl::OkStatus();
  }

  std::string PathOf(std::string key) const {
    size_t last = key.rfind('/');
    if (last == std::string::npos) return prefix_ + "/" + key;
    std::ranges::replace(key, '/', ':');
    return prefix_ + "/" + key.insert(last + 1, "/");
  }

  // A znode's version starts at 0, and only a creation can check that it is absent.
  Request MultiOf(Transaction transaction) const {
    Request multi = {Request::What::kMulti};
    std::vector<Operation>& all = multi.operations;
    for (const Check& check : transaction.checks) {
      int version = static_cast<int>(check.version) - 1;
      auto what = version < 0 ? Operation::What::kCreate : Operation::What::kCheck;
      all.push_back({what, PathOf(check.key), version});
      if (version < 0) all.push_back({Operation::What::kDelete, PathOf(check.key)});
    }
    for (Put& put : transaction.puts) {
      int version = static_cast<int>(put.version) - 1;
      auto what = version < 0 ? Operation::What::kCreate : Operation::What::kSet;
      all.push_back({what, PathOf(put.key), version, std::move(put.value)});
    }
    return multi;
  }

  // For requests that may be repeated, and that may find their znode present or absent.
  Task<StatusOr<std::vector<Reply>>> Run(std::vector<Request> requests) {
    Instant deadline = env_.scheduler().Now() + location().patience();
    for (env::Retry retry(env_);;) {
      StatusOr<std::vector<Reply>> replies = co_await session_.Send(requests);
      Status done = replies.status();
      for (size_t i = 0; done.ok() && i < replies->size(); ++i) {
        int code = (*replies)[i].code;
        if (code == ZOK || code == ZNONODE || code == ZNODEEXISTS || code == ZNOTEMPTY) continue;
        if (code == kQuotaExceeded) co_return OverQuota();
        done = code == ZNOAUTH ? NoAuth() : absl::UnknownError(TextOf(code));
      }
      if (done.ok()) co_return replies;
      // The library may be waiting for a member that is frozen.
      if (!env::IsTransient(done) || session_.closed()) co_return done;
      const bool again = co_await retry.After(done, deadline);
      if (!again) co_return absl::UnavailableError(Message(done));
    }
  }

  env::Env& env_;
  const std::string prefix_;
  zookeeper::Session session_;
};

}  // namespace

std::unique_ptr<Engine> NewZooKeeperEngine(env::Env& env, Location location) {
  return std::make_unique<ZooKeeperEngine>(env, std::move(location));
}

}  // namespace vlog::engine
