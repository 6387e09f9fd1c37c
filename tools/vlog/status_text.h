// The status of a cluster as text and as JSON.
#ifndef VLOG_TOOLS_VLOG_STATUS_TEXT_H_
#define VLOG_TOOLS_VLOG_STATUS_TEXT_H_

#include <string>

#include "client/cluster_view.h"

namespace vlog::cli {

// `all_problems`: also those that the tables show, and what is unknown.
std::string StatusTable(const client::ClusterView& view, bool all_problems = false);
// One object; fields are added to it, never renamed.
std::string ClusterStatusJson(const client::ClusterView& view, const std::string& consumers = "[]");

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_STATUS_TEXT_H_
