#include "env/real/handshakes.h"

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>
#include <future>

namespace vlog::env {
namespace {

TEST_CASE("Handshakes: a step that has waited for its timeout is not computed") {
  using Step = Handshakes::Step;
  const Step first = GENERATE(Step::kBegin, Step::kUrgent);
  const Duration never = std::chrono::hours(1);
  boost::asio::io_context loop;
  std::promise<void> queued;
  std::string computed;
  int ended = 0;
  Handshakes handshakes;
  const auto start = [&](Step step, Duration timeout, char name) {
    const auto work = [&, name] {
      if (name == '0') queued.get_future().wait();
      computed += name;
    };
    handshakes.Start(step, timeout, work, loop.get_executor(), [&] { ++ended; });
  };
  start(Step::kUrgentGoOn, never, '0');
  start(first, Duration(0), 'x');
  start(first, never, 'a');
  start(first, never, 'b');
  start(Step::kUrgentGoOn, never, '1');
  queued.set_value();
  loop.run();
  CHECK(computed == "01ab");
  CHECK(ended == 5);
}

}  // namespace
}  // namespace vlog::env
