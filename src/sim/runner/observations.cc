#include "sim/runner/observations.h"

#include <algorithm>

namespace vlog::testing {

void Observations::Start() {
  start_ = world_.now();
  started_ = true;
  pauses_.Start(start_);
}

trace::PauseFinder Observations::Pauses() const {
  trace::PauseFinder pauses = pauses_;
  if (started_) pauses.Finish(end_);
  return pauses;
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
  if (!started_) return;
  ++acked_;
  if (pauses_.last_ack() < end_) pauses_.NoteAck(append.sent, world_.now());
}

bool Observations::HasOpenAppends() const {
  return std::any_of(open_.begin(), open_.end(), [](const auto& each) { return each.second > 0; });
}

void Observations::OnEvent(size_t number, const scenario::Event& event) {
  events_.push_back({world_.now(), number, event});
  pauses_.End(pauses_.Begin(trace::PauseFinder::Until::kAnswer, world_.now()), world_.now());
  const auto* phase = std::get_if<scenario::Phase>(&event);
  if (phase != nullptr) pauses_.BeginPhase(phase->name, world_.now());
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
