// Trimmed and deleted records do not come back to a new reader, and a consumer lets go of them.
#include <catch2/catch.hpp>

#include "consume/consumer.h"
#include "scenario/reading_world.h"

namespace vlog::testing::reading {
namespace {

// The first item of a new reader at LSN 0.
StatusOr<virtuallog::ReadItem> ReadFirst(Person& person, virtuallog::SharedLog& log) {
  const std::unique_ptr<virtuallog::Reader> reader = log.NewReader(Lsn());
  reader->set_read_bytes(1);
  return person.Run(reader->Next());
}

Lsn EndOfGap(const StatusOr<virtuallog::ReadItem>& item) {
  return item.value().gap.value_or(virtuallog::Gap()).end;
}

TEST_CASE("Removed records: a new reader beside a replica that missed a trim gets the gap") {
  const std::string kind = GENERATE(Kinds());
  const bool tls = GENERATE(false, true);
  CAPTURE(kind, tls);
  World world(kind, tls);
  world.Write(10);
  world.Swap(kind);
  virtuallog::SharedLog& log = world.NewFollower("reader", /*near=*/3).log;
  Person& reader = world.people.back();
  world.nodes.RunFor(seconds(2));
  REQUIRE(ReadFirst(reader, log).value().runs.size() == 1);
  world.CutOff(3);
  world.nodes.fabric.Cut("user", "n3");
  world.nodes.RunFor(seconds(2));
  REQUIRE(world.user->Run(world.log->Trim(Lsn(5))).value() == Lsn(5));
  CHECK(EndOfGap(ReadFirst(reader, log)) == Lsn(5));
}

TEST_CASE("Removed records: a new reader with an old chain gets no dropped or deleted segment") {
  World world(GENERATE(Kinds()));
  world.Write(10);
  world.Swap("sequencer");
  world.Write(10);
  virtuallog::SharedLog& log = world.NewFollower("reader").log;
  Person& reader = world.people.back();
  REQUIRE(ReadFirst(reader, log).value().runs.size() == 1);
  if (GENERATE(false, true)) {
    REQUIRE(world.user->Run(world.log->Trim(Lsn(10))).ok());
    CHECK(EndOfGap(ReadFirst(reader, log)) == Lsn(10));
  } else {
    REQUIRE(world.user->Run(world.user->cluster->DeleteLog("a")).ok());
    CHECK(absl::IsNotFound(ReadFirst(reader, log).status()));
  }
}

TEST_CASE("Removed records: the check shares the first round trip, and one replica is enough") {
  const std::string kind = GENERATE(Protocols());
  CAPTURE(kind);
  World world(kind);
  world.Write(10);
  world.Swap(kind);
  world.nodes.fabric.AddDelay("reader", "", milliseconds(50));
  virtuallog::SharedLog& log = world.NewFollower("reader").log;
  Person& reader = world.people.back();
  const auto time_of_a_read = [&] {
    const Instant began = world.now();
    REQUIRE(ReadFirst(reader, log).value().runs.size() == 1);
    return world.now() - began;
  };
  world.nodes.RunFor(seconds(2));
  time_of_a_read();
  CHECK(time_of_a_read() < milliseconds(120));
  world.nodes.Crash(1);
  world.nodes.Crash(2);
  world.nodes.RunFor(seconds(10));
  time_of_a_read();
  world.nodes.RunFor(seconds(10));
  CHECK(time_of_a_read() < seconds(1));
}

TEST_CASE("Removed records: a consumer stops within two seconds, also inside of a batch") {
  const std::string cause = GENERATE("deletion", "trim", "permission");
  const size_t batch = GENERATE(1, 1000);
  CAPTURE(cause, batch);
  World world("sequencer", /*tls=*/true);
  REQUIRE(world.user->Run(world.log->AppendAt(Lsn(), std::vector<std::string>(2000, "x"))).ok());
  Person& person = world.Join("worker");
  const consume::ConsumerOptions options{.name = "c", .batch = batch};
  const auto consumer = person.Run(consume::Consumer::Open(*person.cluster, "a", options)).value();
  std::optional<Instant> removed_at;
  int handled = 0;
  StatusOr<consume::Delivery> next;
  while ((next = person.Run(consumer->Next(Instant::Max()))).ok()) {
    for (size_t i = 0; i < next->records.size() && consumer->gate()->StartRecord(); ++i) {
      REQUIRE(world.now() - removed_at.value_or(world.now()) < seconds(2));
      world.nodes.RunFor(milliseconds(20));
      // The lease lapses, and is renewed without a new read.
      if (++handled == 10 && batch == 1) {
        world.nodes.world.Pause(person.env->life(), world.now() + seconds(12));
        world.nodes.RunFor(seconds(13));
      }
      if (handled != 100) continue;
      if (cause == "deletion") REQUIRE(world.user->Run(world.user->cluster->DeleteLog("a")).ok());
      if (cause == "trim") REQUIRE(world.user->Run(world.log->ForceTrim(Lsn(1500))).ok());
      if (cause == "permission") {
        const metastore::AccessChange only_cursor{
            {RuleOf("worker", metastore::FirstRules().front().rights, "a.consumer.c")},
            metastore::FirstRules()};
        REQUIRE(
            world.user->Run(world.user->cluster->metastore().ChangeAccess(only_cursor, {})).ok());
      }
      removed_at = world.now();
    }
    (void)person.Run(consumer->Ack({}));
  }
  CHECK(world.now() - removed_at.value() < seconds(2));
  CHECK(next.status().code() == (cause == "deletion" ? absl::StatusCode::kNotFound
                                 : cause == "trim"   ? absl::StatusCode::kOutOfRange
                                                     : absl::StatusCode::kPermissionDenied));
  person.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::reading
