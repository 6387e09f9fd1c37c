#include "sim/runner/observations.h"

#include <algorithm>

#include "sim/runner/other_logs.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

void Observations::Start(const scenario::Scenario& scenario) {
  started_ = true;
  meter_.KeepNoSamples();
  if (WatchedLog(scenario) == kLabLog) meter_.ExcludeIdleTime();
  meter_.Start(world_.now(), world_.now() + scenario.end, scenario.warmup,
               WritesOf(scenario.target));
}

void Observations::End() {
  end_ = world_.now();
  meter_.End(end_);
}

std::shared_ptr<measure::TimedCall> Observations::Time(scenario::Operation operation) {
  return std::make_shared<measure::TimedCall>(&meter_, operation, [this] { return world_.now(); });
}

std::function<void(std::optional<Lsn>)> Observations::OnOperation(const std::string& host) {
  const std::shared_ptr<measure::TimedCall> call = Time(meter_.writes());
  if (end_ == Instant::Max()) open_operations_.insert(call);
  return [this, host, began = world_.now(), call](std::optional<Lsn> at) {
    open_operations_.erase(call);
    if (end_ != Instant::Max() && !meter_.in_grace()) return;
    call->End(at.has_value());
    if (!at || end_ != Instant::Max()) return;
    const uint64_t number = OnAppend(host);
    appends_[number].sent = began;
    OnAppended(number, *at);
  };
}

uint64_t Observations::OnAppend(const std::string& host) {
  SeenAppend& append = appends_.emplace_back();
  append.host = host;
  append.sent = world_.now();
  append.sent_line = history_.events();
  ++open_[host];
  return appends_.size() - 1;
}

void Observations::OnAppended(uint64_t number, const StatusOr<Lsn>& result) {
  SeenAppend& append = appends_[number];
  append.ended = world_.now();
  append.ended_line = history_.events();
  --open_[append.host];
  if (!result.ok()) {
    failed_ += end_ == Instant::Max();
    last_failure_ = result.status();
    return;
  }
  append.at = *result;
  acked_sent_at_ = std::max(acked_sent_at_, append.sent);
  if (started_) ++acked_;
}

bool Observations::HasOpenAppends() const {
  return std::any_of(open_.begin(), open_.end(), [](const auto& each) { return each.second > 0; });
}

bool Observations::HasOpenOperations() const {
  return std::ranges::any_of(open_operations_, [](const auto& call) { return !call.expired(); });
}

void Observations::OnEvent(size_t number, const scenario::Event& event, uint64_t leader) {
  events_.push_back({world_.now(), number, event, leader});
  meter_.EndEvent(meter_.BeginEvent(trace::PauseFinder::Until::kAnswer, world_.now()),
                  world_.now());
  const auto* phase = std::get_if<scenario::Phase>(&event);
  if (phase != nullptr) meter_.BeginPhase(phase->name, world_.now());
}

void Observations::OnFault(const std::string& fault, bool during_swap) {
  if (!started_) return;
  FaultCount& count = faults_[fault];
  if (count.fired++ == 0) count.acked_after = acked_;
  count.during_swaps += during_swap;
}

void Observations::OnChain(Version version, const virtuallog::Chain& chain) {
  if (version <= version_) return;
  version_ = version;
  meter_.NoteChain(chain, world_.now());
  for (const virtuallog::Segment& segment : chain.segments()) {
    segments_.try_emplace(segment.index, SeenSegment{segment, world_.now()});
  }
}

std::map<std::string, FaultCount> Observations::Faults() const {
  std::map<std::string, FaultCount> faults = faults_;
  for (auto& [name, count] : faults) count.acked_after = acked_ - count.acked_after;
  return faults;
}

}  // namespace vlog::testing
