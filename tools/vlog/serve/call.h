// One request in a coroutine: its body, its answer and its timeout.
#ifndef VLOG_TOOLS_VLOG_SERVE_CALL_H_
#define VLOG_TOOLS_VLOG_SERVE_CALL_H_

#include <functional>
#include <memory>
#include "async/scheduler.h"
#include "vlog/serve/metrics.h"
#include "vlog/serve/request.h"

namespace vlog::cli::serve {

// Each call gets at most one answer; later ones are dropped. Thread rule: the scheduler's executor.
class Call {
 public:
  Call(async::Scheduler& scheduler, Metrics& metrics, std::shared_ptr<env::HttpExchange> exchange,
       Order asked, Headers headers);
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call();

  // At `deadline` the client gets `why`, while the work goes on.
  void FailAt(Instant deadline, Status why);
  // Instead of that, `expire` runs.
  void RunAt(Instant deadline, async::Work expire);
  void StopTimer();
  [[nodiscard]] bool answered() const { return exchange_ == nullptr; }
  [[nodiscard]] bool streams() const { return streams_; }
  // Ends the wait for the client's body or for its reading, if there is one.
  void Interrupt();

  Task<StatusOr<std::string>> ReadBody(size_t most);
  Task<Status> Respond(env::HttpResponse response);
  Task<Status> Fail(Status why) { return Respond(ResponseTo(why)); }
  Task<Status> RespondEmpty() { return Respond({204, "", ""}); }
  // As Fail(), without waiting for the client.
  void Refuse(const Status& why);
  Task<Status> Begin(env::HttpResponse response);
  // An empty piece ends the answer.
  Task<Status> Write(std::string piece);

  const Order order;
  const std::optional<uint64_t> length;  // of the body, if it was announced
  // HTTP/1.0 over TLS. Only a Content-Length shows a cut there, because nginx and Python take a
  // reset for the end of the stream.
  const bool needs_length;

 private:
  [[nodiscard]] env::HttpResponse ResponseTo(const Status& why) const;
  // Adds the common headers, and counts the response.
  env::HttpResponse Prepare(env::HttpResponse response);
  // Runs one operation of the exchange.
  Task<Status> Await(std::function<void(env::HttpExchange&, env::HttpExchange::Done)> start,
                     bool last);

  async::Scheduler& scheduler_;
  Metrics& metrics_;
  const Instant began_ = scheduler_.Now();
  std::shared_ptr<env::HttpExchange> exchange_;
  const Headers headers_;
  const bool event_source_;
  async::TimerId timer_ = 0;
  bool streams_ = false;
  bool waits_ = false;
};

inline constexpr char kEventStream[] = "text/event-stream; charset=utf-8";
// Begins a stream of events: a browser reconnects after a second.
inline constexpr char kRetryField[] = "retry: 1000\n";
std::string ProblemEvent(const Status& why);

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_CALL_H_
