#include "sim/runner/cells.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "loglets/quorums.h"

namespace vlog::testing {
namespace {

enum class CellFault : uint8_t { kDead, kFrozen, kDistant };
// What the writer does. Only large records reach the stripes of a striped log.
enum class CellLoad : uint8_t { kSmallRecords, kLargeRecords, kStateMachine };

// One way, in milliseconds.
constexpr int64_t kNearMillis = 1;
constexpr int64_t kDistantMillis = 50;

// An operation ends within so many round trips and milliseconds; docs/internals/testing.md has the
// reasons.
struct CellBound {
  const char* operation;
  int64_t round_trips;
  int64_t waits;
};
constexpr CellBound kAppendBound{"append", 4, 0};
constexpr CellBound kCommandBound{"command", 6, 2};
constexpr CellBound kDeliveryBound{"delivery", 6, 2};
constexpr CellBound kTailCheckBound{"read", 6, 2};
constexpr CellBound kMachineReadBound{"read", 10, 2};
constexpr CellBound kTrimBound{"trim", 20, 100};
constexpr CellBound kSealBound{"append", 10, 0};  // of the appends during a swap
constexpr CellBound kSwapBound{"swap", 30, 300};

// The faulty nodes of one cell, and what follows from them.
class CellPlan {
 public:
  CellPlan(const CellLog& log, CellLoad load, CellFault fault, std::vector<uint64_t> faulty)
      : log_(log), load_(load), fault_(fault), faulty_(std::move(faulty)) {}

  // None if the log is not meant to serve this load.
  [[nodiscard]] std::optional<Cell> Make() const {
    using loglets::Operation;
    const bool distant = fault_ == CellFault::kDistant;
    const bool fails_over = Spares(Operation::kFailover) && (Elects() || HasMetastore());
    const bool appends = Spares(Operation::kAppend) && (!HitsLeader() || fails_over || distant);
    const bool reads = Spares(Operation::kTailCheck) && Spares(Operation::kRead);
    const bool machine = load_ == CellLoad::kStateMachine;
    if (!appends || (machine && !reads && !distant)) return std::nullopt;

    std::string text = CellSettings(log_) + LoadLines(reads || distant) + FaultLines();
    absl::StrAppend(&text, "3500ms phase steady\n",
                    Expect(machine ? kCommandBound : kAppendBound, true, kSteady),
                    Expect(kDeliveryBound, true, kSteady));
    if (reads || distant)
      text += Expect(machine ? kMachineReadBound : kTailCheckBound, reads, kSteady);
    if (machine) return Cell{Name(), text + "4500ms end\n"};
    const bool trims = reads && Spares(Operation::kTrim) && HasMetastore();
    CellBound trim = kTrimBound;
    trim.waits *= 1 + std::ssize(log_.needs.parts);
    if (trims || distant) absl::StrAppend(&text, "4s trim\n", Expect(trim, trims, ""));
    text += "4500ms phase later\n";
    // A swap that cannot be sealed must be refused, and leave the appends alone.
    const bool swaps = Spares(Operation::kSeal) && fails_over && HasMetastore();
    if (HasMetastore() || distant) absl::StrAppend(&text, "5s swap to ", log_.kind, "\n");
    // A swap asks every node that answers before it chooses the replicas.
    if (swaps || distant) {
      absl::StrAppend(&text, "expect swaps >= 1\n", Expect(kSwapBound, false, ""),
                      Expect(kSealBound, swaps, " in later"));
    } else {
      text += Expect(kAppendBound, true, " in later");
    }
    return Cell{Name(), text + "5500ms end\n"};
  }

 private:
  static constexpr const char* kSteady = " in steady";

  [[nodiscard]] bool IsFaulty(NodeId node) const {
    return std::ranges::count(faulty_, node.value()) > 0;
  }
  [[nodiscard]] bool Elects() const { return log_.needs.first_leader != NodeId(); }
  [[nodiscard]] bool HasMetastore() const { return 2 * faulty_.size() < log_.nodes; }
  [[nodiscard]] bool Spares(loglets::Operation operation) const {
    return SpareReplicas(log_.needs, operation, [this](const loglets::NodeLife& life) {
             return !IsFaulty(life.node);
           }) >= 0;
  }

  // Whether the first segment has a faulty node that it cannot do without.
  [[nodiscard]] bool HitsLeader() const {
    const auto faulty = [this](const loglets::NodeLife& life) { return IsFaulty(life.node); };
    return IsFaulty(log_.needs.leader()) || (log_.needs.min_in_sync > 0 && !faulty_.empty()) ||
           (load_ == CellLoad::kLargeRecords && std::ranges::any_of(log_.needs.all_of, faulty));
  }

