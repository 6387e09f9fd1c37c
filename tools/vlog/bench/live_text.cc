#include "vlog/bench/live_text.h"

#include <algorithm>
#include <cmath>

#include "vlog/output.h"

namespace vlog::cli::bench {
namespace {

constexpr const char* kBars[] = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};

double Seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

// As the pages have them; violet for all others.
int ColourOf(const std::string& kind) {
  if (kind == "sequencer") return 33;
  if (kind == "paxos") return 172;
  if (kind == "ledger") return 37;
  if (kind == "isr") return 169;
  if (kind == "striped") return 100;
  return kind == "raft" ? 36 : 97;
}

std::string Figures(const LiveView& view) {
  std::string out = absl::StrFormat("%s records/s   p50 %.1f ms   p99 %.1f ms",
                                    Grouped(static_cast<uint64_t>(std::lround(view.per_second))),
                                    view.p50, view.p99);
  if (view.last_pause) absl::StrAppendFormat(&out, "   last swap %.1f ms", *view.last_pause);
  return out;
}

// The newest segments that fit.
std::string Chain(const LiveView& view, size_t columns, bool colour) {
  std::string out;
  size_t width = 0;
  for (size_t i = view.chain.size(); i-- > 0;) {
    const std::string& kind = view.chain[i];
    width += kind.size() + 3;
    if (width > columns) break;
    std::string box = " " + kind + " ";
    if (colour) box = absl::StrFormat("\033[48;5;%d;97m%s\033[0m", ColourOf(kind), box);
    out = box + (out.empty() ? "" : (colour ? " " : ">")) + out;
  }
  return out;
}

std::string Sparkline(const LiveView& view, size_t columns) {
  double highest = 1;
  for (double rate : view.rates) highest = std::max(highest, rate);
  std::string out;
  size_t shown = std::min(view.rates.size(), columns);
  for (size_t i = view.rates.size() - shown; i < view.rates.size(); ++i) {
    out += kBars[static_cast<size_t>(std::lround(view.rates[i] / highest * 8))];
  }
  return out;
}

}  // namespace

std::string LiveLine(const LiveView& view) {
  std::string kind = view.chain.empty() ? "" : view.chain.back();
  return absl::StrFormat("%3.0f s  %-9s  %s", Seconds(view.elapsed), kind, Figures(view));
}

std::vector<std::string> LiveScreen(const LiveView& view, size_t columns, bool colour) {
  std::string when =
      absl::StrFormat("%5.1f of %.0f s  ", Seconds(view.elapsed), Seconds(view.time));
  if (when.size() > columns) when.resize(columns);
  size_t left = columns - when.size();
  return {when + Chain(view, left, colour), Figures(view).substr(0, columns),
          Sparkline(view, columns)};
}

}  // namespace vlog::cli::bench
