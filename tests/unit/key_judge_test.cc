// Histories of keys that one order explains, and such that none does.
#include "sim/workloads/key_judge.h"

#include <catch2/catch.hpp>

namespace vlog::testing::key_judge_test {
namespace {

using What = KeyCall::What;

KeyCall Set(const char* value, uint64_t began, uint64_t ended) {
  return {What::kSet, "k", value, 0, began, ended};
}
KeyCall Get(const char* value, uint64_t began, uint64_t ended) {
  return {What::kGet, "k", value, 0, began, ended};
}
KeyCall Add(uint64_t sum, uint64_t began, uint64_t ended) {
  return {What::kAdd, "k", "", sum, began, ended};
}
KeyCall Count(uint64_t seen, uint64_t began, uint64_t ended) {
  return {What::kCount, "k", "", seen, began, ended};
}
KeyCall Push(const char* value, uint64_t began, uint64_t ended) {
  return {What::kPush, "k", value, 0, began, ended};
}
KeyCall Pop(const char* value, uint64_t began, uint64_t ended) {
  return {What::kPop, "k", value, 0, began, ended};
}

TEST_CASE("Judge of keys: a register has one value at a time") {
  CHECK(JudgeKeys({Get("", 1, 2), Set("a", 3, 4), Get("a", 5, 6)}).empty());
  // Beside each other both orders will do, for everybody the same one.
  CHECK(JudgeKeys({Set("a", 1, 9), Set("b", 2, 8), Get("a", 10, 11), Get("a", 12, 13)}).empty());
  CHECK_FALSE(
      JudgeKeys({Set("a", 1, 9), Set("b", 2, 8), Get("a", 10, 11), Get("b", 12, 13)}).empty());
  CHECK_FALSE(JudgeKeys({Set("a", 1, 2), Get("", 3, 4)}).empty());
  CHECK_FALSE(JudgeKeys({Set("a", 1, 2), Set("b", 3, 4), Get("a", 5, 6)}).empty());
  CHECK_FALSE(JudgeKeys({Get("a", 1, 2), Set("a", 3, 4)}).empty());
  CHECK_FALSE(JudgeKeys({Get("a", 1, 2)}).empty());
  // "b" has room only while "a" was there, before and after.
  CHECK_FALSE(JudgeKeys({Set("a", 1, 2), Get("a", 3, 4), Set("b", 5, 6), Get("a", 7, 8)}).empty());
}

TEST_CASE("Judge of keys: what nobody was told of is done once, at any time, or never") {
  CHECK(JudgeKeys({Set("a", 1, kNeverEnded), Get("", 2, 3), Get("a", 4, 5)}).empty());
  CHECK(JudgeKeys({Set("a", 1, kNeverEnded), Get("", 2, 3)}).empty());
  CHECK_FALSE(JudgeKeys({Set("a", 1, kNeverEnded), Get("a", 2, 3), Get("", 4, 5)}).empty());
  CHECK_FALSE(JudgeKeys({Set("a", 4, kNeverEnded), Get("a", 2, 3)}).empty());
  CHECK(JudgeKeys({Add(0, 1, kNeverEnded), Add(2, 2, 3), Count(2, 4, 5)}).empty());
  CHECK_FALSE(JudgeKeys({Add(0, 1, kNeverEnded), Add(2, 2, 3), Count(3, 4, 5)}).empty());
}

TEST_CASE("Judge of keys: a counter counts each call once, and never back") {
  CHECK(JudgeKeys({Add(2, 1, 4), Add(1, 2, 3), Count(2, 5, 6)}).empty());
  CHECK_FALSE(JudgeKeys({Add(2, 1, 2), Add(1, 3, 4)}).empty());
  CHECK_FALSE(JudgeKeys({Add(1, 1, 2), Add(1, 3, 4)}).empty());
  CHECK_FALSE(JudgeKeys({Add(1, 1, 2), Count(0, 3, 4)}).empty());
  CHECK_FALSE(JudgeKeys({Count(1, 1, 2), Add(1, 3, 4)}).empty());
}

TEST_CASE("Judge of keys: an element of a queue comes out once") {
  CHECK(JudgeKeys({Push("a", 1, 2), Pop("a", 3, 4)}).empty());
  CHECK(JudgeKeys({Push("a", 1, 2), Pop("", 3, kNeverEnded)}).empty());
  CHECK_FALSE(JudgeKeys({Push("a", 1, 2), Pop("a", 3, 4), Pop("a", 5, 6)}).empty());
  CHECK_FALSE(JudgeKeys({Push("a", 1, 2)}).empty());
  CHECK_FALSE(JudgeKeys({Pop("a", 1, 2), Push("a", 3, 4)}).empty());
}

TEST_CASE("Judge of keys: a queue keeps its order, and is empty only when it is") {
  CHECK(JudgeKeys({Push("a", 1, 3), Push("b", 2, 4), Pop("b", 5, 6), Pop("a", 7, 8)}).empty());
  CHECK_FALSE(
      JudgeKeys({Push("a", 1, 2), Push("b", 3, 4), Pop("b", 5, 6), Pop("a", 7, 8)}).empty());
  CHECK(JudgeKeys({Push("a", 1, 2), Pop("", 3, 5), Pop("a", 4, 6)}).empty());
  CHECK(JudgeKeys({Push("a", 1, 2), Pop("", 3, kNeverEnded), Pop("", 4, 5)}).empty());
  CHECK_FALSE(JudgeKeys({Push("a", 1, 2), Pop("", 3, 4), Pop("a", 5, 6)}).empty());
  // At no moment of the call are both out.
  CHECK_FALSE(
      JudgeKeys({Push("a", 1, 2), Pop("", 3, 8), Push("b", 4, 5), Pop("a", 6, 7), Pop("b", 9, 10)})
          .empty());
}

}  // namespace
}  // namespace vlog::testing::key_judge_test
