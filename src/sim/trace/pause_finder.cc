#include "sim/trace/pause_finder.h"

#include <algorithm>

#include "base/check.h"

namespace vlog::trace {

size_t PauseFinder::Begin(Until until, Instant now) {
  Event event;
  event.until = until;
  event.begin = event.pause.from = now;
  events_.push_back(event);
  open_.push_back(events_.size() - 1);
  return events_.size() - 1;
}

void PauseFinder::End(size_t event, Instant now) {
  VLOG_CHECK(events_[event].state == State::kRuns, "an event ends once");
  events_[event].state = State::kEnded;
  events_[event].end = now;
}

bool PauseFinder::Settles(const Event& event, Instant sent) {
  if (event.state != State::kEnded) return false;
  return event.until == Until::kNextAck || sent >= event.end;
}

void PauseFinder::NoteAck(Instant sent, Instant now, Instant since) {
  Finish(now, since);
  for (size_t i = 0; i < open_.size();) {
    Event& event = events_[open_[i]];
    if (!event.answered_at && sent >= event.begin) event.answered_at = now;
    if (!Settles(event, sent)) {
      ++i;
      continue;
    }
    event.state = State::kSettled;
    event.settled_at = now;
    open_.erase(open_.begin() + static_cast<ptrdiff_t>(i));
  }
  last_ack_ = now;
}

void PauseFinder::Finish(Instant now, Instant since) {
  constexpr size_t kKept = 4;
  const Instant from = std::max(last_ack_, since);
  if (from >= now) return;
  const Pause pause{from, now - from};
  auto shorter = [&pause](const Pause& other) { return other.length < pause.length; };
  for (size_t event : open_) {
    if (shorter(events_[event].pause)) events_[event].pause = pause;
  }
  for (auto phase = phases_.rbegin(); phase != phases_.rend(); ++phase) {
    if (phase->begin < now && shorter(phase->pause)) phase->pause = pause;
    if (phase->begin <= from) break;
  }
  if (longest_.size() == kKept && !shorter(longest_.back())) return;
  longest_.insert(std::find_if(longest_.begin(), longest_.end(), shorter), pause);
  if (longest_.size() > kKept) longest_.pop_back();
}

std::optional<Pause> PauseFinder::Longest(const std::string& phase) const {
  if (phase.empty()) return longest_.empty() ? Pause{last_ack_} : longest_.front();
  std::optional<Pause> found;
  for (const Phase& each : phases_) {
    if (each.name == phase && (!found || each.pause.length > found->length)) found = each.pause;
  }
  return found;
}

}  // namespace vlog::trace
