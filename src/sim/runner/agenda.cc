#include "sim/runner/agenda.h"

#include <algorithm>
#include <cmath>

namespace vlog::testing {
namespace {

// Random moments, `a_second` of them each second in the mean: what lies between two is exponential.
Duration DrawWait(double a_second, double uniform) {
  double seconds = -std::log1p(-uniform) / a_second;
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds)) + Duration(1);
}

}  // namespace

std::vector<DueEvent> MakeAgenda(const scenario::Scenario& scenario, const DrawFor& draw) {
  std::vector<DueEvent> agenda;
  for (size_t i = 0; i < scenario.events.size(); ++i) {
    const scenario::When& when = scenario.events[i].when;
    if (const auto* at = std::get_if<scenario::At>(&when)) agenda.push_back({at->time, i});
    if (const auto* every = std::get_if<scenario::Every>(&when)) {
      for (Duration at = every->period; at < scenario.end; at += every->period) {
        agenda.push_back({at, i});
      }
    }
    if (const auto* sometimes = std::get_if<scenario::Sometimes>(&when)) {
      double a_second = sometimes->a_second.value();
      for (Duration at = DrawWait(a_second, draw(i)); at < scenario.end;
           at += DrawWait(a_second, draw(i))) {
        agenda.push_back({at, i});
      }
    }
  }
  std::stable_sort(agenda.begin(), agenda.end(),
                   [](const DueEvent& a, const DueEvent& b) { return a.at < b.at; });
  return agenda;
}

}  // namespace vlog::testing
