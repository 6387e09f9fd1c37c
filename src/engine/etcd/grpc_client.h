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

// It is called without a token.
inline constexpr char kLoginMethod[] = "/etcdserverpb.Auth/Authenticate";

// It stays with one member until a call to it fails. It outlives its tasks, and the location
// outlives it.
class GrpcClient {
 public:
  GrpcClient(env::Env& env, const Location& location);
  GrpcClient(const GrpcClient&) = delete;
  GrpcClient& operator=(const GrpcClient&) = delete;
  ~GrpcClient();

  // kUnavailable: it was not sent. kUnknown: it was, and has no reply. Other codes are the
  // server's.
  Task<StatusOr<std::string>> Call(std::string method, std::string request);
  // To one member, without waiting for it to come up.
  Task<StatusOr<std::string>> CallMember(size_t member, std::string method, std::string request);
  // Sends `request` on a stream, and on a new one whenever that ends. Runs `replied` for each
  // reply, until the result is destroyed. If that returns false, the stream is ended.
  std::shared_ptr<void> Subscribe(std::string method, std::string request,
                                  std::function<bool(const std::string&)> replied);
  // Sent with the calls from now on.
  void set_token(std::string token) { token_ = std::move(token); }
  void Close();

 private:
  struct Exchange;
  struct Subscription;
  using Done = absl::AnyInvocable<void(bool ok)>;

  void OpenChannels(const Location& location);
  void ReloadCertificates();
  Task<Status> AwaitConnection();
  Task<Status> WhyUnreachable();
  void Avoid(size_t member);
  std::shared_ptr<Exchange> NewExchange(size_t member, bool with_token = true);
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
  const Location& location_;
  grpc::CompletionQueue queue_;
  std::vector<std::shared_ptr<grpc::Channel>> channels_;
  size_t member_ = 0;
  std::set<Operation*> operations_;  // in the queue
  std::string pem_;                  // that the channels use
  Instant reloaded_at_;
  std::string token_;
  bool polling_ = false;
  bool connected_ = false;  // ever
  bool closed_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // for timers
  std::unique_ptr<env::Worker> worker_;                     // waits for the queue
};

}  // namespace vlog::engine::etcd

#endif  // VLOG_ENGINE_ETCD_GRPC_CLIENT_H_
