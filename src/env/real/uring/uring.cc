#include "env/real/uring/uring.h"

#include <liburing.h>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "base/check.h"

namespace vlog::env {
namespace {

constexpr unsigned kEntries = 8;

class Uring final : public WriteRing {
 public:
  Uring(const boost::asio::any_io_executor& executor, std::function<void(const Status&)> failed)
      : failed_(std::move(failed)), completions_(executor) {}

  // The result is 0 or a negative errno.
  int Open() {
    int result = io_uring_queue_init(kEntries, &ring_, 0);
    if (result < 0) return result;
    open_ = true;
    boost::system::error_code error;
    completions_.assign(ring_.ring_fd, error);
    return -error.value();
  }

  ~Uring() override {
    *alive_ = false;
    if (!open_) return;
    for (size_t left = in_flight_.size(); left > 0;) {
      io_uring_cqe* completion = nullptr;
      int result = io_uring_wait_cqe(&ring_, &completion);
      if (result == -EINTR) continue;
      VLOG_CHECK(result == 0, "a write in flight ends before its buffer is freed");
      io_uring_cqe_seen(&ring_, completion);
      --left;
    }
    if (completions_.is_open()) completions_.release();
    io_uring_queue_exit(&ring_);
  }

  bool Write(int fd, std::string_view data, uint64_t offset, Done done) override {
    if (broken_ || in_flight_.size() >= kEntries) return false;
    io_uring_sqe* request = io_uring_get_sqe(&ring_);
    io_uring_prep_write(request, fd, data.data(), static_cast<unsigned>(data.size()), offset);
    request->user_data = ++last_;
    // The next submission would start a request that is left in the ring, so there is none.
    int submitted = io_uring_submit(&ring_);
    broken_ = submitted != 1;
    if (broken_ && failed_) {
      failed_(absl::UnavailableError(std::string("io_uring_submit: ") +
                                     std::strerror(submitted < 0 ? -submitted : EAGAIN)));
    }
    if (broken_) return false;
    in_flight_[last_] = std::move(done);
    Await();
    return true;
  }

 private:
  // Only while a write is in flight: an idle ring does not keep the loop running.
  void Await() {
    if (in_flight_.empty() || std::exchange(awaiting_, true)) return;
    auto ready = [this, alive = alive_](const boost::system::error_code& /*error*/) {
      if (!*alive) return;
      awaiting_ = false;
      TakeOne();
    };
    completions_.async_wait(boost::asio::posix::descriptor_base::wait_read, std::move(ready));
  }

  void TakeOne() {
    io_uring_cqe* completion = nullptr;
    if (io_uring_peek_cqe(&ring_, &completion) != 0) return Await();
    int64_t result = completion->res;
    auto ended = in_flight_.extract(completion->user_data);
    io_uring_cqe_seen(&ring_, completion);
    Await();
    ended.mapped()(result);  // last, because it may destroy this ring
  }

  std::function<void(const Status&)> failed_;
  io_uring ring_{};
  boost::asio::posix::stream_descriptor completions_;
  std::map<uint64_t, Done> in_flight_;
  uint64_t last_ = 0;
  bool open_ = false;
  bool broken_ = false;
  bool awaiting_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

StatusOr<std::unique_ptr<WriteRing>> NewUring(const boost::asio::any_io_executor& executor,
                                              std::function<void(const Status&)> failed) {
  auto ring = std::make_unique<Uring>(executor, std::move(failed));
  int result = ring->Open();
  if (result == 0) return ring;
  return absl::UnavailableError(std::string("io_uring_setup: ") + std::strerror(-result));
}

}  // namespace vlog::env
