// A node's status in the forms that programs read. Pure.
#ifndef VLOG_SERVER_NODE_PAGES_H_
#define VLOG_SERVER_NODE_PAGES_H_

#include <string>

#include "admin/node_status.h"
#include "env/real/process_stats.h"

namespace vlog::server {

using env::ProcessStats;

// One JSON object. 64-bit ids are hexadecimal text, as in configurations; node numbers, boot
// numbers and positions are numbers.
std::string StatusJson(const NodeStatus& status);

// The page that Prometheus reads.
std::string MetricsText(const NodeStatus& status, const ProcessStats& process);

// For load balancers and supervisors: whether the node does its work, and a line that says why not.
struct Health {
  bool healthy = false;
  std::string text;
};
Health HealthOf(const NodeStatus& status);

// The answers of /readyz and /readyz/strict.
class Readiness {
 public:
  // As HealthOf(), but it passes for the first time only when the node has caught up or cannot.
  Health Plain(const NodeStatus& status);
  // It also fails while the node's disk counts in no quorum.
  Health Strict(const NodeStatus& status);

 private:
  bool passed_ = false;
  uint64_t backlog_end_ = UINT64_MAX;  // in the journal's written bytes
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_NODE_PAGES_H_
