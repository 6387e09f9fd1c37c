// Whether another command shows its run on a live page, and what that may do.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_WISH_H_
#define VLOG_TOOLS_VLOG_CONSOLE_WISH_H_

#include <set>
#include <string>

namespace vlog::cli {

// In the chain, of the swaps that the page has asked for.
inline constexpr const char* kConsoleReason = "vlog console";

struct ConsoleWish {
  bool open = false;            // --console
  std::set<std::string> allow;  // --allow
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_CONSOLE_WISH_H_
