#include "metastore/paxos/value_delta.h"

#include <catch2/catch.hpp>
#include <random>

namespace vlog::metastore::value_delta_test {
namespace {

std::string RandomText(std::mt19937_64& random, size_t length) {
  std::string text(length, '\0');
  for (char& c : text) c = static_cast<char>(random());
  return text;
}

// As a chain grows: a counter in front, the end changed, something added.
std::string Next(std::mt19937_64& random, std::string value) {
  value[0] = static_cast<char>(value[0] + 1);
  value.resize(value.size() - 8);
  return value + RandomText(random, 100);
}

TEST_CASE("Value delta: it gives the value back, whatever changed") {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::string before = RandomText(random, random() % 2000);
    std::string after = before;
    for (uint64_t change = random() % 5; change > 0; --change) {
      size_t at = random() % (after.size() + 1);
      size_t length = random() % (after.size() - at + 1) / (1 + random() % 20);
      after.replace(at, length, RandomText(random, random() % 60));
    }
    std::string delta = EncodeDelta(before, after);
    StatusOr<std::string> back = ApplyDelta(before, delta);
    REQUIRE(back.ok());
    REQUIRE(*back == after);
  }
}

TEST_CASE("Value delta: its size is that of the change, not of the value") {
  std::mt19937_64 random(1);
  std::string value = RandomText(random, 1000);
  while (value.size() < 300'000) {
    std::string next = Next(random, value);
    if (value.size() > 290'000) CHECK(EncodeDelta(value, next).size() < 300);
    value = next;
  }
}

TEST_CASE("Value delta: on another value, cut short or damaged it is data loss") {
  std::mt19937_64 random(2);
  std::string before = RandomText(random, 500);
  std::string delta = EncodeDelta(before, Next(random, before));
  CHECK(absl::IsDataLoss(ApplyDelta(RandomText(random, 500), delta).status()));
  CHECK(absl::IsDataLoss(ApplyDelta("", delta).status()));
  for (size_t length = 0; length < delta.size(); ++length) {
    REQUIRE(absl::IsDataLoss(ApplyDelta(before, delta.substr(0, length)).status()));
  }
  for (size_t bit = 0; bit < delta.size() * 8; ++bit) {
    std::string damaged = delta;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    StatusOr<std::string> back = ApplyDelta(before, damaged);
    // A piece without length may come from anywhere.
    if (back.ok()) REQUIRE(*back == *ApplyDelta(before, delta));
  }
}

}  // namespace
}  // namespace vlog::metastore::value_delta_test
