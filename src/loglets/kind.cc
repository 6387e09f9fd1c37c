#include "loglets/kind.h"

namespace vlog::loglets {

Status RefuseOptions(const std::string& kind, const ProposeRequest& request) {
  const std::string& wished = request.wish.options;
  if (wished.empty()) return absl::OkStatus();
  if (wished.starts_with("stripes=")) {
    return absl::InvalidArgumentError("only the loglet type striped has stripes, not " + kind);
  }
  return absl::InvalidArgumentError("the nodes of a " + kind + " loglet have no roles; '" + wished +
                                    "' needs a loglet type with roles, such as paxos");
}

}  // namespace vlog::loglets
