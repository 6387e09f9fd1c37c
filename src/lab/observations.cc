#include "lab/observations.h"

#include <algorithm>

namespace vlog::testing {

void Observations::Start() {
  start_ = world_.now();
  started_ = true;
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
  if (!result.ok()) return;
  append.at = *result;
  if (started_) acks_.Note(append.sent - start_, world_.now() - start_);
}

bool Observations::HasOpenAppends() const {
  return std::any_of(open_.begin(), open_.end(), [](const auto& each) { return each.second > 0; });
}

void Observations::OnEvent(size_t number, const scenario::Event& event) {
  events_.push_back({world_.now(), number, event});
}

void Observations::OnFault(const std::string& fault, bool during_swap) {
  if (!started_) return;
  FaultCount& count = faults_[fault];
  if (count.fired++ == 0) count.acked_after = acks_.count();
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
  for (auto& [name, count] : faults) count.acked_after = acks_.count() - count.acked_after;
  return faults;
}

}  // namespace vlog::testing
