#include "crash_report.h"

#include <unistd.h>

#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <new>
#include <string_view>

namespace vlog::kv_program {
namespace {

std::atomic<const StepWatch*> watched{nullptr};

// Only what a signal handler may call.
void Print(std::string_view text) {
  [[maybe_unused]] ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

// False: no entry is being applied.
bool ReportEntry(std::string_view what, std::string_view advice) {
  const StepWatch* applying = watched.load();
  if (applying == nullptr || applying->step() == StepWatch::kIdle) return false;
  std::array<char, 24> digits{};
  const char* end = std::to_chars(digits.begin(), digits.end(), applying->step()).ptr;
  std::string_view lsn(digits.data(), end);
  for (std::string_view piece : {what, lsn, advice, lsn}) Print(piece);
  Print("' on its log\n");
  return true;
}

void OnCrash(int signal) {
  ReportEntry("vlog-kv: crashed at entry ", "; if every server crashes there, run 'vlog smr skip ");
  (void)std::raise(signal);  // the default action is back
}

// An exception could be caught by a script, and this server would go on with other data.
void OnOutOfMemory() {
  bool reported = ReportEntry("vlog-kv: out of memory at entry ",
                              "; add memory and set maxmemory, or run 'vlog smr skip ");
  if (!reported) Print("vlog-kv: out of memory; add memory, and set maxmemory\n");
  std::_Exit(1);
}

}  // namespace

void ReportCrashesOf(const StepWatch* applying) {
  watched = applying;
  if (applying == nullptr) return;
  std::set_new_handler(OnOutOfMemory);
  // The stack may be what has run out.
  static std::array<char, 64 << 10> stack;
  stack_t alternate{};
  alternate.ss_sp = stack.data();
  alternate.ss_size = stack.size();
  sigaltstack(&alternate, nullptr);
  struct sigaction action {};
  action.sa_handler = OnCrash;
  action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
  for (int signal : {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL}) sigaction(signal, &action, nullptr);
}

}  // namespace vlog::kv_program
