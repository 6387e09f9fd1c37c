// The status of a cluster as text and as JSON.
#ifndef VLOG_TOOLS_VLOG_STATUS_TEXT_H_
#define VLOG_TOOLS_VLOG_STATUS_TEXT_H_

#include <string>

#include "client/cluster_view.h"

namespace vlog::cli {

// Whether the quorums live: a majority of the metastore's voters serves, and so many copies of each
// log's open segment as its write quorum has. Single nodes may be away.
bool QuorumsLive(const client::ClusterView& view);

// The same, and the reconciler finds no problem and nothing unknown in any segment.
bool IsReplicated(const client::ClusterView& view);

// `all_problems`: also those that the tables show, and what is unknown.
std::string StatusTable(const client::ClusterView& view, bool all_problems = false);
// One object; fields are added to it, never renamed.
std::string ClusterStatusJson(const client::ClusterView& view, const std::string& consumers = "[]");

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_STATUS_TEXT_H_
