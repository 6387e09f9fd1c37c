#include "sim/scenario/agenda.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/scenario/parse.h"

namespace vlog::scenario {
namespace {

// The standard fixes the results of seed_seq and mt19937_64, so all compilers agree on them.
uint64_t KeyOfText(const std::string& text) {
  const std::vector<unsigned char> bytes(text.begin(), text.end());
  std::seed_seq sequence(bytes.begin(), bytes.end());
  return std::mt19937_64(sequence)();
}

// The waits between random moments are exponential, with `a_second` moments a second in the mean.
Duration DrawWait(double a_second, std::mt19937_64& dice) {
  const double uniform = static_cast<double>(dice() >> 11) * 0x1.0p-53;
  const std::chrono::duration<double> wait(-std::log1p(-uniform) / a_second);
  return std::chrono::duration_cast<Duration>(wait) + Duration(1);
}

// In steps of a microsecond, which keeps the printed event short.
void DrawSpan(Span* span, std::mt19937_64& dice) {
  constexpr std::chrono::microseconds kStep(1);
  const auto steps = static_cast<uint64_t>((span->most - span->least) / kStep);
  span->most = span->least += kStep * static_cast<int64_t>(dice() % (steps + 1));
}

}  // namespace

Agenda::Agenda(std::vector<TimedEvent> lines, uint64_t seed, std::vector<std::string> kinds,
               uint32_t nodes)
    : lines_(std::move(lines)),
      kinds_(std::move(kinds)),
      weak_disk_(1 + KeyOfText(absl::StrCat(seed, " weak disk")) % std::max(nodes, 1U)) {
  std::ranges::sort(kinds_);  // The two programs list them in different orders.
  std::map<std::string, int> repeats;
  for (const TimedEvent& line : lines_) {
    const std::string event = Print(line.event);
    const std::string text =
        Print(TimedEvent{line.when, Heal()}) + event.substr(0, event.find(' '));
    keys_.push_back(KeyOfText(absl::StrCat(seed, " ", repeats[text]++, " ", text)));
  }
}

std::vector<DueEvent> Agenda::Until(Duration end) const {
  std::vector<DueEvent> due;
  for (size_t line = 0; line < lines_.size(); ++line) {
    const When& when = lines_[line].when;
    if (const auto* at = std::get_if<At>(&when)) due.push_back({at->time, line});
    if (!Repeats(when)) continue;
    std::mt19937_64 dice(keys_[line]);
    const auto* every = std::get_if<Every>(&when);
    const auto wait = [&] {
      return every != nullptr ? every->period
                              : DrawWait(std::get<Sometimes>(when).a_second.value(), dice);
    };
    uint64_t occurrence = 0;
    for (Duration at = wait(); at < end; at += wait()) due.push_back({at, line, occurrence++});
  }
  std::ranges::stable_sort(due, {}, &DueEvent::at);
  return due;
}

DrawnEvent Agenda::Draw(size_t line, uint64_t occurrence) const {
  std::mt19937_64 dice(keys_[line] + 1 + occurrence);
  DrawnEvent drawn{Turn(lines_[line].event, occurrence), dice()};
  std::visit(
      [&dice](auto& each) {
        if constexpr (requires { each.lasts; }) {
          if (each.lasts) DrawSpan(&*each.lasts, dice);
        }
      },
      drawn.event);
  if (auto* slow = std::get_if<Slow>(&drawn.event)) DrawSpan(&slow->by, dice);
  if (auto* admin = std::get_if<Admin>(&drawn.event)) {
    auto& [least, most] = admin->replicas;
    most = least += static_cast<uint32_t>(dice() % (most - least + 1));
  }
  auto* swap = std::get_if<Swap>(&drawn.event);
  if (swap != nullptr && swap->kinds[0] == kAnyKind)
    swap->kinds[0] = kinds_[dice() % kinds_.size()];
  auto* disk = std::get_if<Disk>(&drawn.event);
  if (disk != nullptr && !disk->who && disk->node == NodeId()) disk->node = weak_disk_;
  return drawn;
}

}  // namespace vlog::scenario
