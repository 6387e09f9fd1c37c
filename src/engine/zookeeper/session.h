// A session of libzookeeper whose replies and events arrive on the Env's executor. An expired
// session is replaced, because nothing depends on it.
#ifndef VLOG_ENGINE_ZOOKEEPER_SESSION_H_
#define VLOG_ENGINE_ZOOKEEPER_SESSION_H_

#define THREADED  // selects the interface of libzookeeper_mt
#include <zookeeper/zookeeper.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/event.h"
#include "engine/engine.h"

namespace vlog::engine::zookeeper {

struct Operation {
  enum class What { kCheck, kCreate, kSet, kDelete };
  What what;
  std::string path;
  int version = -1;  // -1: any
  std::string data = {};
};

struct Request {
  enum class What { kMulti, kGet, kChildren, kOverwrite };
  What what;
  std::string path = {};
  std::vector<Operation> operations = {};  // kMulti
  std::string data = {};                   // kOverwrite
};

struct Reply {
  int code = ZOK;
  size_t failed = 0;  // the operation of a multi that the code is of
  Entry entry;
  std::vector<std::string> children;
};

// It outlives its tasks.
class Session {
 public:
  Session(env::Env& env, Location location);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Sends the requests in a row, on one connection. kUnavailable: none was sent. kUnknown: a reply
  // is missing, or the connection has changed meanwhile.
  Task<StatusOr<std::vector<Reply>>> Send(std::vector<Request> requests);
  // As Engine::Watch().
  std::shared_ptr<void> Watch(std::string path, std::function<void()> hint);
  void Close();
  bool closed() const { return closed_; }

  // What the library's threads share with the executor.
  struct Inbox;
  struct Call;

 private:
  void Connect();
  bool LogIn();
  Task<Status> AwaitConnection();
  void OnEvent(int type, const std::string& path);
  void Arm(const std::string& path);
  void Hint(const std::string& path);
  int Start(std::unique_ptr<Call> call);
  void WakeServer();

  async::Scheduler& scheduler_;
  const Location location_;
  std::shared_ptr<Inbox> inbox_;
  zhandle_t* handle_ = nullptr;
  uint64_t connections_ = 0;  // counts the events of the session
  bool announced_ = false;    // the last of them has told of a connection
  bool served_ = false;       // requests were sent through this handle
  bool needs_login_ = false;  // no request is sent until this handle has it
  bool closed_ = false;
  Instant next_wake_;
  async::Event changed_;
  std::multimap<std::string, std::weak_ptr<std::function<void()>>> watches_;
};

}  // namespace vlog::engine::zookeeper

#endif  // VLOG_ENGINE_ZOOKEEPER_SESSION_H_
