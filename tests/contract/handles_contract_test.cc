// What appenders and readers promise to whoever builds on them, as replicas do.
#include <catch2/catch.hpp>

#include "scenario/race_world.h"

namespace vlog::testing::handles_contract_test {
namespace {

using std::chrono::seconds;

Task<bool> Close(virtuallog::Appender* appender) {
  co_await appender->Close();
  co_return true;
}

TEST_CASE("Appenders: a batch is handed over once, at its place, before its records are told") {
  RaceWorld w(GENERATE(range(1, 11)));
  for (const char* client : {"a", "b"}) w.Log(client);
  w.SetLoss(0.05);  // so that some are only found when their segment has ended
  std::unique_ptr<virtuallog::Appender> appender = w.Log("a").NewAppender();
  std::map<Lsn, std::string> seen;
  appender->SeeAcknowledged([&](const virtuallog::RecordRun& run) {
    run.ForEach([&](Lsn at, std::string_view record) { CHECK(seen.emplace(at, record).second); });
  });
  size_t told = 0;
  size_t failed = 0;
  for (int i = 0; i < 100; ++i) {
    std::string record = std::to_string(i);
    appender->Append(record, [&, record](const StatusOr<Lsn>& at) {
      if (at.ok()) CHECK(seen[*at] == record);
      failed += !at.ok();
      ++told;
    });
    if (i % 20 == 10) w.StartSwap("b", "a test");
    if (i % 3 == 0) w.Pass(std::chrono::milliseconds(2));
  }
  REQUIRE(w.Until([&] { return told == 100; }));
  CHECK(seen.size() == 100 - failed);
  CHECK(failed < 50);
  CHECK(w.Run("a", Close(appender.get())));
}

TEST_CASE("Appenders: who gives up is told at once, and late answers find nobody") {
  RaceWorld w;
  virtuallog::AppenderOptions options;
  options.window = 1;
  std::unique_ptr<virtuallog::Appender> appender = w.Log("a").NewAppender(options);
  REQUIRE(w.Run("a", appender->Append("first")).ok());
  Instant back = w.world.now() + seconds(5);
  w.PauseNodes(seconds(5));
  std::vector<Status> told;
  for (const char* record : {"sent", "waits"}) {
    appender->Append(record, [&](const StatusOr<Lsn>& at) { told.push_back(at.status()); });
    REQUIRE(w.Run("a", w.Env("a").scheduler().Sleep(std::chrono::milliseconds(1))).ok());
  }
  appender->GiveUp(absl::AbortedError("no more"));
  CHECK(w.Run("a", Close(appender.get())));
  CHECK(w.world.now() < back);
  appender.reset();
  w.Pass(seconds(10));
  REQUIRE(told.size() == 2);
  CHECK(absl::IsUnknown(told[0]));
  CHECK(absl::IsAborted(told[1]));
  CHECK(*w.Run("b", w.Log("b").CheckTail()) <= Lsn(2));
}

TEST_CASE("Readers: to wait for more reads nothing, and a skip goes on just there") {
  RaceWorld w;
  std::unique_ptr<virtuallog::Reader> reader = w.Log("r").NewReader(Lsn());
  auto await_more = [&] { return w.Run("r", reader->AwaitMore(w.world.now() + seconds(1))); };
  CHECK(absl::IsDeadlineExceeded(await_more()));
  w.Append("a", "0");
  CHECK(await_more().ok());
  CHECK(reader->position() == Lsn());
  reader->SkipTo(Lsn(1));
  w.Swap("a");
  CHECK(absl::IsDeadlineExceeded(await_more()));
  w.StartAppend("a", "1");  // in one batch with the next
  w.Append("a", "2");
  reader->SkipTo(Lsn(2));
  CHECK(await_more().ok());
  StatusOr<virtuallog::ReadItem> item = w.Run("r", reader->Next());
  REQUIRE(item.ok());
  std::string read;
  for (const auto& run : item->runs) run.ForEach([&](Lsn, std::string_view text) { read += text; });
  CHECK(read == "2");
  CHECK(reader->position() == Lsn(3));
}

}  // namespace
}  // namespace vlog::testing::handles_contract_test
