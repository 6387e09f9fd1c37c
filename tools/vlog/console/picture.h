// A log and the nodes of its cluster at one moment, as a console shows them. Pure.
#ifndef VLOG_TOOLS_VLOG_CONSOLE_PICTURE_H_
#define VLOG_TOOLS_VLOG_CONSOLE_PICTURE_H_

#include <map>
#include <string>

#include "base/json_text.h"
#include "client/log_health.h"

namespace vlog::cli::console {

struct Picture {
  client::ClusterView view;        // with no log but the one that is shown, if that was found
  std::map<NodeId, double> syncs;  // of the nodes' disks, a second
};

// What there is to know, first what is bad: "Node 1 is unavailable. " "The log is available: node
// 2 leads (sequencer)."
struct Sentence {
  std::string bad;
  std::string rest;
  std::string text() const { return bad + rest; }
};
Sentence Tell(const Picture& picture);

// The first unwritten position, as far as the nodes that answer know.
Lsn TailOf(const Picture& picture);

// Fields for the page: "sentence", "problem", "nodes".
void AddTo(JsonObject* json, const Picture& picture);
// [[index, base, kind], ...]
std::string ChainJson(const Picture& picture);

}  // namespace vlog::cli::console

#endif  // VLOG_TOOLS_VLOG_CONSOLE_PICTURE_H_
