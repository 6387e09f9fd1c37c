#include "virtuallog/restored_quorum.h"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/protocol.h"

namespace vlog::virtuallog {
namespace {

constexpr std::string_view kAwaitedQuorumNote = "; appends wait for a write quorum of ";

}  // namespace

size_t QuorumToRestore(size_t recorded, const loglets::Policy& policy) {
  if (recorded > 0) return recorded;
  // An in-sync set that names all of its replicas promises at least their majority.
  const bool all_in_sync = policy.kind == kIsrKind && policy.write_quorum >= policy.copies;
  if (policy.write_quorum > 0 && !all_in_sync) return policy.write_quorum;
  // Older files name no number of replicas up to the usual one, so the safe guess is that number.
  const bool on_nodes =
      policy.kind != "local" && policy.kind != "etcd" && policy.kind != "zookeeper";
  return (policy.copies == 0 && on_nodes ? loglets::kUsualCopies : policy.copies) / 2 + 1;
}

void AwaitQuorum(size_t quorum, const loglets::Policy& policy, const loglets::Needs& needs,
                 Proposal* made) {
  // A caller's reason may quote the note.
  absl::StrReplaceAll(
      {{std::string(kAwaitedQuorumNote), "; appends waited for a write quorum of "}},
      &made->reason);
  for (const size_t accepted : {policy.write_quorum, policy.least_copies}) {
    if (accepted > 0) quorum = std::min(quorum, accepted);
  }
  if (!needs.some_of.empty() && needs.promised() < quorum)
    absl::StrAppend(&made->reason, std::string(kAwaitedQuorumNote), quorum);
}

size_t AwaitedQuorum(const Proposal& made, const loglets::Needs& needs) {
  const size_t note = made.reason.rfind(kAwaitedQuorumNote);
  if (note == std::string::npos || needs.some_of.empty()) return 0;
  size_t quorum = 0;
  std::from_chars(made.reason.data() + note + kAwaitedQuorumNote.size(),
                  made.reason.data() + made.reason.size(), quorum);
  return needs.promised() < quorum ? quorum : 0;
}

std::string AwaitedQuorumAdvice(const std::string& log) {
  return "start more nodes and run 'vlog undrain NODE' for each, or accept fewer copies with 'vlog "
         "--log " +
         log +
         " reconfigure --replication W/N', such as 1/1 for one node, which stays until you raise "
         "it";
}

}  // namespace vlog::virtuallog
