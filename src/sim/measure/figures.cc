#include "sim/measure/figures.h"

#include <algorithm>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "env/real/machine.h"
#include "sim/measure/latency.h"

namespace vlog::measure {
namespace {

// Calls `io` with each plain value, and with the size of a string or vector before its elements.
template <typename Io, typename T>
void ForEachField(Io& io, T& value) {
  auto fields = [&io](auto&... each) { (ForEachField(io, each), ...); };
  using Type = std::remove_const_t<T>;
  if constexpr (std::is_same_v<Type, Figures>) {
    fields(value.operations, value.marks, value.hosts, value.traffic, value.generator_late,
           value.events, value.failed_event, value.replication, value.happened, value.totals,
           value.never_applied);
  } else if constexpr (std::is_same_v<Type, OperationFigures>) {
    fields(value.operation, value.all, value.stall, value.saturated, value.phases, value.kinds,
           value.timeline, value.histogram);
  } else if constexpr (std::is_same_v<Type, trace::RunEvent>) {
    fields(value.at, value.type, value.source, value.text, value.leader, value.host);
  } else if constexpr (std::is_same_v<Type, Slice>) {
    fields(value.name, value.period, value.due, value.unanswered, value.latency, value.answered,
           value.bytes, value.worst);
  } else if constexpr (std::is_same_v<Type, HostBytes>) {
    fields(value.host, value.sent, value.received, value.written, value.queued);
  } else if constexpr (std::is_same_v<Type, Mark>) {
    fields(value.at, value.text);
  } else if constexpr (std::is_trivially_copyable_v<Type>) {
    io(value);
  } else {
    size_t size = value.size();
    io(size);
    if constexpr (!std::is_const_v<T>) value.resize(size);
    for (auto& element : value) fields(element);
  }
}

JsonObject SliceJson(const std::string& name, const Slice& slice) {
  JsonObject json;
  json.Text("name", name);
  for (const auto& [key, value] : slice.Values()) json.Raw(key, absl::StrFormat("%.12g", value));
  return json;
}

std::string SlicesJson(const std::vector<Slice>& slices) {
  JsonArray json;
  for (const Slice& slice : slices) json.Raw(SliceJson(slice.name, slice).Finish());
  return json.Finish();
}

std::string TimelineJson(const std::vector<Slice>& timeline) {
  JsonArray json;
  Duration at(0);
  for (const Slice& tick : timeline) {
    json.Raw(absl::StrFormat("[%.0f,%.6g,%.6g,%.4g,%.4g]", Millis(at), tick.PerSecond(tick.due),
                             tick.rate(), Millis(tick.latency[0]), Millis(tick.latency[2])));
    at += tick.period;
  }
  return json.Finish();
}

}  // namespace

std::vector<std::pair<std::string, double>> Slice::Values() const {
  std::vector<std::pair<std::string, double>> values = {{"due", due},
                                                        {"unanswered", unanswered},
                                                        {"offered_per_s", PerSecond(due)},
                                                        {"per_s", rate()}};
  for (size_t i = 0; i < latency.size(); ++i)
    values.emplace_back(std::string(scenario::kPercentiles[i].name) + "_ms", Millis(latency[i]));
  return values;
}

std::string EventCounts::Text() const {
  const std::string lateness =
      absl::StrCat(late, " of ", due, " events began more than ", kLateEventMillis, " ms late");
  if (failed + unstarted + skipped == 0) return late == 0 ? "" : lateness;
  return absl::StrCat(failed, " of ", due, " events failed, ", unstarted, " never began, and ",
                      skipped, skipped == 1 ? " was" : " were", " skipped",
                      late == 0 ? "" : "; " + lateness);
}

std::vector<Slice> OperationFigures::Rows() const {
  std::vector<Slice> rows;
  const std::string name = NameOf(operation);
  rows.emplace_back(all).name = name;
  for (const Slice& phase : phases) rows.emplace_back(phase).name = name + " in " + phase.name;
  for (const Slice& kind : kinds) {
    if (kinds.size() == 1) break;
    rows.emplace_back(kind).name = name + " on " + kind.name;
  }
  return rows;
}

void Figures::SetHappened(std::vector<trace::RunEvent> all) {
  happened = std::move(all);
  std::ranges::stable_sort(happened, {}, &trace::RunEvent::at);
  totals = trace::EventTotals::Of(happened);
}

const OperationFigures* Figures::Find(Operation operation) const {
  auto found = std::ranges::find(operations, operation, &OperationFigures::operation);
  return found == operations.end() ? nullptr : &*found;
}

bool Figures::rate_reached() const {
  return std::ranges::none_of(operations, &OperationFigures::saturated);
}

std::optional<double> Figures::CostOf(scenario::CostAtMost::What what) const {
  using What = scenario::CostAtMost::What;
  if (!traffic.counted) return std::nullopt;
  if (what == What::kRequests) return static_cast<double>(traffic.requests);
  if (what == What::kResent)
    return 100 * static_cast<double>(traffic.resent_bytes) /
           std::max(static_cast<double>(traffic.record_bytes), 1.0);
  if (hosts.empty()) return std::nullopt;
  return static_cast<double>(std::ranges::max(hosts, {}, &HostBytes::queued).queued) / (1 << 20);
}

std::string OriginText(const std::string& scenario, const Replication& replication) {
  return absl::StrCat("# VirtualLog ", env::ThisVersion(), " on ", env::ThisMachine().Text(),
                      "\n# The log began with ", replication.replicas,
                      " replicas and a write quorum of ", replication.write_quorum, ".\n",
                      scenario);
}

void AddOperations(const Figures& figures, JsonObject* json) {
  JsonArray operations;
  for (const OperationFigures& each : figures.operations) {
    JsonObject one = SliceJson(NameOf(each.operation), each.all);
    one.Real("stall_ms", Millis(each.stall)).Bool("rate_reached", !each.saturated);
    one.Raw("phases", SlicesJson(each.phases)).Raw("kinds", SlicesJson(each.kinds));
    operations.Raw(one.Raw("timeline", TimelineJson(each.timeline)).Finish());
  }
  JsonArray marks;
  for (const Mark& mark : figures.marks)
    marks.Raw(JsonObject().Real("at_ms", Millis(mark.at)).Text("text", mark.text).Finish());
  json->Raw("operations", operations.Finish()).Raw("marks", marks.Finish());
}

void PutFigures(std::string* out, const Figures& figures) {
  auto put = [out](const auto& value) {
    out->append(reinterpret_cast<const char*>(&value), sizeof value);
  };
  ForEachField(put, figures);
}

Figures GetFigures(Decoder& in) {
  auto get = [&in](auto& value) {
    in.Raw(sizeof value).copy(reinterpret_cast<char*>(&value), sizeof value);
  };
  Figures figures;
  ForEachField(get, figures);
  return figures;
}

}  // namespace vlog::measure
