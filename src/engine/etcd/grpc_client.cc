#include "engine/etcd/grpc_client.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::engine::etcd {
namespace {

constexpr Duration kConnectPoll = std::chrono::milliseconds(50);
constexpr Duration kConnectPatience = std::chrono::milliseconds(500);  // with one member
constexpr Duration kReloadEvery = std::chrono::seconds(1);
constexpr Duration kResubscribe = std::chrono::milliseconds(100);

gpr_timespec TimeSpan(std::chrono::nanoseconds time) {
  return gpr_time_from_nanos(time.count(), GPR_TIMESPAN);
}

grpc::ByteBuffer BufferOf(const std::string& message) {
  grpc::Slice slice(message);
  return grpc::ByteBuffer(&slice, 1);
}

std::string TextOf(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  std::string text;
  text.reserve(buffer.Length());
  if (!buffer.Dump(&slices).ok()) return text;
  for (const grpc::Slice& slice : slices) text.append(slice.begin(), slice.end());
  return text;
}

Status ClientClosed() { return absl::UnavailableError("the etcd client is closed"); }

Status ErrorOf(const grpc::Status& status) {
  std::string text = status.error_message();
  constexpr std::string_view kCause = "last error: ";
  if (size_t at = text.find(kCause); at != std::string::npos) text.erase(0, at + kCause.size());
  switch (status.error_code()) {
    case grpc::INVALID_ARGUMENT:
    case grpc::FAILED_PRECONDITION:
    case grpc::OUT_OF_RANGE:
    case grpc::PERMISSION_DENIED:
    case grpc::RESOURCE_EXHAUSTED:
    case grpc::UNAUTHENTICATED:
      return Status(static_cast<absl::StatusCode>(status.error_code()), text);
    case grpc::DEADLINE_EXCEEDED:
      return absl::UnknownError("the request timed out; etcd may have no quorum");
    default:
      return absl::UnknownError(text);
  }
}

}  // namespace

struct GrpcClient::Exchange {
  size_t member = 0;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> call;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream;
  grpc::ByteBuffer reply;
  grpc::Status status;
};

struct GrpcClient::Subscription {
  ~Subscription() {
    if (auto running = exchange.lock()) running->context.TryCancel();
  }
  std::string method;
  std::string request;
  std::function<bool(const std::string&)> replied;
  std::weak_ptr<Exchange> exchange;
};

GrpcClient::GrpcClient(env::Env& env, const Location& location)
    : scheduler_(env.scheduler()), location_(location), worker_(env.NewWorker()) {
  OpenChannels(location);
}

void GrpcClient::ReloadCertificates() {
  if (!location_.reload || scheduler_.Now() < reloaded_at_ + kReloadEvery) return;
  reloaded_at_ = scheduler_.Now();
  Location renewed = location_;
  if (location_.reload(&renewed) && renewed.ca + renewed.certificate != pem_) OpenChannels(renewed);
}

// Calls in flight keep their old channels.
void GrpcClient::OpenChannels(const Location& location) {
  pem_ = location.ca + location.certificate;
  channels_.clear();
  auto credentials = location.tls
                         ? grpc::SslCredentials({location.ca, location.key, location.certificate})
                         : grpc::InsecureChannelCredentials();
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  arguments.SetMaxReceiveMessageSize(-1);
  for (const std::string& member : location_.members) {
    channels_.push_back(grpc::CreateCustomChannel("dns:///" + member, credentials, arguments));
  }
}

void GrpcClient::Close() {
  closed_ = true;
  for (Operation* operation : operations_) operation->exchange->context.TryCancel();
}

GrpcClient::~GrpcClient() {
  Close();
  queue_.Shutdown();
  worker_.reset();
  void* tag = nullptr;
  for (bool ok = false; queue_.Next(&tag, &ok);) continue;
  for (Operation* operation : operations_) delete operation;
}

