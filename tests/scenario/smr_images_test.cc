// Images of a machine's state in its log: made, compared, loaded, and what they cover trimmed.
#include <catch2/catch.hpp>

#include "base/coding.h"
#include "base/crc64.h"
#include "scenario/replica_world.h"
#include "smr/image_records.h"
#include "smr/repairs.h"

namespace vlog::testing::smr_images_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Knows of all its commands, but holds only their sum, and some ballast that makes images long.
class Summary final : public smr::SmallMachine {
 public:
  std::string Apply(const smr::Entry& entry) override {
    sum = Crc64(entry.command, sum);
    ++count;
    if (entry.command == "rot") sum += rot;
    return std::to_string(count);
  }
  std::string Save() const override {
    std::string saved;
    PutFixed(&saved, sum);
    PutFixed(&saved, count);
    return saved + std::string(200'000, 'b');
  }
  Status Restore(std::string_view saved) override {
    Decoder in(saved);
    sum = in.Fixed<uint64_t>();
    count = in.Fixed<uint64_t>();
    ++restored;
    return in.ok() ? absl::OkStatus() : absl::DataLossError("cut off");
  }

  uint64_t sum = 0;
  uint64_t count = 0;
  int restored = 0;
  uint64_t rot = 0;  // what no other replica has
};

using Replicas = ReplicaWorld<Summary>;

smr::ReplicaOptions Small() {
  smr::ReplicaOptions options;
  options.image_every_bytes = 20'000;
  options.image_grace = milliseconds(1500);
  return options;
}

void Fill(Replicas& r, const std::string& name, Member<Summary>& member, int commands) {
  for (int i = 0; i < commands; ++i) {
    REQUIRE(r.Propose(name, member, name + std::to_string(i) + std::string(1000, '.')).ok());
  }
}

TEST_CASE("Images: a late replica loads the newest one, and what older ones cover is trimmed") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Replicas r(seed, Small());
    auto a = r.Start("a");
    auto b = r.Start("b");
    std::optional<Lsn> first;
    for (int round = 0; round < 6; ++round) {
      Fill(r, "a", *a, 120);
      Fill(r, "b", *b, 120);
      r.w.Pass(seconds(4));
      if (round % 2 == 1) r.w.Swap("c");
      if (!first) first = a->replica->status().image;
    }
    smr::ReplicaStatus status = a->replica->status();
    REQUIRE(first.has_value());
    REQUIRE(status.image > first);
    CHECK_FALSE(status.differs);
    CHECK(status.image == b->replica->status().image);
    StatusOr<Lsn> trimmed = r.w.Run("a", r.w.Log("a").TrimPoint());
    REQUIRE(trimmed.ok());
    CHECK(*trimmed >= *first);
    CHECK(*trimmed < *status.image);
    auto late = r.Start("d");
    CHECK(late->machine.restored == 1);
    CHECK(late->machine.count == 6 * 240);
    CHECK(late->machine.sum == a->machine.sum);
    smr::ReplicaStats loaded = late->replica->status().stats;
    CHECK(loaded.images_loaded == 1);
    CHECK(loaded.applied < 3 * 240);
    smr::ReplicaStats did = a->replica->status().stats;
    CHECK(did.images_made + b->replica->status().stats.images_made >= 2);
    CHECK(did.images_loaded == 0);
    CHECK(did.applied > 6 * 240);
    // It takes part as the others do.
    REQUIRE(r.Propose("d", *late, "x").ok());
    REQUIRE(r.Sync("b", *b).ok());
    CHECK(b->machine.sum == late->machine.sum);
  }
}

TEST_CASE("Images: one that is asked for holds all that was applied, also without other replicas") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  Fill(r, "a", *a, 3);
  Lsn position = a->replica->status().position;
  Status made = r.w.Run("a", a->replica->MakeImage());
  INFO(made.ToString());
  REQUIRE(made.ok());
  CHECK(*a->replica->status().image >= position);
  auto b = r.Start("b");
  CHECK(b->machine.restored == 1);
  CHECK(b->machine.sum == a->machine.sum);
  REQUIRE(r.w.Run("b", b->replica->MakeImage()).ok());
  REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  CHECK(r.w.Run("a", r.w.Log("a").TrimPoint()).value() > Lsn());
}

TEST_CASE("Images: trims leave the one before the newest, and who stands there loads none") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  auto c = r.Start("c");
  Fill(r, "a", *a, 3);
  REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  Lsn first = *a->replica->status().image;
  REQUIRE(r.Sync("c", *c).ok());
  r.w.world.Pause(r.w.Life("c"), r.w.world.now() + seconds(60));
  Fill(r, "b", *b, 3);
  REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  r.w.Pass(seconds(1));
  CHECK(r.w.Run("a", r.w.Log("a").TrimPoint()).value() == first);
  r.w.Pass(seconds(60));
  REQUIRE(r.Sync("c", *c).ok());
  CHECK(c->machine.restored == 0);
  CHECK(c->machine.sum == b->machine.sum);
}

