// Rules of a machine that change for all replicas at one entry of the log.
#include <catch2/catch.hpp>

#include "absl/strings/numbers.h"
#include "scenario/replica_world.h"

namespace vlog::testing::smr_upgrade_test {
namespace {

// By the old rules a command counts one, by the new ones ten; each has a format of its own.
class Counter final : public smr::SmallMachine {
 public:
  std::string Apply(const smr::Entry&) override {
    return std::to_string(count += version() == 0 ? 1 : 10);
  }
  std::string Save() const override { return Mark() + std::to_string(count); }
  Status Restore(std::string_view saved) override {
    bool mine = saved.starts_with(Mark());
    saved.remove_prefix(std::min(saved.size(), Mark().size()));
    if (mine && absl::SimpleAtoi(std::string(saved), &count)) return absl::OkStatus();
    return absl::DataLossError("not of the format in force");
  }
  uint32_t known_version() const override { return knows; }

  uint32_t knows = 1;
  uint64_t count = 0;

 private:
  std::string Mark() const { return version() == 0 ? "old " : "new "; }
};

using Replicas = ReplicaWorld<Counter>;

Status StartOld(Replicas& r, const std::string& name, Member<Counter>* member) {
  member->machine.knows = 0;
  auto started = r.w.Run(name, smr::Replica::Start(r.w.Log(name), member->machine, r.options));
  if (started.ok()) member->replica = *std::move(started);
  return started.status();
}

TEST_CASE("Upgrades: rules change for all at one entry, and an older program stops there") {
  smr::ReplicaOptions options;
  options.image_grace = std::chrono::milliseconds(500);
  Replicas r(1, options);
  auto a = r.Start("a");
  auto b = r.Start("b");
  Member<Counter> old;
  REQUIRE(StartOld(r, "old", &old).ok());
  CHECK(*r.Propose("a", *a, "x") == "1");
  // In a roll-out the others still have to read the image.
  REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  Member<Counter> late;
  REQUIRE(StartOld(r, "late", &late).ok());
  CHECK(late.machine.count == 1);

  REQUIRE(r.w.Run("a", a->replica->Enable(1)).ok());
  CHECK(*r.Propose("b", *b, "y") == "11");
  CHECK(b->replica->status().version == 1);
  CHECK(absl::IsInvalidArgument(r.w.Run("a", a->replica->Enable(2))));
  REQUIRE(r.w.Until([&] { return !old.replica->status().stopped.ok(); }));
  CHECK(Message(old.replica->status().stopped).find("start a newer one") != std::string::npos);
  CHECK(old.machine.count == 1);

  REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  CHECK(r.Start("c")->machine.count == 11);
  Member<Counter> refused;
  Status started = StartOld(r, "refused", &refused);
  INFO(started.ToString());
  CHECK(absl::IsFailedPrecondition(started));
}

}  // namespace
}  // namespace vlog::testing::smr_upgrade_test