void* GrpcClient::Tag(std::shared_ptr<Exchange> exchange, Done done) {
  auto* operation = new Operation{std::move(exchange), std::move(done)};
  operations_.insert(operation);
  Poll();
  return operation;
}

void GrpcClient::Poll() {
  if (operations_.empty() || std::exchange(polling_, true)) return;
  auto events = std::make_shared<std::vector<std::pair<void*, bool>>>();
  auto wait = [this, events, most = operations_.size()] {
    void* tag = nullptr;
    bool ok = false;
    for (bool got = queue_.Next(&tag, &ok); got;) {
      events->emplace_back(tag, ok);
      got =
          events->size() < most && queue_.AsyncNext(&tag, &ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) ==
                                       grpc::CompletionQueue::GOT_EVENT;
    }
  };
  worker_->Start(std::move(wait), [this, events] {
    std::vector<std::pair<std::unique_ptr<Operation>, bool>> ended;
    for (const auto& [tag, ok] : *events) {
      operations_.erase(ended.emplace_back(static_cast<Operation*>(tag), ok).first.get());
    }
    polling_ = false;
    Poll();
    for (const auto& [operation, ok] : ended) operation->done(ok);
  });
}

void GrpcClient::Avoid(size_t member) {
  if (member == member_) member_ = (member_ + 1) % channels_.size();
}

Task<Status> GrpcClient::AwaitConnection() {
  Instant since = scheduler_.Now();
  Instant deadline = since + location_.timeout;
  for (size_t refusals = 0; !closed_;) {
    if (channels_[member_]->GetState(false) != GRPC_CHANNEL_READY) ReloadCertificates();
    std::shared_ptr<grpc::Channel> channel = channels_[member_];
    grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
    connected_ = connected_ || state == GRPC_CHANNEL_READY;
    if (state == GRPC_CHANNEL_READY) co_return absl::OkStatus();
    refusals += state == GRPC_CHANNEL_TRANSIENT_FAILURE;
    // A wrong URL is reported at once; members that have answered may be restarting.
    if (scheduler_.Now() >= deadline || (!connected_ && refusals > channels_.size())) {
      co_return co_await WhyUnreachable();
    }
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE || scheduler_.Now() - since > kConnectPatience) {
      Avoid(member_);
      since = scheduler_.Now();
    }
    // gRPC makes progress on a connection only while a queue waits for it.
    auto start = [&](async::Completer<Status> completer) {
      auto done = [completer = std::move(completer)](bool) mutable { completer(absl::OkStatus()); };
      channel->NotifyOnStateChange(state, TimeSpan(kConnectPoll), &queue_,
                                   Tag(NewExchange(member_), std::move(done)));
    };
    Status waited = co_await async::Completer<Status>::Await(scheduler_, start);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return ClientClosed();
}

// gRPC tells why a connection failed only in the result of a call.
Task<Status> GrpcClient::WhyUnreachable() {
  std::string why =
      "no member of etcd accepts a connection at " + absl::StrJoin(location_.members, ", ");
  if (channels_[member_]->GetState(false) == GRPC_CHANNEL_TRANSIENT_FAILURE) {
    StatusOr<std::string> probe = co_await CallMember(member_, "/grpc.health.v1.Health/Check", "");
    std::string said = Message(probe.status());
    if (!probe.ok()) why += " (" + said + ")";
    if (!absl::StrContains(said, "refused") && !absl::StrContains(said, "DNS")) {
      why += location_.tls ? "; check that it uses TLS, and ca, certificate and key in the engine "
                             "configuration file"
                           : "; if it uses TLS, write etcds://";
    }
  }
  co_return absl::UnavailableError(why);
}

std::shared_ptr<GrpcClient::Exchange> GrpcClient::NewExchange(size_t member, bool with_token) {
  auto exchange = std::make_shared<Exchange>();
  exchange->member = member;
  // A member without a leader then refuses at once, and ends its streams.
  exchange->context.AddMetadata("hasleader", "true");
  if (with_token && !token_.empty()) exchange->context.AddMetadata("token", token_);
  return exchange;
}

