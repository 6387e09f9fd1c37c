#include "sim/runner/run_inspector.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/workloads/machine_driver.h"

namespace vlog::testing {
namespace {

// A state is checked after about one change for each so many of its bytes.
constexpr size_t kBytesACheck = 2048;
constexpr uint64_t kAcknowledgementsACheck = 4;
constexpr uint64_t kDeliveriesACheck = 16;
// A check goes through all batches in flight, so it lets one acknowledgement pass for so many.
constexpr uint64_t kEffortAnAcknowledgement = 8;
// A run that measures has much more load, and is not meant to find bugs.
constexpr uint64_t kRarerWhenMeasuring = 16;
// After an election or a change of the chain.
constexpr int kEagerChecks = 8;
constexpr size_t kOlderRecords = 64;
// Most checks believe what a running journal calls durable. They read its disk ever more rarely.
constexpr uint64_t kFirstDiskRead = 32;
constexpr uint64_t kDiskReadSpacing = 8;

}  // namespace

RunInspector::RunInspector(const scenario::Scenario& scenario, uint64_t seed, ReplicaOracle& oracle,
                           RunReport& report)
    : limits_(scenario.limits),
      measures_(scenario.Measures()),
      oracle_(oracle),
      report_(report),
      dice_(static_cast<uint32_t>(seed)),
      next_disk_read_(kFirstDiskRead + seed % (kFirstDiskRead * kDiskReadSpacing)) {
  for (const scenario::ServiceProcess& each : scenario.ServiceProcesses())
    service_.insert(each.name());
}

void RunInspector::OnApplied(const env::AppliedEntry& entry) {
  const std::string found = replicas_.Compare(entry);
  if (!found.empty()) report_.Fail(kReplicasDiffer, found);
}

void RunInspector::OnReplicaStopped(const std::string& process, const Status& why) {
  const bool outdated = HasCause(why, kCauseProgramOutdated);
  if (!outdated && !absl::IsInternal(why)) return;
  report_.Fail(outdated ? "a replica is outdated" : "the machine fails",
               absl::StrCat("a replica of ", process, " has stopped: ", Message(why)));
}

bool RunInspector::IsCheckDue(size_t bytes) {
  const uint64_t one_in = (1 + bytes / kBytesACheck) * (measures_ ? kRarerWhenMeasuring : 1);
  return one_in == 1 || dice_() % one_in == 0;
}

void RunInspector::Compare(const std::string& subject, const std::string& value,
                           const Basis& basis) {
  const auto [known, added] = agreed_.try_emplace(subject, value);
  if (added) eager_ = kEagerChecks;
  if (known->second == value || oracle_.lost_votes().Include(basis)) return;
  report_.Fail(kAgreementRule,
               absl::StrCat(subject, " is ", value, ", but it was ", known->second));
}

void RunInspector::OnElected(const env::Election& election) {
  if (elected_) elected_(election);
  const std::string lack = oracle_.FindUndurable(election);
  if (!lack.empty()) report_.Fail(kDurabilityRule, "when its leader was elected, " + lack);
}

void RunInspector::OnDelivered(env::Acknowledgement batch) {
  if (batch.marked) {
    const auto [highest, added] = delivered_.try_emplace(batch.loglet, batch.offset);
    if (!added && batch.offset <= highest->second) return;
    highest->second = batch.offset;
  } else if (skips_ > 0 ||
             dice_() % (kDeliveriesACheck * (measures_ ? kRarerWhenMeasuring : 1)) != 0) {
    return;
  }
  using Evidence = ReplicaOracle::Evidence;
  const std::string lack =
      oracle_.FindUndurable(batch, batch.marked ? Evidence::kJournalsOrDisks : Evidence::kJournals);
  if (!lack.empty()) report_.Fail(kDurabilityRule, "when it was delivered, " + lack);
  skips_ += oracle_.TakeEffort() / kEffortAnAcknowledgement;
}

void RunInspector::OnSealed(const env::SealedLoglet& sealed) {
  std::set<Replica> answered;
  for (const auto& [replica, promise] : promises_[env::SealSubject(sealed.loglet)])
    answered.insert(replica);
  const std::string lack = oracle_.FindUndurable(sealed, answered);
  if (!lack.empty()) report_.Fail(kDurabilityRule, "when its seal succeeded, " + lack);
}

void RunInspector::OnPromised(const env::Promiser& who, const env::Promise& answered,
                              const env::Promise& stored) {
  promises_[who.subject][who.replica] = answered;
  if (stored.Keeps(answered) || oracle_.IsExcused(who.replica)) return;
  report_.Fail(kDurabilityRule, absl::StrCat("node ", who.replica.node.value(), " answered with ",
                                             who.subject, " before that was durable"));
}

void RunInspector::OnRecovered(const env::Promiser& who, const env::Promise& held) {
  // A clone lacks what the original has promised since the copy, and is rejected.
  if (oracle_.HasClone(who.replica.node)) return;
  const auto subject = promises_.find(who.subject);
  if (subject == promises_.end()) return;
  const auto answered = subject->second.find(who.replica);
  if (answered == subject->second.end() || held.Keeps(answered->second) ||
      oracle_.IsExcused(who.replica))
    return;
  report_.Fail(kDurabilityRule, absl::StrCat("node ", who.replica.node.value(), " has forgotten ",
                                             who.subject, ", which it had answered with"));
}

void RunInspector::CheckAfterLies() {
  const std::string lack = oracle_.FindLostToLies(doubtful_);
  if (!lack.empty()) report_.Fail(kDurabilityRule, "after it was acknowledged, " + lack);
}

void RunInspector::OnAcknowledged(env::Acknowledgement batch) {
  if (oracle_.HasLyingDisk()) doubtful_.push_back(batch);
  if (batch.after_seal) return due_.push_back(std::move(batch));
  const uint64_t one_in = kAcknowledgementsACheck * (measures_ ? kRarerWhenMeasuring : 1);
  if (skips_ > 0) {
    --skips_;
    return;
  }
  if (eager_ == 0 && dice_() % one_in != 0) return;
  eager_ -= eager_ > 0 ? 1 : 0;
  due_.push_back(std::move(batch));
}

void RunInspector::CheckAcknowledged() {
  using Evidence = ReplicaOracle::Evidence;
  for (env::Acknowledgement& record : std::exchange(due_, {})) {
    const bool reads_disks = ++checked_ == next_disk_read_;
    if (reads_disks) next_disk_read_ *= kDiskReadSpacing;
    std::string lack =
        oracle_.FindUndurable(record, reads_disks ? Evidence::kDisks : Evidence::kJournalsOrDisks);
    if (!lack.empty()) return report_.Fail(kDurabilityRule, "when it was acknowledged, " + lack);
    if (older_.size() < kOlderRecords) {
      older_.push_back(std::move(record));
    } else if (checked_ % kAcknowledgementsACheck == 0) {
      env::Acknowledgement& older = older_[dice_() % kOlderRecords];
      lack = oracle_.FindUndurable(std::exchange(older, std::move(record)), Evidence::kJournals);
      if (!lack.empty()) return report_.Fail(kDurabilityRule, "after it was acknowledged, " + lack);
    }
  }
  skips_ += oracle_.TakeEffort() / kEffortAnAcknowledgement;
}

}  // namespace vlog::testing