TEST_CASE("Images: a log that others read too is not trimmed") {
  smr::ReplicaOptions options = Small();
  options.trim = false;
  Replicas r(1, options);
  auto a = r.Start("a");
  for (int i = 0; i < 3; ++i) REQUIRE(r.w.Run("a", a->replica->MakeImage()).ok());
  r.w.Pass(seconds(1));
  CHECK(r.w.Run("a", r.w.Log("a").TrimPoint()).value() == Lsn());
}

// While "b" is paused, "a" writes an image, and everything before that is trimmed.
void OvertakeB(Replicas& r, Member<Summary>& a) {
  r.w.world.Pause(r.w.Life("b"), r.w.world.now() + seconds(1000));
  for (const char* node : {"n1", "n2", "n3"}) r.w.fabric.ResetConnections(r.w.HostOf("b"), node);
  Fill(r, "a", a, 250);
  r.w.Pass(seconds(60));
  Fill(r, "a", a, 5);
  REQUIRE(r.w.Run("a", r.w.Log("a").ForceTrim(a.replica->status().image.value())).ok());
  r.w.world.Resume(r.w.Life("b"));
}

TEST_CASE("Images: a replica goes on if a trim overtakes its search") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  OvertakeB(r, *a);
  // The search has its tail by then, and needs two seconds for the image.
  r.w.fabric.SetBandwidth(100'000);
  r.w.Pass(milliseconds(GENERATE(200, 600, 1200)));
  REQUIRE(b->machine.restored == 0);
  r.w.fabric.SetBandwidth(0);
  OvertakeB(r, *a);
  CHECK(r.Sync("b", *b) == absl::OkStatus());
  CHECK(b->machine.sum == a->machine.sum);
}

TEST_CASE("Images: a search looks above a trimmed tail, and ends if no image is left") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  Fill(r, "a", *a, 5);
  const Lsn stale = r.w.Tail("b");
  OvertakeB(r, *a);
  auto search = [&] { return r.w.Run("b", smr::FindImage(r.w.Log("b"), Lsn(), stale)).value(); };
  const smr::Survey found = search();
  REQUIRE(found.claims.newest() != nullptr);
  CHECK(found.claims.newest()->at == a->replica->status().image);
  r.Kill("a", std::move(a));
  REQUIRE(r.w.Run("b", r.w.Log("b").ForceTrim(r.w.Tail("b"))).ok());
  CHECK(search().claims.newest() == nullptr);
}

TEST_CASE("Images: the tail check of a search waits through an outage, unless it is stopped") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  Fill(r, "a", *a, 5);
  const Lsn before = r.w.Tail("b");
  r.w.fabric.Isolate({r.w.HostOf("b")});
  bool stop = false;
  const std::function stopped = [&stop] { return stop; };
  auto patient = StartTask(r.w.Env("b"), smr::LearnTail(r.w.Log("b")));
  auto stoppable = StartTask(r.w.Env("b"), smr::LearnTail(r.w.Log("b"), &stopped));
  REQUIRE_FALSE(r.w.Run("b", r.w.Log("b").CheckTail()).ok());
  stop = true;
  REQUIRE(r.w.Until([&] { return stoppable->has_value(); }));
  CHECK(absl::IsCancelled(stoppable->value().status()));
  r.w.fabric.HealAll();
  REQUIRE(r.w.Until([&] { return patient->has_value(); }));
  CHECK(patient->value().value() >= before);
}

TEST_CASE("Images: an acknowledged command that an image jumps over ends as unknown") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  OvertakeB(r, *a);
  const Answers answers = std::make_shared<Answers::element_type>();
  // The command is acknowledged long before the image has arrived.
  r.w.fabric.SetBandwidth(100'000);
  const uint64_t count = a->machine.count;
  Replicas::ProposeSoon(*b, "x", answers);
  r.w.Pass(milliseconds(1500));
  REQUIRE(a->machine.count == count + 1);
  REQUIRE(answers->empty());
  r.w.fabric.SetBandwidth(0);
  OvertakeB(r, *a);
  REQUIRE(r.w.Until([&] { return !answers->empty(); }));
  CHECK(b->machine.restored == 1);
  CHECK_THAT(answers->front().status().ToString(), Catch::StartsWith("UNKNOWN: result unknown"));
}

