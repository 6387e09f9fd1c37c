#include "output.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include "base/user_text.h"

namespace vlog::cli {
namespace {

constexpr Duration kProgressPeriod = std::chrono::milliseconds(100);

}  // namespace

Status WriteAll(int descriptor, std::string_view data) {
  while (!data.empty()) {
    ssize_t written = ::write(descriptor, data.data(), data.size());
    if (written >= 0) {
      data.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd writable{descriptor, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno == EPIPE) {
      return absl::CancelledError("standard output is closed");
    } else if (errno != EINTR) {
      return absl::UnavailableError(absl::StrCat("cannot write output: ", std::strerror(errno)));
    }
  }
  return absl::OkStatus();
}

Output::Output(int descriptor) : descriptor_(descriptor), terminal_(::isatty(descriptor) == 1) {}

void Output::Line(std::string_view data) {
  if (terminal_) {
    Write(PrintableLines(data));
  } else {
    Write(data);
  }
  Write("\n");
}

void Output::Flush() {
  if (status_.ok()) status_ = WriteAll(descriptor_, buffer_);
  buffer_.clear();
}

Progress::Progress() : visible_(::isatty(STDERR_FILENO) == 1) {}

bool Progress::Due(Instant now) {
  if (!visible_ || now - last_ < kProgressPeriod) return false;
  last_ = now;
  return true;
}

void Progress::Show(const std::string& line) {
  if (!visible_) return;
  std::fprintf(stderr, "\r\033[K%s", line.c_str());
  shown_ = true;
}

void Progress::Clear() {
  if (shown_) std::fputs("\r\033[K", stderr);
  shown_ = false;
}

std::string Grouped(uint64_t number) {
  std::string digits = std::to_string(number);
  std::string text;
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) text.push_back(',');
    text.push_back(digits[i]);
  }
  return text;
}

std::string Megabytes(uint64_t bytes) { return absl::StrFormat("%.1f MB", bytes / 1e6); }

}  // namespace vlog::cli
