// The seeds of the models of the cores, which have the tag [model]. FIRST_SEED and SEEDS choose
// them.
#ifndef VLOG_TESTS_UNIT_MODEL_SEEDS_H_
#define VLOG_TESTS_UNIT_MODEL_SEEDS_H_

#include <catch2/catch.hpp>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vlog::testing {

class ModelSeeds {
 public:
  explicit ModelSeeds(uint64_t usual)
      : first_(NumberIn("FIRST_SEED", 1)), count_(NumberIn("SEEDS", usual)), usual_(usual) {}

  [[nodiscard]] uint64_t first() const { return first_; }
  [[nodiscard]] uint64_t end() const { return first_ + count_; }
  [[nodiscard]] uint64_t count() const { return count_; }
  // The counts that show that a model is not vacuous hold for its usual seeds.
  [[nodiscard]] bool usual() const { return first_ == 1 && count_ >= usual_; }
  static std::string HowToRepeat(uint64_t seed) {
    return absl::StrCat("FIRST_SEED=", seed, " SEEDS=1 repeats this seed");
  }

 private:
  static uint64_t NumberIn(const char* variable, uint64_t number) {
    const char* text = std::getenv(variable);
    if (text != nullptr && *text != '\0' && (!absl::SimpleAtoi(text, &number) || number == 0))
      FAIL(variable << " must be a number from 1 on");
    return number;
  }

  const uint64_t first_;
  const uint64_t count_;
  const uint64_t usual_;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_UNIT_MODEL_SEEDS_H_
