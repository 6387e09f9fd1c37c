#include "env/real/run_queue.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>
#include <functional>
#include <stdexcept>

namespace vlog::env::run_queue_test {
namespace {

TEST_CASE("Run queue: work runs in order, after the event that posted it") {
  boost::asio::io_context loop(1);
  auto queue = std::make_shared<RunQueue>(loop.get_executor());
  std::string order;
  boost::asio::post(loop, [&] {
    queue->OnEvent([&] {
      queue->Post([&] {
        queue->Post([&] { order += 'd'; });
        order += 'b';
      });
      queue->Post([&] { order += 'c'; });
      order += 'a';
    });
  });
  loop.run();
  CHECK(order == "abcd");
}

TEST_CASE("Run queue: work that keeps posting work lets other handlers run") {
  boost::asio::io_context loop(1);
  auto queue = std::make_shared<RunQueue>(loop.get_executor());
  bool other_ran = false;
  std::function<void()> again = [&] {
    if (!other_ran) queue->Post(again);
  };
  queue->Post(again);
  boost::asio::post(loop, [&] { other_ran = true; });
  loop.run();
  CHECK(other_ran);
}

TEST_CASE("Run queue: an exception loses no work, and a loop that goes away frees it") {
  auto loop = std::make_unique<boost::asio::io_context>(1);
  auto queue = std::make_shared<RunQueue>(loop->get_executor());
  bool ran = false;
  queue->Post([] { throw std::runtime_error("of a user's callback"); });
  queue->Post([&] { ran = true; });
  CHECK_THROWS(loop->run());
  loop->run();
  CHECK(ran);

  std::weak_ptr<RunQueue> watched = queue;
  queue->Post([queue] {});
  queue.reset();
  loop.reset();
  CHECK(watched.expired());
}

}  // namespace
}  // namespace vlog::env::run_queue_test
