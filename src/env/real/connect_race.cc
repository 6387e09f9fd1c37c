#include "env/real/connect_race.h"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "env/real/real_stream.h"
#include "env/real/sockets.h"

namespace vlog::env {
namespace {

using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

using ConnectedOr = StatusOr<std::shared_ptr<Connected>>;
using ConnectDone = async::Completer<ConnectedOr>;

std::chrono::steady_clock::time_point SystemTime(Instant when) {
  return std::chrono::steady_clock::time_point(when.since_start());
}

// Shared by the handlers of its attempts, which may run after the Env is gone: it ends with the
// first that connects, the last that fails or the deadline, whoever still waits for it.
class Race : public std::enable_shared_from_this<Race> {
 public:
  Race(boost::asio::any_io_executor executor, std::vector<tcp::endpoint> endpoints,
       ConnectDone done)
      : executor_(std::move(executor)),
        endpoints_(std::move(endpoints)),
        next_timer_(executor_),
        deadline_timer_(executor_),
        done_(std::move(done)) {}

  void Start(Instant deadline) {
    if (deadline != Instant::Max()) {
      deadline_timer_.expires_at(SystemTime(deadline));
      deadline_timer_.async_wait([self = shared_from_this()](const ErrorCode& error) {
        if (!error) self->OnDeadline();
      });
    }
    TryNext();
  }

 private:
  static std::string NameOf(const tcp::endpoint& endpoint) {
    return Address{endpoint.address().to_string(), endpoint.port()}.ToString();
  }

  void TryNext() {
    size_t index = sockets_.size();
    if (over_ || index == endpoints_.size()) return;
    sockets_.push_back(std::make_unique<tcp::socket>(executor_));
    ++open_;
    auto connected = [self = shared_from_this(), index](const ErrorCode& error) {
      self->OnConnected(index, error);
    };
    ErrorCode error;
    OpenSocket(*sockets_.back(), endpoints_[index].protocol(), error);
    if (error) {
      boost::asio::post(executor_, [connected, error] { connected(error); });
    } else {
      sockets_.back()->async_connect(endpoints_[index], connected);
    }
    if (sockets_.size() == endpoints_.size()) return;
    next_timer_.expires_after(kNextAddressAfter);
    next_timer_.async_wait([self = shared_from_this()](const ErrorCode& error) {
      if (!error) self->TryNext();
    });
  }

  void OnConnected(size_t index, const ErrorCode& error) {
    if (over_) return;
    --open_;
    std::string remote = NameOf(endpoints_[index]);
    if (!error) {
      Finish(std::make_shared<Connected>(Connected{std::move(*sockets_[index]), remote}));
      return;
    }
    if (DisconnectOf(failure_) != Disconnect::kRefused) {
      failure_ = error == boost::asio::error::no_descriptors
                     ? absl::UnavailableError(remote + ": " + error.message())
                     : SocketError(error, remote);
    }
    TryNext();
    if (open_ == 0) Finish(failure_);
  }

  void OnDeadline() {
    if (over_) return;
    bool refused = DisconnectOf(failure_) == Disconnect::kRefused;
    std::string remote = NameOf(endpoints_.front());
    Finish(refused ? failure_
                   : DisconnectError(Disconnect::kSilent,
                                     remote + ": the connection attempt timed out"));
  }

  void Finish(ConnectedOr result) {
    over_ = true;
    next_timer_.cancel();
    deadline_timer_.cancel();
    ErrorCode ignored;
    for (auto& socket : sockets_) socket->close(ignored);
    ConnectDone done = std::move(done_);
    done(std::move(result));
  }

  const boost::asio::any_io_executor executor_;
  const std::vector<tcp::endpoint> endpoints_;
  std::vector<std::unique_ptr<tcp::socket>> sockets_;  // of those that were tried
  size_t open_ = 0;                                    // attempts without an answer
  boost::asio::steady_timer next_timer_;
  boost::asio::steady_timer deadline_timer_;
  Status failure_;
  bool over_ = false;
  ConnectDone done_;
};

}  // namespace

Task<StatusOr<std::shared_ptr<Connected>>> ConnectToFirst(async::Scheduler& scheduler,
                                                          std::vector<tcp::endpoint> endpoints,
                                                          Instant deadline) {
  VLOG_CHECK(!endpoints.empty(), "there is an address to connect to");
  auto start = [executor = scheduler.executor(), endpoints = std::move(endpoints),
                deadline](ConnectDone done) {
    std::make_shared<Race>(executor, endpoints, std::move(done))->Start(deadline);
  };
  co_return co_await ConnectDone::Await(scheduler, std::move(start));
}

}  // namespace vlog::env
