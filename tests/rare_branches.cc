// Fails a test program if a case with the tag [reaches NAME] does not run that branch; see
// base/rare.h. With VLOG_PRINT_RARE set, it prints the counts of every case.
#define CATCH_CONFIG_EXTERNAL_INTERFACES
#include <catch2/catch.hpp>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>

#include "base/rare.h"

namespace vlog::testing::rare_branches {
namespace {

std::mutex mutex;
std::map<std::string, uint64_t> counts;

#if CATCH_VERSION_MAJOR >= 3
using ListenerBase = Catch::EventListenerBase;
const Catch::TestCaseInfo& InfoOf(const Catch::TestCaseStats& stats) { return *stats.testInfo; }
std::string TextOf(const Catch::Tag& tag) { return std::string(tag.original); }
#else
using ListenerBase = Catch::TestEventListenerBase;
const Catch::TestCaseInfo& InfoOf(const Catch::TestCaseStats& stats) { return stats.testInfo; }
std::string TextOf(const std::string& tag) { return tag; }
#endif

class Listener final : public ListenerBase {
 public:
  using ListenerBase::ListenerBase;

  void testRunStarting(const Catch::TestRunInfo& /*info*/) override {
    count_rare_branch = [](const char* name) {
      const std::lock_guard lock(mutex);
      ++counts[name];
    };
  }

  void testCaseEnded(const Catch::TestCaseStats& stats) override {
    constexpr std::string_view kTag = "reaches ";
    const std::lock_guard lock(mutex);
    for (const auto& each : InfoOf(stats).tags) {
      const std::string tag = TextOf(each);
      if (!tag.starts_with(kTag) || counts.contains(tag.substr(kTag.size()))) continue;
      std::cout << "FAILED: '" << InfoOf(stats).name << "' no longer " << tag << std::endl;
      missed_ = true;
    }
    for (const auto& [name, count] : counts) {
      if (prints_)
        std::cout << "rare\t" << name << "\t" << count << "\t" << InfoOf(stats).name << "\n";
    }
    counts.clear();
  }

  // A listener has no other way to fail a run.
  void testRunEnded(const Catch::TestRunStats& /*stats*/) override {
    std::cout.flush();
    if (missed_) std::_Exit(1);
  }

 private:
  const bool prints_ = std::getenv("VLOG_PRINT_RARE") != nullptr;  // NOLINT(concurrency-mt-unsafe)
  bool missed_ = false;
};

CATCH_REGISTER_LISTENER(Listener)

}  // namespace
}  // namespace vlog::testing::rare_branches
