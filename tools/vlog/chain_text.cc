#include "chain_text.h"

#include "absl/time/time.h"
#include "archive.h"
#include "base/json_text.h"
#include "client/cluster_view.h"
#include "exit_code.h"
#include "table.h"

namespace vlog::cli {
namespace {

using virtuallog::Segment;

Row SegmentRow(const virtuallog::Chain& chain, const Segment& segment) {
  std::optional<Lsn> end = chain.EndOf(segment.index);
  std::string until = end ? std::to_string(end->value()) : segment.is_marker() ? "-" : "open";
  return {std::to_string(segment.index.value()),
          std::to_string(segment.base.value()),
          until,
          segment.made.kind,
          IsoTime(segment.made_at),
          Printable(segment.made.who),
          Printable(segment.made.reason)};
}

std::string SegmentJson(const virtuallog::Chain& chain, const Segment& segment) {
  std::optional<Lsn> end = chain.EndOf(segment.index);
  return absl::StrCat("{\"index\":", segment.index.value(), ",\"base\":", segment.base.value(),
                      ",\"end\":", end ? std::to_string(end->value()) : "null",
                      ",\"kind\":", JsonString(segment.made.kind),
                      ",\"made_at\":", JsonString(IsoTime(segment.made_at)),
                      ",\"who\":", JsonString(segment.made.who),
                      ",\"reason\":", JsonString(segment.made.reason), ",\"least_copies\":",
                      segment.least_copies == 0 ? "null" : std::to_string(segment.least_copies),
                      ",\"rehomed\":", RehomedJson(segment), "}");
}

std::string FlagText(const Segment& segment) {
  if (segment.least_copies == 0) return "";
  return absl::StrCat("segment ", segment.index.value(), ": records may be on ",
                      segment.least_copies, segment.least_copies == 1 ? " node" : " nodes",
                      " only, because too few were up when it was sealed\n");
}

std::string MovedText(const Segment& segment) {
  std::string moved = RehomedText(segment);
  return moved.empty() ? "" : absl::StrCat("segment ", segment.index.value(), ": ", moved, "\n");
}

}  // namespace

std::string IsoTime(WallTime time) {
  return absl::FormatTime("%E4Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time.unix_millis),
                          absl::UTCTimeZone());
}

std::string RehomedJson(const Segment& segment) {
  if (!segment.rehomed) return "null";
  JsonObject json;
  json.Text("at", IsoTime(segment.rehomed->at)).Text("who", segment.rehomed->who);
  json.Text("reason", segment.rehomed->reason);
  return json.Finish();
}

std::string RehomedText(const Segment& segment) {
  if (!segment.rehomed) return "";
  if (segment.rehomed->who.empty()) return "moved " + IsoTime(segment.rehomed->at);
  return absl::StrCat("moved ", IsoTime(segment.rehomed->at), " by ",
                      Printable(segment.rehomed->who), ": ", Printable(segment.rehomed->reason));
}

std::string PolicyText(const loglets::Policy& policy) {
  std::string text = policy.kind;
  if (policy.copies > 0) absl::StrAppend(&text, ", ", policy.copies, " copies");
  if (policy.write_quorum > 0) {
    absl::StrAppend(&text, ", ", policy.write_quorum, " before an acknowledgement");
  }
  if (policy.least_copies > 0) absl::StrAppend(&text, ", never fewer than ", policy.least_copies);
  if (!policy.candidates.empty()) {
    absl::StrAppend(&text, ", preferably on nodes ", client::Listed(policy.candidates));
  }
  const char* options = policy.options.starts_with("stripes=") ? ", " : ", roles ";
  if (!policy.options.empty()) absl::StrAppend(&text, options, Printable(policy.options));
  if (policy.strict_zones) text += ", strict zones";
  return text;
}

std::string ToleranceText(const loglets::Needs& needs, const loglets::IsAvailable& available) {
  const std::optional<loglets::Tolerance> spare = loglets::ToleranceOf(needs, available);
  if (!spare || spare->uniform()) return "";
  auto text = [](int64_t count, bool plural) -> std::string {
    if (count < 0) return plural ? "are unavailable" : "is impossible";
    return absl::StrCat(plural ? "tolerate " : "tolerates ",
                        count == 0 ? "no" : absl::StrCat(count), " more failure",
                        count == 1 ? "" : "s");
  };
  return absl::StrCat("appends ", text(spare->appends, true), ", linearizable reads ",
                      text(spare->reads, true), ", and a failover ", text(spare->failover, false));
}

std::string ToleranceJson(const loglets::Needs& needs, const loglets::IsAvailable& available) {
  const std::optional<loglets::Tolerance> spare = loglets::ToleranceOf(needs, available);
  if (!spare) return "null";
  JsonObject json;
  json.Raw("appends", absl::StrCat(spare->appends)).Raw("reads", absl::StrCat(spare->reads));
  return json.Raw("failover", absl::StrCat(spare->failover)).Finish();
}

std::string PolicyJson(const loglets::Policy& policy) {
  JsonArray candidates;
  for (NodeId node : policy.candidates) candidates.Raw(std::to_string(node.value()));
  JsonObject json;
  json.Text("kind", policy.kind).Number("copies", policy.copies);
  json.Number("write_quorum", policy.write_quorum).Number("least_copies", policy.least_copies);
  json.Raw("candidates", candidates.Finish()).Text("roles", policy.options);
  if (policy.strict_zones) json.Text("zones", "strict");
  return json.Finish();
}

Task<StatusOr<ChainState>> ReadChainState(virtuallog::SharedLog& log) {
  ChainState state;
  state.log = log.name();
  StatusOr<Lsn> trim_point = co_await log.TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(trim_point);
  state.trim_point = *trim_point;
  state.chain = log.known_chain();
  state.version = log.chain_version();
  co_return std::move(state);
}

void SayIfOld(const virtuallog::SharedLog& log) {
  if (!log.chain_may_be_old()) return;
  Say("no majority of the metastore's voters is reachable, so the latest swaps may be missing; "
      "'vlog status' shows the unreachable nodes");
}

std::string ChainTable(const ChainState& state) {
  const std::vector<Segment>& segments = state.chain->segments();
  std::vector<Row> rows = {{"INDEX", "BASE", "END", "TYPE", "MADE", "BY", "WHY"}};
  const virtuallog::Keeping* keeping = state.chain->keeping();
  if (state.chain->archive() != nullptr && keeping->floor < keeping->evicted) {
    rows.push_back({"-", std::to_string(keeping->floor.value()),
                    std::to_string(keeping->evicted.value()), "archive", "", "",
                    "evicted to " + Printable(keeping->archive->table)});
  }
  for (const Segment& segment : segments) rows.push_back(SegmentRow(*state.chain, segment));
  std::string flags;
  for (const Segment& segment : segments) flags += FlagText(segment) + MovedText(segment);
  const loglets::Policy& policy = state.chain->policy();
  loglets::Policy kind_only;
  kind_only.kind = policy.kind;
  if (policy != kind_only) flags += "policy: " + PolicyText(policy) + "\n";
  if (keeping != nullptr && !KeepingText(*keeping).empty()) flags += KeepingText(*keeping) + "\n";
  return Table(rows, {"INDEX", "BASE", "END"}) + flags +
         absl::StrCat("trim point ", state.trim_point.value(), ", version ", state.version.value(),
                      "\n");
}

std::string ChainJson(const ChainState& state) {
  const virtuallog::Keeping* keeping = state.chain->keeping();
  std::string segments;
  for (const Segment& segment : state.chain->segments()) {
    segments += (segments.empty() ? "" : ",") + SegmentJson(*state.chain, segment);
  }
  return absl::StrCat("{\"log\":", JsonString(state.log), ",\"version\":", state.version.value(),
                      ",\"policy\":", PolicyJson(state.chain->policy()), ",\"segments\":[",
                      segments, "],\"trim_point\":", state.trim_point.value(),
                      ",\"ended\":", state.chain->ended() ? "true" : "false",
                      keeping == nullptr ? "" : ",\"keeping\":" + KeepingJson(*keeping), "}");
}

}  // namespace vlog::cli
