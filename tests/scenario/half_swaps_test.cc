// Swaps whose initiator dies at the seal, so that another process has to complete them.
#include <catch2/catch.hpp>

#include <deque>
#include <map>
#include <random>

#include "scenario/lifecycle.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"

namespace vlog::testing::half_swaps_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::array<const char*, 6> kTypes = {"sequencer", "raft", "paxos",
                                               "ledger",    "isr",  "striped"};

// The log moves from nodes 1, 2 and 3 to nodes 1, 4 and 5.
void CheckRecovers(const std::string& kind, const std::string& lines) {
  const std::string text =
      "nodes 5\nlog sequencer, led by 1, on 1 2 3\ndelay 30ms\nwrite 2 writers, 10/s\n3s swap to " +
      kind + ", led by 1, on 1 4 5\nwhen seal reaches 2 kill operator\n" + lines;
  const RunReport report =
      RunExperiment(scenario::ParseScenario(text, "a.vlog").value(), 1, RunOptions());
  INFO(text << "\n" << report.why);
  CHECK(report.ok());
}

TEST_CASE("Half swaps: a successor that dies after its early appends is not installed") {
  CheckRecovers(GENERATE("sequencer", "ledger"),
                "when seal reaches 2 pause 2 for 3s\nwhen seal reaches 2 pause 3 for 3s\n"
                "when seal reaches 2 pause 5 for 3s\n5500ms kill 4\n5500ms kill 5\n30s end\nexpect "
                "pause < 15s");
}

TEST_CASE("Half swaps: a dead successor is waited for only once", "[reaches seal-intent-refused]") {
  CheckRecovers(
      GENERATE(from_range(kTypes)),
      "when seal reaches 2 kill 4\nwhen seal reaches 2 kill 5\n20s end\nexpect pause < 8s");
}

TEST_CASE("Half swaps: a process that cannot decode a segment takes no stripe for a loser") {
  OperatorWorld world(1, 3, lifecycle::OfKind("striped"));
  world.Append();
  Person older(world.nodes, "older");
  client::ClusterOptions options{.seeds = {NodeWorld::AddressOf(1)}};
  options.register_kinds = [](auto&&...) {};
  older.cluster = older.Run(client::Cluster::ConnectOn(older.env, options)).value();
  virtuallog::SharedLog* log = older.Run(older.cluster->OpenLog("a")).value();
  const LogletId stripe =
      loglets::PartOf({"a", SegmentIndex(0), log->known_chain()->last().made.id}, 1);
  CHECK_FALSE(older.Run(log->ReleaseReplica(stripe, {NodeId(1), DiskId()}, Offset())).ok());
}

// A writer sends several batches early and is cut off, while another client changes the chain.
class CutOffWriter : private OperatorWorld {
 public:
  explicit CutOffWriter(uint64_t seed)
      : OperatorWorld(seed, 3, {kTypes[seed % kTypes.size()], {.sequencer = NodeId(1)}}),
        dice_(seed),
        other_(nodes, "other") {
    nodes.fabric.SetDelay(milliseconds(15), milliseconds(20));
    nodes.RunFor(seconds(10));
    other_.Connect(1);
    others_ = other_.Run(other_.cluster->OpenLog("a")).value();
    others_appender_ = others_->NewAppender();
    appender = log->NewAppender({.max_batch_bytes = 8});
    Submit(1);
    AwaitAnswers();
    (void)user.Run(log->CheckTail());
  }
  CutOffWriter(const CutOffWriter&) = delete;
  CutOffWriter& operator=(const CutOffWriter&) = delete;
  ~CutOffWriter() {
    user.env->Crash();
    other_.env->Crash();
  }

  // Returns what became of the successor, or "" if it stored no early append.
  std::string Run() {
    if (Pick(2) == 0) AppendOther();
    const Lsn base = ReadAll();
    const virtuallog::Segment successor{SegmentIndex(log->known_chain()->last().index.value() + 1),
                                        base, SealAndDie(), WallTime()};
    const bool commits = Pick(2) == 0;
    if (Pick(3) == 0) nodes.fabric.Cut("n2", "user");
    for (const char* peer : {"n1", "n3"}) {
      if (!commits) nodes.fabric.Cut("n2", peer);
    }
    Submit(2 + Pick(20));
    nodes.RunFor(milliseconds(150 + Pick(100)));
    const bool early =
        log->known_chain()->last().index < successor.index &&
        Hosts(2, successor.index, [](const auto& each) { return each.tail > Offset(); });
    nodes.fabric.Isolate({"user"});
    Submit(Pick(4));
    if (Pick(2) == 0) Restart(2);
    for (const char* peer : {"n1", "n3"}) nodes.fabric.Heal("n2", peer);
    for (uint64_t steps = 1 + Pick(5); steps > 0; --steps) Change();
    ReadAll();
    const std::shared_ptr<const virtuallog::Chain> chain = others_->known_chain();
    nodes.fabric.HealAll();
    Submit(2);
    AwaitAnswers();
    CheckAnswers();
    if (!early) return "";
    if (chain->Find(successor.index) == nullptr)
      return chain->Truncated(successor) ? "trimmed" : "empty";
    return chain->Find(successor) == nullptr ? "rival" : "held";
  }

