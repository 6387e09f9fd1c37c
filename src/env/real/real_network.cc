#include "env/real/real_network.h"

#include <boost/asio/ip/tcp.hpp>
#include <vector>

#include "env/real/connect_race.h"
#include "env/real/real_stream.h"
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

constexpr int kBacklog = 1024;
constexpr Duration kAcceptPause = std::chrono::milliseconds(50);

std::string EndpointName(const tcp::endpoint& endpoint) {
  return Address{endpoint.address().to_string(), endpoint.port()}.ToString();
}

// ---- listening ----

using Socket = RealStream::Socket;
using AcceptDone = async::Completer<StatusOr<std::shared_ptr<Connection>>>;

// What protects a connection that begins now; null: nothing.
std::shared_ptr<Protection> InForce(const std::shared_ptr<Protection>& protection) {
  bool off = protection == nullptr || protection->security->mode() == Security::Mode::kOff;
  return off ? nullptr : protection;
}

// Shared with the accept that waits: the listener may be destroyed meanwhile.
struct Acceptor {
  Acceptor(async::Scheduler& scheduler, std::shared_ptr<RunQueue> queue,
           std::shared_ptr<Protection> protection)
      : scheduler(scheduler),
        queue(std::move(queue)),
        protection(std::move(protection)),
        acceptor(scheduler.executor()) {}
  async::Scheduler& scheduler;
  const std::shared_ptr<RunQueue> queue;
  const std::shared_ptr<Protection> protection;  // null: none
  tcp::acceptor acceptor;
  uint64_t failures = 0;
  std::shared_ptr<MemoryPipes> pipes;
};

StatusOr<std::shared_ptr<Connection>> Accepted(Acceptor& acceptor, const ErrorCode& error,
                                               Socket socket) {
  if (!acceptor.acceptor.is_open()) return absl::CancelledError("the listener is closed");
  // No descriptors or memory, or a connection that ended before it was taken: the next one counts.
  if (error) return absl::ResourceExhaustedError(error.message());
  ErrorCode gone;
  tcp::endpoint remote = socket.remote_endpoint(gone);
  std::shared_ptr<Protection> protection = InForce(acceptor.protection);
  auto stream = std::make_shared<RealStream>(std::move(socket), EndpointName(remote),
                                             acceptor.queue, protection);
  stream->Offer(acceptor.pipes);
  if (protection != nullptr) stream->Greet();
  return NewRealConnection(acceptor.scheduler, std::move(stream));
}

Task<StatusOr<std::shared_ptr<Connection>>> AcceptOnce(std::shared_ptr<Acceptor> acceptor) {
  auto start = [acceptor](AcceptDone done) {
    auto shared = std::make_shared<AcceptDone>(std::move(done));
    auto accepted = [acceptor, shared](const ErrorCode& error, Socket socket) {
      (*shared)(Accepted(*acceptor, error, std::move(socket)));
    };
    AcceptSocket(acceptor->acceptor, std::move(accepted));
  };
  return AcceptDone::Await(acceptor->scheduler, std::move(start));
}

