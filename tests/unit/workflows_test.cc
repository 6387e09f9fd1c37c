// The blocking interface of workflows, with real threads on a directory.
#include <catch2/catch.hpp>
#include <future>
#include <stdexcept>

#include "embedded/open_store.h"
#include "env/real/temp_directory.h"
#include "store/local_replays.h"

namespace vlog::workflows_test {
namespace {

using Catch::Contains;
using Text = StatusOr<std::string>;

TEST_CASE("Workflows: a time that nanoseconds cannot hold is forever") {
  CHECK(flow::Run::Span(std::chrono::hours::max()).value == Duration::max());
  CHECK(flow::Run::Span(std::chrono::hours(2)).value == std::chrono::hours(2));
}

TEST_CASE("Workflows: a thread replays what is journaled, and leaves all else to its worker") {
  using Op = flow::Call::Op;
  auto run = std::make_shared<flow::RunState>();
  run->status = flow::RunStatus::kRunning;
  run->epoch = 7;
  run->journal = {{flow::EntryKind::kStep, "charge", "paid"}, {flow::EntryKind::kTimer}};
  store::LocalReplays replays;
  replays.Begin({.ticket = 7, .run = run});
  std::vector<flow::Call> replayed;
  // A slow machine makes it ask the worker in between, which then gets the call itself.
  size_t passed = 0;
  const auto ask = [&](const flow::Call& call) {
    std::optional<flow::Answer> answer = replays.Answer(7, call, &replayed);
    passed += std::exchange(replayed, {}).size() + (answer ? 0 : 1);
    return answer;
  };
  if (const auto answer = ask({Op::kStep, "charge", "", 0, flow::kDefaultTimeout}))
    CHECK(answer->text == "paid");
  SECTION("a new step") {
    ask({Op::kSleep});
    CHECK(!ask({Op::kStep, "ship", "", 0, flow::kDefaultTimeout}));
    CHECK(passed == 3);
  }
  SECTION("changed code") {
    CHECK(!ask({Op::kWait, "approval"}));
    CHECK(passed == 2);
  }
  CHECK(run.use_count() == 1);
}

TEST_CASE("Workflows: steps are retried, timers fire, and an error parks the run until retry") {
  env::TempDirectory folder;
  std::unique_ptr<Store> store = *embedded::OpenStore(folder.path());
  std::unique_ptr<Workflows> flows = *store->OpenWorkflows("shop");
  std::vector<std::string> keys;
  std::atomic<int> mistakes = 2;
  auto flaky = [&keys](const std::string& key) -> Text {
    keys.push_back(key);
    if (keys.size() == 1) throw std::runtime_error("down");
    return keys.size() == 2 ? Text(absl::UnavailableError("down")) : Text("paid");
  };
  auto workflow = [&](flow::Run& run, const std::string& input) -> Text {
    Text paid = run.Step("pay", flaky);
    VLOG_RETURN_IF_ERROR(paid);
    Text refused = run.Step("extra", [](const auto&) -> Text { return flow::Failed("no"); });
    if (!flow::IsFailed(refused.status())) return refused;
    Status slept = run.Sleep(std::chrono::milliseconds(1));
    VLOG_RETURN_IF_ERROR(slept);
    int left = mistakes--;
    if (left == 2) throw std::logic_error("a bug");
    if (left == 1) return absl::InternalError("another bug");
    return *paid + " for " + input;
  };
  CHECK(absl::IsInvalidArgument(flows->Work()));
  REQUIRE(flows->Define("w", workflow).ok());
  CHECK(absl::IsAlreadyExists(flows->Define("w", workflow)));
  CHECK(*flows->Start("w", "r", "lamp"));
  CHECK(absl::IsDeadlineExceeded(flows->Result("r", Duration(0)).status()));
  std::future<Status> worked = std::async(std::launch::async, [&] { return flows->Work(); });
  for (const char* reason : {"a bug", "another bug"}) {
    CHECK_THAT(Message(flows->Result("r").status()), Contains("is parked") && Contains(reason));
    CHECK(flows->List(flow::RunStatus::kParked)->size() == 1);
    CHECK(flows->Describe("r")->state.journal.size() == 3);
    CHECK(*flows->Retry("r"));
  }
  CHECK(flows->Result("r").value_or("") == "paid for lamp");
  CHECK(keys == std::vector<std::string>(3, keys.at(0)));
  SECTION("stopped") { flows->Stop(); }
  SECTION("closed") { CHECK(store->Close().ok()); }
  CHECK(worked.get().ok());
}

}  // namespace
}  // namespace vlog::workflows_test
