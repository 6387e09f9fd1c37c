// A connection to a server that speaks Redis' protocol, for simulated clients.
#ifndef VLOG_SIM_WORKLOADS_REDIS_CLIENT_H_
#define VLOG_SIM_WORKLOADS_REDIS_CLIENT_H_

#include <memory>
#include <string>

#include "env/env.h"

namespace vlog::testing {

// Takes one whole answer off `heard`, from `at` on, and appends it to `shown` without line ends:
// "+OK", "$hello", "*2 $a :1". False: it is not all there yet.
bool TakeAnswer(const std::string& heard, size_t* at, std::string* shown);

// Thread rule: the Env's executor. The Env outlives it.
class RedisClient {
 public:
  // kUnavailable: nobody listens there.
  static Task<StatusOr<std::unique_ptr<RedisClient>>> Connect(env::Env& env, env::Address to);
  ~RedisClient() { connection_->Close(); }

  // Whatever has no answer by then never gets one: the connection ends.
  void CloseAt(Instant moment);
  // Whole lines, each a command.
  void Send(const std::string& lines);
  // The next answer, as TakeAnswer() shows it. kUnavailable: the connection has ended.
  // REQUIRES: one at a time.
  Task<StatusOr<std::string>> Hear();
  Task<StatusOr<std::string>> Ask(std::string line) {
    Send(line + "\r\n");
    return Hear();
  }

 private:
  RedisClient(env::Env& env, std::shared_ptr<env::Connection> connection)
      : env_(env), connection_(std::move(connection)) {}

  env::Env& env_;
  const std::shared_ptr<env::Connection> connection_;
  std::string heard_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_REDIS_CLIENT_H_
