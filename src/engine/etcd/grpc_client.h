// gRPC calls to one of several equivalent servers, completed on the Env's executor.
#ifndef VLOG_ENGINE_ETCD_GRPC_CLIENT_H_
#define VLOG_ENGINE_ETCD_GRPC_CLIENT_H_

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/engine.h"
#include "env/worker.h"

namespace vlog::engine::etcd {

// It stays with one member until a call to it fails. It outlives its tasks.
class GrpcClient {
 public:
  GrpcClient(env::Env& env, Location location);
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;
  ~GrpcClient();

  // kUnavailable: it was not sent. kUnknown: it was, and failed or has no reply.
  Task<StatusOr<std::string>> Call(std::string method, std::string request);
  // Sends `request` on a stream, and on a new one whenever that ends. Runs `replied` for each
  // reply, until the result is destroyed.
  std::shared_ptr<void> Subscribe(std::string method, std::string request,
                                  std::function<void()> replied);

 private:
  struct Exchange;
  struct Subscription;
  using Done = absl::AnyInvocable<void(bool ok)>;

  Task<Status> AwaitConnection(Instant deadline);
  void Avoid(size_t member);
  std::shared_ptr<Exchange> NewExchange();
  void Open(const std::weak_ptr<Subscription>& weak);
  void Receive(std::weak_ptr<Subscription> weak, std::shared_ptr<Exchange> exchange, bool ok);
  // The tag for an operation of `exchange`, which lives until `done` has run.
  void* Tag(std::shared_ptr<Exchange> exchange, Done done);
  void Poll();

  struct Operation {
    std::shared_ptr<Exchange> exchange;
    Done done;
  };

  async::Scheduler& scheduler_;
  const Location location_;
  grpc::CompletionQueue queue_;
  std::vector<std::shared_ptr<grpc::Channel>> channels_;
  size_t member_ = 0;
  std::set<Operation*> operations_;  // in the queue
  bool polling_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // for timers
  std::unique_ptr<env::Worker> worker_;                     // waits for the queue
};

}  // namespace vlog::engine::etcd

#endif  // VLOG_ENGINE_ETCD_GRPC_CLIENT_H_