 private:
  uint64_t Pick(uint64_t below) { return dice_() % below; }

  bool Hosts(uint64_t node, SegmentIndex index,
             const std::function<bool(const loglets::HostedLoglet&)>& fits) {
    return std::ranges::any_of(nodes.node(node)->status().loglets, [&](const auto& each) {
      return each.loglet.id.segment == index && fits(each.loglet);
    });
  }

  virtuallog::Proposal SealAndDie() {
    const SegmentIndex index = log->known_chain()->last().index;
    Person initiator(nodes, "initiator");
    initiator.Connect(1);
    virtuallog::SharedLog* own = initiator.Run(initiator.cluster->OpenLog("a")).value();
    virtuallog::ReconfigureRequest request{.kind = kTypes[Pick(kTypes.size())]};
    request.placement.sequencer = NodeId(2);
    request.allow_fewer_copies = true;
    StartTask(*initiator.env, own->Reconfigure(request));
    REQUIRE(nodes.RunUntil([&] { return own->known_chain()->intent().has_value(); }));
    virtuallog::Proposal successor = own->known_chain()->intent()->successor;
    REQUIRE(nodes.RunUntil(
        [&] { return Hosts(1, index, [](const auto& each) { return each.sealed; }); }));
    return successor;
  }

  void Submit(uint64_t count) {
    for (; count > 0; --count) {
      const std::string record = std::to_string(answers_.size()) + std::string(padding_, ' ');
      appender->Append(std::string_view(record), [answer = &answers_.emplace_back()](
                                                     const StatusOr<Lsn>& at) { *answer = at; });
    }
  }

  void AwaitAnswers() {
    REQUIRE(nodes.RunUntil([this] {
      return std::ranges::all_of(answers_, [](const auto& each) { return each.has_value(); });
    }));
  }

  void AppendOther() { (void)other_.Run(others_appender_->Append(std::string("other"))); }

  void Restart(uint64_t node) {
    nodes.Crash(node);
    nodes.Start(node);
  }

  void Change() {
    const uint64_t what = Pick(10);
    if (what == 0) {
      REQUIRE(nodes.AwaitJoined());
      Restart(1 + Pick(3));
    } else if (what < 3) {
      AppendOther();
    } else if (what < 7) {
      (void)other_.Run(others_->ForceReconfigure(kTypes[Pick(kTypes.size())], "test"));
    } else {
      trimmed_ = true;
      (void)other_.Run(others_->ForceTrim(ReadAll()));
    }
  }

  // Returns the tail.
  Lsn ReadAll() {
    const std::unique_ptr<virtuallog::Reader> reader = others_->NewReader(Lsn(records_.size()));
    for (int failures = 0;;) {
      const StatusOr<Lsn> tail = other_.Run(others_->CheckTail());
      if (tail.ok() && *tail == reader->position()) return *tail;
      const StatusOr<virtuallog::ReadItem> item =
          other_.Run(reader->Fetch(nodes.world.now() + seconds(2)));
      if (!item.ok()) {
        REQUIRE(++failures < 10);
        nodes.RunFor(seconds(1));
        continue;
      }
      REQUIRE_FALSE(item->gap);
      for (const virtuallog::RecordRun& run : item->runs)
        run.ForEach([this](Lsn, std::string_view record) { records_.emplace_back(record); });
    }
  }

  void CheckAnswers() {
    ReadAll();
    std::map<size_t, Lsn> stored;
    for (size_t at = 0; at < records_.size(); ++at) {
      if (records_[at] == "other") continue;
      const size_t number = std::stoul(records_[at]);
      REQUIRE((stored.empty() || stored.rbegin()->first < number));  // once, and in order
      stored[number] = Lsn(at);
    }
    for (size_t number = 0; number < answers_.size(); ++number) {
      const StatusOr<Lsn>& answer = answers_[number].value();
      if (trimmed_ && absl::IsUnknown(answer.status())) continue;
      REQUIRE(answer.status() == absl::OkStatus());
      REQUIRE(stored.at(number) == *answer);
    }
  }

  std::mt19937_64 dice_;
  const size_t padding_ = Pick(3) == 0 ? 20'000 : 8;  // a large record goes to a stripe
  Person other_;
  virtuallog::SharedLog* others_ = nullptr;
  std::unique_ptr<virtuallog::Appender> others_appender_;
  std::deque<std::optional<StatusOr<Lsn>>> answers_;
  std::vector<std::string> records_;  // by LSN, read before any trim
  bool trimmed_ = false;
};

TEST_CASE("Half swaps: early appends are stored once and in order, whatever becomes of the index",
          "[reaches early-won]"
          "[reaches early-dropped]"
          "[reaches early-rival]"
          "[reaches early-empty]"
          "[reaches resolve-trimmed]") {
  std::map<std::string, int> outcomes;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    ++outcomes[CutOffWriter(seed).Run()];
  }
  for (const char* outcome : {"held", "rival", "trimmed", "empty"}) {
    CAPTURE(outcome);
    CHECK(outcomes[outcome] > 0);
  }
}

}  // namespace

}  // namespace vlog::testing::half_swaps_test
