// The array of a loglet's open requests behaves like a map, and stays small.
#include "loglets/on_nodes/open_requests.h"

#include <catch2/catch.hpp>
#include <map>

namespace vlog::loglets::on_nodes::open_requests_test {
namespace {

TEST_CASE("Open requests: any order of answers finds each request once, in bounded space") {
  const uint64_t stride = GENERATE(1, 7, 501);
  OpenRequests<uint64_t> open;
  std::map<uint64_t, uint64_t> expected;
  const auto take = [&](uint64_t number) {
    const auto node = expected.extract(number);
    REQUIRE((open.Find(number) != nullptr) == !node.empty());
    REQUIRE(open.Take(number) == (node.empty() ? std::nullopt : std::optional(node.mapped())));
    REQUIRE(open.slots().size() <= 2 * expected.size());
  };
  for (uint64_t number = 1; number <= 1000; ++number) {
    open.Add(number, 3 * number);
    expected[number] = 3 * number;
    if (number % 3 != 0) take(number * stride % (number + 1));
  }
  for (uint64_t number = 0; number < 1000; ++number) take(number * stride % 1000 + 1);
  CHECK(open.empty());
  CHECK(open.slots().capacity() <= 4);
}

TEST_CASE("Open requests: all are taken oldest first, and a taken one is not found by its range") {
  OpenRequests<int> open;
  for (const int number : {10, 20, 30}) open.Add(number, number);
  CHECK(open.AtOrBelow(9) == nullptr);
  CHECK(open.AtOrBelow(25)->number == 20);
  CHECK(open.Take(20) == 20);
  CHECK(open.AtOrBelow(25) == nullptr);
  CHECK(open.TakeAll() == std::vector{10, 30});
  CHECK(open.empty());
}

}  // namespace
}  // namespace vlog::loglets::on_nodes::open_requests_test
