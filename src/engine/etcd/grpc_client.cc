#include "engine/etcd/grpc_client.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::engine::etcd {
namespace {

constexpr Duration kConnectPoll = std::chrono::milliseconds(50);
constexpr Duration kConnectPatience = std::chrono::milliseconds(500);  // with one member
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
  std::function<void()> replied;
  std::weak_ptr<Exchange> exchange;
};

GrpcClient::GrpcClient(env::Env& env, Location location)
    : scheduler_(env.scheduler()), location_(std::move(location)), worker_(env.NewWorker()) {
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
    channels_.push_back(
        grpc::CreateCustomChannel(member, grpc::InsecureChannelCredentials(), arguments));
  }
}

GrpcClient::~GrpcClient() {
  for (Operation* operation : operations_) operation->exchange->context.TryCancel();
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
  auto event = std::make_shared<std::pair<void*, bool>>();
  auto wait = [this, event] { (void)queue_.Next(&event->first, &event->second); };
  worker_->Start(std::move(wait), [this, event] {
    std::unique_ptr<Operation> operation(static_cast<Operation*>(event->first));
    operations_.erase(operation.get());
    polling_ = false;
    Poll();
    operation->done(event->second);
  });
}

void GrpcClient::Avoid(size_t member) {
  if (member == member_) member_ = (member_ + 1) % channels_.size();
}

Task<Status> GrpcClient::AwaitConnection(Instant deadline) {
  Instant since = scheduler_.Now();
  for (;;) {
    std::shared_ptr<grpc::Channel> channel = channels_[member_];
    grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY) co_return absl::OkStatus();
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE || scheduler_.Now() - since > kConnectPatience) {
      Avoid(member_);
      since = scheduler_.Now();
    }
    if (scheduler_.Now() >= deadline) {
      co_return absl::UnavailableError("no member of etcd accepts a connection at " +
                                       absl::StrJoin(location_.members, ", "));
    }
    // gRPC makes progress on a connection only while a queue waits for it.
    auto start = [&](async::Completer<Status> completer) {
      auto done = [completer = std::move(completer)](bool) mutable { completer(absl::OkStatus()); };
      channel->NotifyOnStateChange(state, TimeSpan(kConnectPoll), &queue_,
                                   Tag(NewExchange(), std::move(done)));
    };
    Status waited = co_await async::Completer<Status>::Await(scheduler_, start);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
}

std::shared_ptr<GrpcClient::Exchange> GrpcClient::NewExchange() {
  auto exchange = std::make_shared<Exchange>();
  exchange->member = member_;
  // A member without a leader then refuses at once, and ends its streams.
  exchange->context.AddMetadata("hasleader", "true");
  return exchange;
}

Task<StatusOr<std::string>> GrpcClient::Call(std::string method, std::string request) {
  Status connected = co_await AwaitConnection(scheduler_.Now() + location_.timeout);
  VLOG_CO_RETURN_IF_ERROR(connected);
  std::shared_ptr<Exchange> exchange = NewExchange();
  exchange->context.set_deadline(TimeSpan(location_.timeout));
  auto start = [&](async::Completer<Status> completer) {
    grpc::GenericStub stub(channels_[exchange->member]);
    exchange->call = stub.PrepareUnaryCall(&exchange->context, method, BufferOf(request), &queue_);
    exchange->call->StartCall();
    auto done = [completer = std::move(completer)](bool) mutable { completer(absl::OkStatus()); };
    exchange->call->Finish(&exchange->reply, &exchange->status, Tag(exchange, std::move(done)));
  };
  Status ended = co_await async::Completer<Status>::Await(scheduler_, start);
  VLOG_CO_RETURN_IF_ERROR(ended);
  if (exchange->status.ok()) co_return TextOf(exchange->reply);
  Avoid(exchange->member);
  co_return absl::UnknownError(absl::StrCat("etcd at ", location_.members[exchange->member], ": ",
                                            exchange->status.error_message()));
}

std::shared_ptr<void> GrpcClient::Subscribe(std::string method, std::string request,
                                            std::function<void()> replied) {
  auto subscription = std::make_shared<Subscription>();
  subscription->method = std::move(method);
  subscription->request = std::move(request);
  subscription->replied = std::move(replied);
  Open(subscription);
  return subscription;
}

void GrpcClient::Open(const std::weak_ptr<Subscription>& weak) {
  std::shared_ptr<Subscription> subscription = weak.lock();
  if (subscription == nullptr) return;
  std::shared_ptr<Exchange> exchange = NewExchange();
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
      Receive(weak, exchange, got);
      if (auto subscription = weak.lock(); got && subscription != nullptr) subscription->replied();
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