TEST_CASE("Images: two replicas in a directory respect each other's claims") {
  Replicas r(1, Small());
  r.options.alone = true;
  auto a = r.Start("a");
  auto b = r.Start("b");
  r.w.fabric.SetBandwidth(1'000'000);
  const Lsn due = r.w.Tail("a");
  REQUIRE(r.Propose("a", *a, std::string(30'000, 'x')).ok());
  r.w.Pass(seconds(20));
  CHECK(a->replica->status().image.value().value() == due.value() + 1);
}

TEST_CASE("Images: who slept behind a trim goes on from one, and its commands end as unknown") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Replicas r(seed, Small());
    auto a = r.Start("a");
    auto b = r.Start("b");
    auto c = r.Start("c");
    Fill(r, "b", *b, 5);
    auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
    auto others = std::make_shared<std::vector<StatusOr<std::string>>>();
    for (int i = 0; i < 4; ++i) {
      Replicas::ProposeSoon(*a, "a" + std::to_string(i), others);
      Replicas::ProposeSoon(*b, "x" + std::to_string(i), answers);
      r.w.Pass(std::chrono::microseconds(200));
    }
    // Some are told before, some lie in the log, some were never sent.
    r.w.Pass(std::chrono::microseconds(300 * seed));
    r.w.world.Pause(r.w.Life("b"), r.w.world.now() + seconds(60));
    for (int round = 0; round < 4; ++round) {
      Fill(r, "a", *a, 250);
      r.w.Pass(seconds(4));
    }
    r.w.Pass(seconds(60));
    REQUIRE(r.w.Until([&] { return answers->size() == 4; }));
    for (const StatusOr<std::string>& answer : *answers) {
      CHECK((answer.ok() || absl::IsUnknown(answer.status())));
    }
    REQUIRE(r.Sync("b", *b).ok());
    CHECK(b->machine.restored >= 1);
    REQUIRE(r.Propose("b", *b, "after").ok());
    REQUIRE(r.Sync("c", *c).ok());
    CHECK(b->machine.sum == c->machine.sum);
    CHECK(b->machine.count == c->machine.count);
  }
}

TEST_CASE("Images: a state that differs is told by both, and makes no image") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  b->machine.rot = 7;
  REQUIRE(r.Propose("a", *a, "rot").ok());
  Status made = r.w.Run("a", a->replica->MakeImage());
  CHECK(absl::IsInternal(made));
  CHECK(a->replica->status().differs);
  REQUIRE(r.Sync("b", *b).ok());
  CHECK(b->replica->status().differs);
  CHECK(b->replica->status().stats.images_differing == 1);
  CHECK_FALSE(b->replica->status().image.has_value());
}

TEST_CASE("Images: without any, commands end before there is no room for one") {
  Replicas r(1, Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  b->machine.rot = 7;
  REQUIRE(r.Propose("a", *a, "rot").ok());
  REQUIRE(absl::IsInternal(r.w.Run("a", a->replica->MakeImage())));
  StatusOr<std::string> last = std::string();
  int taken = 0;
  for (; last.ok() && taken < 200; ++taken) {
    last = r.Propose("a", *a, std::string(500'000, 'x'));
  }
  CHECK(absl::IsResourceExhausted(last.status()));
  CHECK(taken > 130);
  r.Kill("b", std::move(b));
  CHECK(absl::IsInternal(r.w.Run("a", a->replica->MakeImage())));
  smr::ReplicaId right(a->replica->status().id);
  REQUIRE(r.w.Run("c", smr::Resolve(r.w.Log("c"), right)).ok());
  CHECK(r.Propose("a", *a, "x").ok());
}

TEST_CASE("Images: a claimant or a checker that dies leaves no image, and the next one is whole") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Replicas r(seed, Small());
    auto a = r.Start("a");
    auto b = r.Start("b");
    auto c = r.Start("c");
    Fill(r, "a", *a, 3);
    auto asked = StartTask(r.w.Env("a"), a->replica->MakeImage());
    r.w.Pass(milliseconds(150 * seed));
    if (seed % 2 == 0) {
      r.Kill("a", std::move(a));
    } else {
      r.Kill("b", std::move(b));
    }
    r.w.Pass(seconds(2));
    REQUIRE(r.w.Run("c", c->replica->MakeImage()).ok());
    auto d = r.Start("d");
    CHECK(d->machine.restored == 1);
    CHECK(d->machine.sum == c->machine.sum);
  }
}

TEST_CASE("Images: one is made for who wants one, however often he asks meanwhile") {
  Replicas r(GENERATE(1, 2, 3), Small());
  auto a = r.Start("a");
  auto b = r.Start("b");
  auto c = r.Start("c");
  Fill(r, "a", *a, 3);
  auto append = [&r](smr::RecordKind kind, const std::string& body) {
    return r.w.Append("other", smr::EncodeRecord(kind, r.w.Env("other").WallNow(), body));
  };
  std::string hole = smr::EncodeRange({Lsn(0), Lsn(1)});
  // Somebody is at a long one.
  Lsn claim = append(smr::RecordKind::kClaim, smr::EncodeClaim({smr::ReplicaId(7), 20'000, true}));
  for (uint32_t chunk = 0; chunk < 4; ++chunk) {
    append(smr::RecordKind::kChunk, smr::EncodeChunk({claim, chunk, "..."}));
    append(smr::RecordKind::kWanted, hole);
    r.w.Pass(seconds(20));
  }
  CHECK_FALSE(a->replica->status().image.has_value());
  // He has died.
  r.w.Pass(seconds(20));
  append(smr::RecordKind::kWanted, hole);
  r.w.Pass(seconds(20));
  CHECK(a->replica->status().image > claim);
}

}  // namespace
}  // namespace vlog::testing::smr_images_test