Task<StatusOr<std::shared_ptr<Connection>>> AcceptNext(std::shared_ptr<Acceptor> acceptor) {
  for (;;) {
    StatusOr<std::shared_ptr<Connection>> accepted = co_await AcceptOnce(acceptor);
    if (!absl::IsResourceExhausted(accepted.status())) co_return accepted;
    ++acceptor->failures;
    Status slept = co_await acceptor->scheduler.Sleep(kAcceptPause);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

class RealListener final : public Listener {
 public:
  RealListener(std::shared_ptr<Acceptor> acceptor, Address address)
      : acceptor_(std::move(acceptor)), address_(std::move(address)) {}
  ~RealListener() override {
    ErrorCode ignored;
    acceptor_->acceptor.close(ignored);
  }

  Task<StatusOr<std::shared_ptr<Connection>>> Accept() override { return AcceptNext(acceptor_); }
  Address address() const override { return address_; }
  uint64_t accept_failures() const override { return acceptor_->failures; }

 private:
  std::shared_ptr<Acceptor> acceptor_;
  Address address_;
};

Status ListenError(const ErrorCode& error, const Address& at) {
  std::string message = "cannot listen on " + at.ToString() + ": " + error.message();
  if (error == boost::asio::error::address_in_use) return absl::AlreadyExistsError(message);
  if (error.value() == EADDRNOTAVAIL || error.value() == EACCES) {
    return absl::InvalidArgumentError(message);
  }
  return absl::UnavailableError(message);
}

Status OpenAcceptor(tcp::acceptor& acceptor, const tcp::endpoint& endpoint, const Address& at) {
  ErrorCode error;
  OpenSocket(acceptor, endpoint.protocol(), error);
  if (!error) acceptor.non_blocking(true, error);
  if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor.bind(endpoint, error);
  if (!error) acceptor.listen(kBacklog, error);
  if (error) return ListenError(error, at);
  return absl::OkStatus();
}

}  // namespace

RealNetwork::RealNetwork(async::Scheduler& scheduler, SystemLookup look_up,
                         std::shared_ptr<Security> security, std::shared_ptr<RunQueue> queue)
    : scheduler_(scheduler),
      queue_(queue == nullptr ? std::make_shared<RunQueue>(scheduler.executor())
                              : std::move(queue)),
      names_(scheduler, std::move(look_up)),
      protection_(security == nullptr ? nullptr
                                      : std::make_shared<Protection>(std::move(security))) {}

// Connections may outlive it, and the loop that handshakes would come back to may not.
RealNetwork::~RealNetwork() {
  if (protection_ != nullptr) protection_->handshakes.Close();
}

std::shared_ptr<const Certificate> RealNetwork::certificate() const {
  std::shared_ptr<Protection> protection = InForce(protection_);
  return protection == nullptr ? nullptr : protection->security->certificate();
}

void RealNetwork::Protect(std::shared_ptr<Security> security) {
  if (protection_ != nullptr) protection_->handshakes.Close();
  protection_ = std::make_shared<Protection>(std::move(security));
}

Status RealNetwork::Admits(const Certificate& peer) {
  return protection_ == nullptr ? absl::OkStatus() : protection_->security->Admits(peer);
}

void RealNetwork::SetNodeGrace(Duration grace) {
  if (protection_ != nullptr) protection_->security->SetNodeGrace(grace);
}

bool RealNetwork::allows_plain() const {
  return protection_ == nullptr || protection_->security->mode() != Security::Mode::kRequired;
}

namespace {

Task<Status> Shake(async::Scheduler& scheduler, std::shared_ptr<RealStream> stream,
                   Instant deadline) {
  auto start = [stream, deadline](RealStream::SentDone done) {
    stream->StartShaking(deadline, std::move(done));
  };
  co_return co_await RealStream::SentDone::Await(scheduler, std::move(start));
}

}  // namespace

Task<StatusOr<std::shared_ptr<Connection>>> RealNetwork::Connect(Address to, Instant deadline) {
  StatusOr<IpAddresses> found = co_await names_.Find(to.host, deadline);
  VLOG_CO_RETURN_IF_ERROR(found);
  std::vector<tcp::endpoint> endpoints;
  for (const auto& address : *found) endpoints.emplace_back(address, to.port);
  async::Scheduler& scheduler = scheduler_;
  std::shared_ptr<RunQueue> queue = queue_;
  std::shared_ptr<MemoryPipes> pipes = pipes_;
  std::shared_ptr<Protection> protection = InForce(protection_);
  if (protection != nullptr) protection->nodes.insert(found->begin(), found->end());
  for (;;) {
    StatusOr<std::shared_ptr<Connected>> connected =
        co_await ConnectToFirst(scheduler, endpoints, deadline);
    VLOG_CO_RETURN_IF_ERROR(connected);
    auto stream = std::make_shared<RealStream>(std::move((*connected)->socket),
                                               (*connected)->remote, queue, protection);
    stream->Offer(pipes);
    std::shared_ptr<Connection> connection = NewRealConnection(scheduler, stream);
    if (protection == nullptr) co_return connection;
    Status shaken = co_await Shake(scheduler, stream, deadline + kHandshakeTime);
    if (shaken.ok()) co_return connection;
    bool plainly = stream->met_plain() && protection->security->mode() == Security::Mode::kBoth;
    if (!plainly) co_return shaken;
    protection = nullptr;
  }
}

Task<StatusOr<Address>> RealNetwork::Resolve(Address address) {
  StatusOr<IpAddresses> found = co_await names_.Find(address.host, Instant::Max());
  VLOG_CO_RETURN_IF_ERROR(found);
  address.host = found->front().to_string();
  co_return std::move(address);
}

Task<StatusOr<std::shared_ptr<Listener>>> RealNetwork::Listen(Address at) {
  StatusOr<IpAddresses> found = co_await names_.Find(at.host, Instant::Max());
  VLOG_CO_RETURN_IF_ERROR(found);
  auto acceptor = std::make_shared<Acceptor>(scheduler_, queue_, protection_);
  acceptor->pipes = pipes_;
  tcp::endpoint endpoint(found->front(), at.port);
  Status opened = OpenAcceptor(acceptor->acceptor, endpoint, at);
  VLOG_CO_RETURN_IF_ERROR(opened);
  at = {endpoint.address().to_string(), acceptor->acceptor.local_endpoint().port()};
  std::shared_ptr<Listener> listener =
      std::make_shared<RealListener>(std::move(acceptor), std::move(at));
  co_return listener;
}

}  // namespace vlog::env