Task<StatusOr<std::string>> GrpcClient::Call(std::string method, std::string request) {
  Status connected = co_await AwaitConnection();
  VLOG_CO_RETURN_IF_ERROR(connected);
  size_t member = member_;
  StatusOr<std::string> reply = co_await CallMember(member, std::move(method), std::move(request));
  if (absl::IsUnknown(reply.status())) Avoid(member);
  if (!reply.ok()) co_return Annotate(reply.status(), "etcd at " + location_.members[member]);
  co_return reply;
}

Task<StatusOr<std::string>> GrpcClient::CallMember(size_t member, std::string method,
                                                   std::string request) {
  if (closed_) co_return ClientClosed();
  std::shared_ptr<Exchange> exchange = NewExchange(member, method != kLoginMethod);
  exchange->context.set_deadline(TimeSpan(location_.timeout));
  auto start = [&](async::Completer<Status> completer) {
    grpc::GenericStub stub(channels_[member]);
    exchange->call = stub.PrepareUnaryCall(&exchange->context, method, BufferOf(request), &queue_);
    exchange->call->StartCall();
    auto done = [completer = std::move(completer)](bool) mutable { completer(absl::OkStatus()); };
    exchange->call->Finish(&exchange->reply, &exchange->status, Tag(exchange, std::move(done)));
  };
  Status ended = co_await async::Completer<Status>::Await(scheduler_, start);
  VLOG_CO_RETURN_IF_ERROR(ended);
  if (exchange->status.ok()) co_return TextOf(exchange->reply);
  co_return ErrorOf(exchange->status);
}

std::shared_ptr<void> GrpcClient::Subscribe(std::string method, std::string request,
                                            std::function<bool(const std::string&)> replied) {
  auto subscription = std::make_shared<Subscription>();
  subscription->method = std::move(method);
  subscription->request = std::move(request);
  subscription->replied = std::move(replied);
  Open(subscription);
  return subscription;
}

void GrpcClient::Open(const std::weak_ptr<Subscription>& weak) {
  std::shared_ptr<Subscription> subscription = weak.lock();
  if (subscription == nullptr || closed_) return;
  std::shared_ptr<Exchange> exchange = NewExchange(member_);
  subscription->exchange = exchange;
  grpc::GenericStub stub(channels_[member_]);
  exchange->stream = stub.PrepareCall(&exchange->context, subscription->method, &queue_);
  auto started = [this, weak, exchange, request = subscription->request](bool ok) {
    if (!ok) return Receive(weak, exchange, false);
    auto sent = [this, weak, exchange](bool written) { Receive(weak, exchange, written); };
    exchange->stream->Write(BufferOf(request), Tag(exchange, std::move(sent)));
  };
  exchange->stream->StartCall(Tag(exchange, std::move(started)));
}

void GrpcClient::Receive(std::weak_ptr<Subscription> weak, std::shared_ptr<Exchange> exchange,
                         bool ok) {
  if (ok) {
    auto read = [this, weak, exchange](bool got) {
      auto subscription = weak.lock();
      if (got && subscription != nullptr && !subscription->replied(TextOf(exchange->reply))) {
        exchange->context.TryCancel();
      }
      Receive(weak, exchange, got);
    };
    return exchange->stream->Read(&exchange->reply, Tag(exchange, std::move(read)));
  }
  auto finished = [this, weak, member = exchange->member](bool) {
    if (weak.expired()) return;
    Avoid(member);
    scheduler_.StartTimer(scheduler_.Now() + kResubscribe,
                          [this, weak, alive = std::weak_ptr(alive_)] {
                            if (!alive.expired()) Open(weak);
                          });
  };
  exchange->stream->Finish(&exchange->status, Tag(exchange, std::move(finished)));
}

}  // namespace vlog::engine::etcd
