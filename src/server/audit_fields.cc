#include "server/audit_fields.h"

#include <concepts>

#include "absl/strings/str_cat.h"
#include "base/json_text.h"

namespace vlog::server {
namespace {

std::string ValueText(const std::string& text) {
  constexpr size_t kMostBytes = 1024;
  const bool plain =
      text.size() <= kMostBytes && text.find_first_of(" =,\"\\") == std::string::npos;
  return plain ? text : JsonString(text.substr(0, kMostBytes));
}
std::string ValueText(bool flag) { return flag ? "true" : "false"; }
std::string ValueText(std::unsigned_integral auto number) { return absl::StrCat(number); }
std::string ValueText(WallTime time) { return absl::StrCat(time.unix_millis); }
std::string ValueText(Duration time) {
  return time == Duration::max() ? "forever"
                                 : absl::StrCat(time / std::chrono::milliseconds(1), "ms");
}
std::string ValueText(const Replica& replica) { return absl::StrCat(replica.node.value()); }
std::string ValueText(const std::pair<const NodeId, std::string>& address) {
  return absl::StrCat(address.first.value(), "@", ValueText(address.second));
}
// An ID, an optional or a list.
template <typename T>
requires std::is_class_v<T> std::string ValueText(const T& value) {
  if constexpr (requires { value.value(); }) {
    return ValueText(value.value());  // NOLINT(bugprone-unchecked-optional-access)
  } else {
    std::string text;
    for (const auto& each : value) absl::StrAppend(&text, text.empty() ? "" : ",", ValueText(each));
    return text;
  }
}

struct FieldList {
  template <typename T>
  FieldList& operator()(const char* name, const T& value, const T& usual = T()) {
    if (value != usual)
      absl::StrAppend(&text, text.empty() ? "" : " ", name, "=", ValueText(value));
    return *this;
  }

  std::string text;
};

// The bindings below name every member, so a new one does not compile until it is listed here.
void AddKeep(const virtuallog::KeepRequest& keep, FieldList& add) {
  using What = virtuallog::KeepRequest::What;
  const auto& [what, log, born, retention, archive, table, from, until, until_time, max_bytes,
               force, who, more, condition, writer] = keep;
  const auto& [store, every, local_for, local_bytes, history] = archive;
  const auto& [keep_for, keep_bytes] = retention;
  const virtuallog::ArchiveOptions usual;
  add("recall", what == What::kRecall)("read_only", what == What::kRestoreReadOnly);
  add("keep_for", keep_for)("keep_bytes", keep_bytes)("store", store)("table", table);
  add("every", every, usual.every)("local_for", local_for, usual.local_for);
  add("local_bytes", local_bytes, usual.local_bytes)("history", history, usual.history);
  add("from", from)("until", until)("until_time", until_time)("max_bytes", max_bytes);
  add("force", force)("born", born.value_or(SegmentIndex()))("writer", writer);
  add("with_retention", more.with_retention)("leave_evicted", more.leave_evicted);
}

void AddPolicy(const loglets::Policy& policy, FieldList& add) {
  const auto& [kind, copies, write_quorum, least_copies, candidates, options, strict_zones] =
      policy;
  add("policy.kind", kind)("policy.replicas", copies)("policy.write_quorum", write_quorum);
  add("policy.least_copies", least_copies)("policy.nodes", candidates);
  add("policy.options", options)("policy.strict_zones", strict_zones);
}

}  // namespace

// The log, the reason and changes of members and permissions are elsewhere in the same line.
std::string FieldsText(const ActRequest& request) {
  const auto& [log, what, version, wait, may_be_old, segment, lsn, kind, reason, placement, policy,
               previous_kind, previous_params, unsealed, force, only_plan, fewest_replicas, grow,
               small, keep_silent, acceptors, members, access, born, repair, keep, claim,
               only_cursors, allow_fewer_copies, logs, condition, current] = request;
  const auto& [nodes, write_quorum, leader, options] = placement;
  FieldList add;
  add("version", version)("segment", segment)("lsn", lsn)("kind", kind)("previous_kind",
                                                                        previous_kind);
  add("nodes", nodes)("write_quorum", write_quorum)("leader", leader)("options", options);
  add("lost", unsealed)("force", force)("only_cursors", only_cursors)("only_plan", only_plan);
  add("allow_fewer_copies", allow_fewer_copies)("fewest_replicas", fewest_replicas);
  add("grow", grow)("keep_silent", keep_silent)("repair", repair)("claim", claim != 0);
  add("voters", acceptors)("in_service", members.expected)("addresses", members.addresses);
  add("born", born.value_or(SegmentIndex()))("logs", logs)("repeated", condition.repeated);
  if (policy) AddPolicy(*policy, add);
  if (keep) AddKeep(*keep, add);
  return add.text;
}

std::string ResultText(rpc::Method method, const ActReply& reply) {
  FieldList add;
  if (method == kTrimMethod) return add("trim_point", std::optional(reply.lsn)).text;
  if (method == kKeepMethod) {
    const auto kept = KeepReplyOf(reply).value_or(virtuallog::KeepReply());
    if (!kept.ranges.empty()) add("begin", kept.ranges[0].begin)("end", kept.ranges[0].end);
    return add("done", kept.done, true)("next", kept.next)("gaps", kept.gaps.size()).text;
  }
  add("version", reply.version)("purged", reply.lsn)("done", reply.done);
  return add("least_copies", reply.least_copies)("bytes_copied", reply.bytes_copied)("moved",
                                                                                     reply.text)
      .text;
}

}  // namespace vlog::server
