#include "sim/runner/status_line.h"

#include <unistd.h>

#include <cstdio>

#include "env/real/child_runs.h"

namespace vlog::testing {
namespace {

constexpr Duration kEvery = std::chrono::milliseconds(250);
constexpr char kClear[] = "\r\x1b[K";

}  // namespace

StatusLine::StatusLine() : visible_(::isatty(STDERR_FILENO) == 1) {}

void StatusLine::Show(const std::string& text) {
  Instant now = env::ProgramTime();
  if (!visible_ || now - last_ < kEvery) return;
  last_ = now;
  shown_ = true;
  std::fprintf(stderr, "%s%s", kClear, text.c_str());
  std::fflush(stderr);
}

void StatusLine::Clear() {
  if (!shown_) return;
  shown_ = false;
  std::fputs(kClear, stderr);
  std::fflush(stderr);
}

}  // namespace vlog::testing
