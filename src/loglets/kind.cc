#include "loglets/kind.h"

namespace vlog::loglets {

Status RefuseOptions(const std::string& kind, const ProposeRequest& request) {
  const std::string& wished = request.wish.options;
  if (wished.empty()) return absl::OkStatus();
  if (wished.starts_with("stripes=")) {
    return absl::InvalidArgumentError("only the loglet type striped has stripes, not " + kind);
  }
  return absl::InvalidArgumentError("all nodes of a " + kind +
                                    " loglet do the same, they have no "
                                    "roles; '" +
                                    wished + "' is for kinds that have, as paxos");
}

}  // namespace vlog::loglets