  // `spared`: the operation has a quorum without the faulty nodes.
  [[nodiscard]] std::string Expect(const CellBound& bound, bool spared, const char* phase) const {
    // Distance causes no failover, and the route of a registered protocol may lead through any
    // node.
    const bool far = fault_ == CellFault::kDistant && (!spared || HitsLeader() || log_.relays);
    const int64_t round_trip = 2 * (far ? kDistantMillis : kNearMillis);
    int64_t round_trips = bound.round_trips + (log_.relays ? log_.nodes : 0);
    if (load_ == CellLoad::kLargeRecords) round_trips *= 2;
    return absl::StrCat("expect ", bound.operation, " max < ",
                        round_trips * round_trip + bound.waits, "ms", phase, "\n");
  }

  [[nodiscard]] std::string LoadLines(bool reads) const {
    return absl::StrCat(load_ == CellLoad::kStateMachine ? "target machine\n" : "",
                        load_ == CellLoad::kLargeRecords ? "write 1 writer, 16 KiB, 300/s\n"
                                                         : "write 1 writer, 100 B, 1000/s\n",
                        reads ? "mix 10 % reads\n" : "", "read 1 reader\n");
  }

  // Dead and frozen nodes fail before the writer of a ledger claims it.
  [[nodiscard]] std::string FaultLines() const {
    std::string lines;
    if (fault_ != CellFault::kDistant) {
      absl::StrAppend(&lines, "delay ", kNearMillis, "ms\n");
      for (const uint64_t node : faulty_)
        absl::StrAppend(&lines, fault_ == CellFault::kDead ? "300ms kill " : "300ms pause ", node,
                        "\n");
      return lines;
    }
    lines = "zones near";
    for (uint64_t node = 1; node <= log_.nodes; ++node) {
      if (!IsFaulty(NodeId(node))) absl::StrAppend(&lines, " ", node);
    }
    for (const uint64_t node : faulty_) absl::StrAppend(&lines, ", far", node, " ", node);
    return absl::StrCat(lines, "\nclients in near\ndelay ", kNearMillis, "ms, ", kDistantMillis,
                        "ms between zones\n");
  }

  [[nodiscard]] std::string Name() const {
    std::string name = absl::StrCat(log_.kind, " ", log_.replication);
    if (load_ == CellLoad::kLargeRecords) name += ", large records";
    if (load_ == CellLoad::kStateMachine) name += ", state machine";
    if (faulty_.empty()) return name + ", no fault";
    const char* state = fault_ == CellFault::kDead ? " dead" : " frozen";
    return absl::StrCat(name, faulty_.size() == 1 ? ", node " : ", nodes ",
                        absl::StrJoin(faulty_, " "),
                        fault_ == CellFault::kDistant ? " distant" : state);
  }

  const CellLog& log_;
  const CellLoad load_;
  const CellFault fault_;
  const std::vector<uint64_t> faulty_;
};

}  // namespace

std::string CellSettings(const CellLog& log) {
  return absl::StrCat("nodes ", log.nodes, "\nlog ", log.kind, ", ", log.replication,
                      ", led by 1\ndisks 100us\n");
}

std::vector<Cell> CellsOf(const CellLog& log) {
  std::vector<Cell> cells;
  const auto add = [&](CellLoad load, CellFault fault, const std::vector<uint64_t>& faulty) {
    if (std::optional<Cell> cell = CellPlan(log, load, fault, faulty).Make())
      cells.push_back(*std::move(cell));
  };
  std::vector<CellLoad> loads = {CellLoad::kSmallRecords, CellLoad::kStateMachine};
  if (!log.needs.parts.empty()) loads.push_back(CellLoad::kLargeRecords);
  for (const CellLoad load : loads) {
    add(load, CellFault::kDead, {});
    for (const CellFault fault : {CellFault::kDead, CellFault::kFrozen, CellFault::kDistant}) {
      std::vector<uint64_t> followers;
      for (uint64_t node = log.nodes; node > 1; --node) {
        std::vector<uint64_t> with_leader = followers;
        with_leader.insert(with_leader.begin(), 1);
        followers.insert(followers.begin(), node);
        add(load, fault, followers);
        add(load, fault, with_leader);
      }
    }
  }
  return cells;
}

}  // namespace vlog::testing
