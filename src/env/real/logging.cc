#include "env/real/logging.h"

#include <pthread.h>

#include <cstdio>
#include <memory>
#include <mutex>
#include <string>

#include "base/user_text.h"
#include "env/real/line_writer.h"
#include "env/start_threads.h"

namespace vlog {
namespace {

// Never destroyed, because the library's threads may log while the process exits.
struct LogRoute {
  std::recursive_mutex calling;  // held while the callback runs, and taken first
  std::mutex mutex;
  std::shared_ptr<LogCallback> callback;   // changed under both
  std::shared_ptr<env::LineWriter> lines;  // the first byte of each is its severity
};

LogRoute*& Route() {
  static LogRoute* route = [] {
    // A child has neither the thread nor the holders of the locks.
    auto renew = [] { Route() = new LogRoute{{}, {}, Route()->callback, nullptr}; };
    ::pthread_atfork([] { Route()->mutex.lock(); }, [] { Route()->mutex.unlock(); }, renew);
    return new LogRoute();
  }();
  return route;
}

bool CallLogCallback(std::string_view line) {
  std::lock_guard lock(Route()->calling);
  try {
    std::shared_ptr<LogCallback> callback = Route()->callback;
    if (callback != nullptr) (*callback)(static_cast<Severity>(line[0]), line.substr(1));
    return true;
  } catch (const std::exception&) {
    return false;
  }
}

}  // namespace

void SetLogCallback(LogCallback callback) {
  LogRoute& route = *Route();
  std::unique_lock lock(route.mutex);
  std::shared_ptr<env::LineWriter> lines = route.lines;
  lock.unlock();
  if (lines != nullptr) lines->Drain(env::LineWriter::kLinger);
  auto other = callback ? std::make_shared<LogCallback>(std::move(callback)) : nullptr;
  std::lock_guard idle(route.calling);
  std::lock_guard changing(route.mutex);
  route.callback.swap(other);
}

namespace env {

bool LogToCallback(Severity severity, std::string_view line) {
  LogRoute& route = *Route();
  std::lock_guard lock(route.mutex);
  if (route.callback == nullptr) return false;
  const auto start = [&route] { route.lines = std::make_shared<LineWriter>(CallLogCallback); };
  if (route.lines == nullptr && !StartThreads(start).ok()) return false;
  if (uint64_t lost = route.lines->TakeLost(); lost > 0) {
    route.lines->Write(
        static_cast<char>(Severity::kWarning) + std::to_string(lost) +
        " log lines were dropped, because the log callback was too slow or threw an exception");
  }
  route.lines->Write(static_cast<char>(severity) + std::string(line));
  return true;
}

void LogLine(Severity severity, std::string_view line) {
  const std::string text = Printable(line);
  if (LogToCallback(severity, text) || severity < Severity::kWarning) return;
  std::fprintf(stderr, "vlog: %s\n", text.c_str());
}

}  // namespace env
}  // namespace vlog
