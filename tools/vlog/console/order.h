// What somebody asks a console to do, and whether it may. Pure.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_ORDER_H_
#define VLOG_TOOLS_VLOG_CONSOLE_ORDER_H_

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace vlog::cli::console {

// Groups of orders that can be allowed.
inline constexpr char kMaySwap[] = "swap";
inline constexpr char kMayDrain[] = "drain";
inline constexpr char kMayStrike[] = "strike";  // only nodes of this process

struct Order {
  enum class What { kPlan, kSwap, kDrain, kUndrain, kKill, kStart, kPause, kResume };
  What what = What::kPlan;  // of a swap, without doing it
  std::string kind;         // of a plan and a swap
  NodeId node;              // that leads, or that it is done to
};

// Kills, starts, pauses or resumes a node on behalf of a console, and does not wait for it.
using Striker = std::function<Status(const Order&)>;

// {"key":"...","do":"swap","kind":"raft","node":2}. kInvalidArgument: it is none.
// kPermissionDenied: another key, or nobody allowed it.
StatusOr<Order> ParseOrder(std::string_view content_type, const std::string& body,
                           const std::string& key, const std::set<std::string>& allowed);

// The command of vlog that does the same; "" if there is none.
std::string CommandOf(const Order& order, const std::string& log);
// For people: "swap to raft, led by node 2".
std::string TextOf(const Order& order);

}  // namespace vlog::cli::console

#endif  // VLOG_TOOLS_VLOG_CONSOLE_ORDER_H_
