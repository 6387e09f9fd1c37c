// The verifier of the bench, with faults planted into what it is shown.
#include "vlog/bench/verifier.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <random>

namespace vlog::cli::bench::bench_verifier_test {
namespace {

constexpr uint64_t kRun = 0x1234567890;

std::string Record(uint32_t writer, uint64_t number, uint64_t run = kRun) {
  std::string record(30, '.');
  PutHead(RecordHead{run, writer, number}, &record);
  return record;
}

// The records of two writers, who take turns.
std::vector<std::string> GoodLog(uint64_t each) {
  std::vector<std::string> log;
  for (uint64_t number = 0; number < each; ++number) {
    log.push_back(Record(0, number));
    log.push_back(Record(1, number));
  }
  return log;
}

Findings Judged(const std::vector<std::string>& log, const std::vector<Written>& written) {
  Verifier verifier(kRun, static_cast<uint32_t>(written.size()));
  for (const std::string& record : log) verifier.See(record);
  return verifier.Judge(written);
}

std::vector<Written> BothWrote(uint64_t each) { return {{each, {}}, {each, {}}}; }

TEST_CASE("Bench verifier: a log that has all records once and in order is clean") {
  Findings findings = Judged(GoodLog(100), BothWrote(100));
  CHECK(findings.clean());
  CHECK(findings.read == 200);
  CHECK(Judged({}, BothWrote(0)).clean());
}

TEST_CASE("Bench verifier: a record that is missing is lost, in the middle and at the end") {
  std::vector<std::string> log = GoodLog(100);
  log.erase(log.begin() + 40);
  CHECK(Judged(log, BothWrote(100)).lost == 1);
  log.pop_back();
  log.pop_back();
  Findings findings = Judged(log, BothWrote(100));
  CHECK(findings.lost == 3);
  CHECK(findings.twice + findings.reordered + findings.foreign == 0);
  CHECK(Judged({}, BothWrote(100)).lost == 200);
}

TEST_CASE("Bench verifier: a record that comes again is doubled") {
  std::vector<std::string> log = GoodLog(100);
  log.insert(log.begin() + 60, log[40]);
  log.push_back(log[0]);
  Findings findings = Judged(log, BothWrote(100));
  CHECK(findings.twice == 2);
  CHECK(findings.lost + findings.reordered == 0);
}

TEST_CASE("Bench verifier: a record that overtook another is reordered, and none is lost") {
  std::vector<std::string> log = GoodLog(100);
  std::swap(log[40], log[42]);  // both are of one writer
  Findings findings = Judged(log, BothWrote(100));
  CHECK(findings.reordered == 1);
  CHECK(findings.lost + findings.twice == 0);
  // The order of different writers is nobody's business.
  log = GoodLog(100);
  std::swap(log[40], log[41]);
  CHECK(Judged(log, BothWrote(100)).clean());
}

TEST_CASE("Bench verifier: what was not acknowledged may be missing, or may be there") {
  std::vector<std::string> log = GoodLog(100);
  log.erase(log.begin() + 40);  // number 20 of writer 0
  std::vector<Written> written = BothWrote(100);
  written[0].refused.Add(20, 22);
  CHECK(Judged(log, written).clean());
  written[1].refused.Add(50, 60);
  CHECK(Judged(log, written).clean());
  written[0].refused = NumberSet();
  CHECK(Judged(log, written).lost == 1);
}

TEST_CASE("Bench verifier: records of another run, or of nobody, are foreign") {
  std::vector<std::string> log = GoodLog(3);
  log.push_back(Record(0, 3, kRun + 1));
  log.push_back(Record(2, 0));
  log.emplace_back("short");
  log.emplace_back();
  Findings findings = Judged(log, BothWrote(3));
  CHECK(findings.foreign == 4);
  CHECK_FALSE(findings.clean());
}

TEST_CASE("Bench verifier: its memory is bounded, and what it forgets still counts as lost") {
  std::vector<std::string> log;
  uint64_t records = 10 * Verifier::kMostHoles;
  for (uint64_t number = 0; number < records; number += 2) log.push_back(Record(0, number));
  CHECK(Judged(log, {{records, {}}}).lost == records / 2);
}

TEST_CASE("Bench verifier: what a reader had not come to when it gave up is not lost") {
  Verifier verifier(kRun, 1);
  for (uint64_t number : {0, 1, 4}) verifier.See(Record(0, number));
  CHECK(verifier.Judge({{100, {}}}, false).lost == 2);
  CHECK(verifier.Judge({{100, {}}}, true).lost == 97);
}

TEST_CASE("Number set: agrees with a plain list of flags") {
  std::mt19937_64 random(7);
  constexpr uint64_t kNumbers = 60;
  for (int round = 0; round < 300; ++round) {
    NumberSet set;
    NumberSet other;
    std::vector<bool> in_set(kNumbers);
    std::vector<bool> in_other(kNumbers);
    for (int step = 0; step < 80; ++step) {
      uint64_t number = random() % kNumbers;
      if (random() % 3 == 0) {
        CHECK(set.Remove(number) == in_set[number]);
        in_set[number] = false;
      } else if (random() % 2 == 0 && !in_set[number]) {
        set.Add(number, number + 1);
        in_set[number] = true;
      } else if (!in_other[number]) {
        other.Add(number, number + 1);
        in_other[number] = true;
      }
    }
    uint64_t without = 0;
    size_t ranges = 0;
    for (uint64_t i = 0; i < kNumbers; ++i) {
      without += in_set[i] && !in_other[i];
      ranges += in_set[i] && (i == 0 || !in_set[i - 1]);
    }
    CHECK(set.CountWithout(other) == without);
    CHECK(set.ranges() == ranges);
  }
}

}  // namespace
}  // namespace vlog::cli::bench::bench_verifier_test
