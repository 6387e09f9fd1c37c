// The HTTP interface of a directory or a cluster; see docs/develop/http.md.
//
// Only status 504 leaves it open whether a request takes effect. The gateway hands an append to a
// log a second time only after that log has said that it was not appended.
#ifndef VLOG_TOOLS_VLOG_SERVE_GATEWAY_H_
#define VLOG_TOOLS_VLOG_SERVE_GATEWAY_H_

#include <memory>
#include <set>
#include "vlog/serve/call.h"
#include "vlog/serve/handles.h"
#include "vlog/serve/health.h"

namespace vlog::cli::serve {

struct GatewayOptions {
  Access access;
  Duration timeout = std::chrono::seconds(10);
  size_t connections = 4096;
};

// Thread rule: the store's executor. Await Stop() before destroying it.
class Gateway {
 public:
  // The metrics outlive it.
  Gateway(Backend backend, GatewayOptions options, Metrics& metrics);

  void Serve(std::shared_ptr<env::HttpExchange> exchange);
  // Call it about once a second.
  void Tick();
  // Whether a request has found the store unavailable.
  [[nodiscard]] bool saw_outage() const { return saw_outage_; }
  // Answers the requests in flight, and ends the streams.
  Task<void> Stop();

 private:
  // The body of an append, which counts against the memory for bodies.
  struct Upload {
    size_t reserved = 0;
    std::vector<std::string> records;
  };

  Task<void> Run(std::unique_ptr<Call> call);
  Task<Status> Perform(Call* call, Upload* upload);
  Task<Status> ShowHealth(Call* call);
  Task<Status> ShowMetrics(Call* call);
  Task<Status> List(Call* call);
  Task<Status> Create(Call* call);
  Task<Status> Delete(Call* call, Handle* handle);
  Task<Status> Read(Call* call, Handle* handle);
  // In appends.cc.
  Task<Status> Receive(Call* call, size_t record_bytes, Upload* upload);
  Task<Status> Append(Call* call, Handle* handle, Upload* upload);
  void Reserve(Upload* upload, size_t bytes);

  // Starts the timeout of a step. Fails if the client has its answer already.
  Status Limit(Call* call, bool has_effect);

  virtuallog::LogStore& store_;
  async::Scheduler& scheduler_;
  const GatewayOptions options_;
  Metrics& metrics_;
  Health health_;
  Handles handles_;
  std::set<Call*> calls_;
  size_t followers_ = 0;
  size_t lists_ = 0;
  size_t body_bytes_ = 0;
  async::Event freed_;
  bool stopping_ = false;
  bool saw_outage_ = false;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_GATEWAY_H_
