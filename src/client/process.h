// What a service needs of the world beside its logs: a clock, random numbers, sockets and a stop
// request. A service that uses nothing else does not depend on where it runs. It is optional, and a
// program may use Asio's own timers and sockets instead.
#ifndef VLOG_CLIENT_PROCESS_H_
#define VLOG_CLIENT_PROCESS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "async/task_group.h"
#include "client/cluster.h"

namespace vlog {

// A TCP connection without TLS. Its destructor closes it, and what was written is still sent for a
// second. One read and one write may be in flight. kUnavailable: the connection has ended.
class Socket {
 public:
  Socket(async::TaskGroup& tasks, std::shared_ptr<env::Connection> connection);  // for Process
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket();

  // Returns the next line without its "\n" or "\r\n". kResourceExhausted: it is longer than
  // `max_bytes`, and nothing was consumed.
  Task<StatusOr<std::string>> ReadLine(size_t max_bytes = 64 << 10);
  // Returns exactly this many bytes. Bound a length that the peer has sent before you pass it.
  Task<StatusOr<std::string>> Read(size_t bytes);
  // Waits while more than 64 KiB are unsent, and then queues `bytes`. OK does not mean that they
  // have arrived. kCancelled: they were not queued.
  Task<Status> Write(std::string bytes);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

class Acceptor {
 public:
  Acceptor(async::TaskGroup& tasks, std::shared_ptr<env::Listener> listener);  // for Process
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;
  ~Acceptor();  // stops listening

  // One call at a time. A cancelled call loses no connection.
  Task<StatusOr<std::unique_ptr<Socket>>> Accept();
  // "HOST:PORT", with the port that the system has chosen for the port 0.
  [[nodiscard]] std::string address() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// The waits of these three classes honour Asio's cancellation, and a cancelled read has consumed
// nothing. They go on working after Cluster::Close().
//
// Thread rule: everything on executor(), which must be serial. A process outlives its sockets and
// acceptors, and those outlive their calls. Await Close() before destroying it.
class Process {
 public:
  // kResourceExhausted: a thread for the library's helpers cannot start.
  static StatusOr<std::unique_ptr<Process>> New(boost::asio::any_io_executor executor);
  // The same on another world, which no cluster uses; for the simulator.
  explicit Process(std::shared_ptr<env::Env> env);

  [[nodiscard]] const boost::asio::any_io_executor& executor() const {
    return env_->scheduler().executor();
  }
  // Null until it is set. The caller owns it.
  [[nodiscard]] client::Cluster* cluster() const { return cluster_; }
  void set_cluster(client::Cluster* cluster) { cluster_ = cluster; }

  // The monotonic clock, from which the deadlines of all calls are computed.
  [[nodiscard]] Instant Now() const { return env_->scheduler().Now(); }
  [[nodiscard]] WallTime WallNow() const { return env_->WallNow(); }
  Task<Status> Sleep(Duration duration);
  // Uniform in [0, bound), and not for secrets. REQUIRES: bound > 0.
  uint64_t RandomBelow(uint64_t bound) { return env_->RandomBelow(bound); }

  // Addresses are "HOST:PORT". kAlreadyExists: the address is in use.
  Task<StatusOr<std::unique_ptr<Acceptor>>> Listen(std::string address);
  // kUnavailable: the connection was refused, or nothing answered within `timeout`.
  Task<StatusOr<std::unique_ptr<Socket>>> Connect(std::string address,
                                                  Duration timeout = std::chrono::seconds(5));

  // A stop request ends AwaitStop() and nothing else.
  void RequestStop();
  [[nodiscard]] bool stop_requested() const { return stop_requested_; }
  Task<Status> AwaitStop();

  // Starts a task, such as the handler of a connection. An exception that leaves it aborts the
  // program.
  void Spawn(Task<void> task) { tasks_.Spawn(std::move(task)); }
  // Waits for those tasks. It ignores cancellation, as Close() does.
  Task<void> Join();
  // Requests a stop, and waits until the tasks have ended by themselves. Later waits end with
  // kCancelled.
  Task<void> Close();

 private:
  const std::shared_ptr<env::Env> env_;
  client::Cluster* cluster_ = nullptr;
  bool stop_requested_ = false;
  std::map<uint64_t, std::weak_ptr<async::Event>> stop_waits_;
  uint64_t next_wait_ = 0;
  async::TaskGroup tasks_;
  async::TaskGroup io_;  // outlives the calls that were cancelled
};

}  // namespace vlog

#endif  // VLOG_CLIENT_PROCESS_H_
