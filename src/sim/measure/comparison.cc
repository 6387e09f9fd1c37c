#include "sim/measure/comparison.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "sim/measure/latency.h"

namespace vlog::measure {
namespace {

// `bytes` for each byte of the records that were acknowledged.
std::optional<double> PerAppendedByte(uint64_t bytes, const Figures& figures) {
  if (figures.hosts.empty()) return std::nullopt;
  const uint64_t appended = figures.writes().all.bytes;
  return appended > 0 ? static_cast<double>(bytes) / static_cast<double>(appended) : 0;
}

// A spreadsheet must not take it for a formula.
std::string CsvText(const std::string& text) {
  bool formula = !text.empty() && std::string_view("=+-@\t\r").find(text[0]) != std::string::npos;
  if (!formula && text.find_first_of(",\"\r\n") == std::string::npos) return text;
  return absl::StrCat("\"", formula ? "'" : "", absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

std::vector<std::pair<const char*, uint64_t>> CountsOf(const Figures& figures) {
  std::vector<std::pair<const char*, uint64_t>> counts = figures.events.Values();
  counts.emplace_back("cluster_nodes", figures.replication.nodes);
  counts.emplace_back("log_replicas", figures.replication.replicas);
  counts.emplace_back("log_write_quorum", figures.replication.write_quorum);
  return counts;
}

// The columns stand in this order, and within a group in the order of their first use.
enum class CsvGroup { kFile, kChoices, kRun, kHosts, kOperations, kOrigin };
using CsvColumn = std::pair<CsvGroup, std::string>;

std::vector<std::pair<CsvColumn, std::string>> CsvCells(const ComparedFile& file,
                                                        const Variant& variant,
                                                        const ComparedRun& run) {
  std::vector<std::pair<CsvColumn, std::string>> cells;
  auto add = [&cells](CsvGroup group, const std::string& key, const std::string& value) {
    cells.emplace_back(CsvColumn(group, key), value);
  };
  add(CsvGroup::kFile, "file", CsvText(file.name));
  for (const scenario::Choice& choice : variant.choices)
    add(CsvGroup::kChoices, choice.name, CsvText(choice.value));
  add(CsvGroup::kRun, "seed", std::to_string(run.seed));
  add(CsvGroup::kRun, "ok", run.ok ? "true" : "false");
  for (const Column& column : Columns()) {
    const std::optional<double> value = column.value(run);
    add(CsvGroup::kRun, column.key, value ? absl::StrFormat("%.3f", *value) : "");
  }
  for (const HostBytes& host : run.figures.hosts) {
    for (auto [name, field] : kHostColumns)
      add(CsvGroup::kHosts, host.host + "_" + name, std::to_string(host.*field));
  }
  add(CsvGroup::kOperations, "rate_reached", run.figures.rate_reached() ? "true" : "false");
  add(CsvGroup::kOperations, "generator_late_p99_ms",
      absl::StrFormat("%.3f", Millis(run.figures.generator_late)));
  for (const OperationFigures& operation : run.figures.operations) {
    for (const Slice& row : operation.Rows()) {
      const std::string prefix = absl::StrReplaceAll(row.name, {{" ", "_"}}) + "_";
      for (const auto& [key, value] : row.Values())
        add(CsvGroup::kOperations, prefix + key, absl::StrFormat("%.3f", value));
    }
  }
  for (const auto& [key, count] : CountsOf(run.figures))
    add(CsvGroup::kOrigin, key, std::to_string(count));
  add(CsvGroup::kOrigin, "vlog_version", CsvText(file.version));
  add(CsvGroup::kOrigin, "host_machine", CsvText(file.machine));
  add(CsvGroup::kOrigin, "scenario_text",
      CsvText(absl::StrJoin(absl::StrSplit(variant.scenario, '\n', absl::SkipEmpty()), "; ")));
  add(CsvGroup::kOrigin, "run_mode", variant.mode);
  for (const auto& [key, count] : run.figures.totals.Values())
    add(CsvGroup::kOrigin, key, std::to_string(count));
  std::vector<std::string> left_out = variant.left_out;
  left_out.insert(left_out.end(), run.figures.never_applied.begin(),
                  run.figures.never_applied.end());
  add(CsvGroup::kOrigin, "left_out", CsvText(absl::StrJoin(left_out, "; ")));
  return cells;
}

std::string RunJson(const ComparedRun& run) {
  JsonObject json;
  json.Number("seed", run.seed).Number("ok", run.ok ? 1 : 0);
  if (!run.started.empty()) json.Text("started", run.started);
  for (const Column& column : Columns()) {
    if (const std::optional<double> value = column.value(run)) json.Real(column.key, *value);
  }
  JsonArray hosts;
  for (const HostBytes& host : run.figures.hosts) {
    JsonObject bytes;
    bytes.Text("host", host.host);
    for (auto [name, field] : kHostColumns) bytes.Number(name, host.*field);
    hosts.Raw(bytes.Finish());
  }
  json.Raw("hosts", hosts.Finish()).Bool("rate_reached", run.figures.rate_reached());
  json.Real("generator_late_p99_ms", Millis(run.figures.generator_late));
  for (const auto& [key, count] : CountsOf(run.figures)) json.Number(key, count);
  for (const auto& [key, count] : run.figures.totals.Values()) json.Number(key, count);
  JsonArray events;
  for (const trace::RunEvent& event : run.figures.happened) {
    JsonObject one;
    one.Real("at_ms", Millis(event.at)).Text("what", event.text);
    AddCause(event, &one);
    events.Raw(one.Finish());
  }
  json.Raw("events", events.Finish());
  AddOperations(run.figures, &json);
  return json.Finish();
}

std::string VariantJson(const Variant& variant) {
  JsonArray runs;
  for (const ComparedRun& run : variant.runs) runs.Raw(RunJson(run));
  JsonObject choices;
  for (const scenario::Choice& choice : variant.choices) choices.Text(choice.name, choice.value);
  JsonArray left_out;
  for (const std::string& line : variant.left_out) left_out.Raw(JsonString(line));
  JsonObject json;
  json.Text("name", variant.Label()).Text("kind", variant.kind).Text("scenario", variant.scenario);
  JsonObject histograms;
  for (const auto& [operation, rows] : variant.histograms)
    histograms.Raw(NameOf(operation), RowsJson(rows));
  json.Text("mode", variant.mode).Number("buckets_per_octave", kFineBucketsPerOctave);
  json.Raw("histograms", histograms.Finish());
  json.Real("seconds", Millis(variant.period) / 1000).Raw("runs", runs.Finish());
  return json.Raw("choices", choices.Finish()).Raw("left_out", left_out.Finish()).Finish();
}

}  // namespace

std::vector<Column> Columns() {
  using Run = const ComparedRun&;
  std::vector<Column> columns;
  columns.push_back(
      {"appends_per_s", "appends/s", [](Run run) { return run.figures.writes().all.rate(); }});
  for (size_t i = 0; i < scenario::kPercentiles.size(); ++i) {
    const std::string name(scenario::kPercentiles[i].name);
    auto value = [i](Run run) { return Millis(run.figures.writes().all.latency[i]); };
    columns.push_back({name + "_ms", name == "p50" || name == "p99" ? name + " ms" : "", value});
  }
  columns.push_back(
      {"stall_ms", "write stall ms", [](Run run) { return Millis(run.figures.writes().stall); }});
  columns.push_back(
      {"failed_appends", "", [](Run run) { return static_cast<double>(run.failed); }});
  auto written = [](Run run) {
    uint64_t sum = 0;
    for (const HostBytes& host : run.figures.hosts) sum += host.written;
    return PerAppendedByte(sum, run.figures);
  };
  auto busiest = [](Run run) {
    uint64_t most = 0;
    for (const HostBytes& host : run.figures.hosts) most = std::max(most, host.sent);
    return PerAppendedByte(most, run.figures);
  };
  using What = scenario::CostAtMost::What;
  auto cost = [](What what) { return [what](Run run) { return run.figures.CostOf(what); }; };
  auto goodput = [](Run run) {
    const Slice& all = run.figures.writes().all;
    return all.PerSecond(all.bytes) / 1e6;
  };
  columns.push_back({"disk_bytes_per_byte", "disk B/B", written});
  columns.push_back({"busiest_sent_per_byte", "busiest B/B", busiest});
  columns.push_back({"goodput_mb_per_s", "goodput MB/s", goodput, true});
  columns.push_back({"resent_percent", "resent %", cost(What::kResent), true});
  columns.push_back({"requests", "requests", cost(What::kRequests), true});
  columns.push_back({"queued_mib", "queued MiB", cost(What::kQueued), true});
  return columns;
}

std::string Variant::Label() const {
  std::string label;
  for (const scenario::Choice& choice : choices)
    absl::StrAppend(&label, label.empty() ? "" : " ", choice.name, "=", choice.value);
  return label.empty() ? kind : label;
}

void Variant::Add(ComparedRun run) {
  if (run.figures.writes().all.period <= Duration(0)) return;
  for (OperationFigures& each : run.figures.operations) {
    for (const auto& [bucket, count] : std::exchange(each.histogram, {}))
      histograms[each.operation][static_cast<int>(bucket)] += count;
  }
  auto place = std::ranges::upper_bound(runs, run.seed, {}, &ComparedRun::seed);
  place = runs.insert(place, std::move(run));
  if (place == runs.begin()) ++place;
  if (place == runs.end()) return;
  place->figures.marks = std::vector<Mark>();
  place->figures.happened = std::vector<trace::RunEvent>();
  for (OperationFigures& each : place->figures.operations) each.timeline = std::vector<Slice>();
}

std::string ComparisonCsv(const std::vector<ComparedFile>& files) {
  auto for_rows = [&files](auto take) {
    for (const ComparedFile& file : files) {
      for (const Variant& variant : file.variants) {
        for (const ComparedRun& run : variant.runs) take(CsvCells(file, variant, run));
      }
    }
  };
  std::vector<CsvColumn> columns;
  std::set<CsvColumn> known;
  auto add_columns = [&](const auto& cells) {
    for (const auto& [column, value] : cells) {
      if (known.insert(column).second) columns.push_back(column);
    }
  };
  for_rows(add_columns);
  if (columns.empty()) add_columns(CsvCells({}, {}, {}));
  std::ranges::stable_sort(columns, {}, &CsvColumn::first);
  std::string text;
  for (const CsvColumn& column : columns) text += CsvText(column.second) + ",";
  text.back() = '\n';
  for_rows([&](const auto& cells) {
    std::map<CsvColumn, std::string> row(cells.begin(), cells.end());
    for (const CsvColumn& column : columns)
      text +=
          row.try_emplace(column, column.first == CsvGroup::kHosts ? "0" : "").first->second + ",";
    text.back() = '\n';
  });
  return text;
}

std::string ComparisonJson(const std::vector<ComparedFile>& files) {
  JsonArray all;
  for (const ComparedFile& file : files) {
    JsonArray variants;
    for (const Variant& variant : file.variants) variants.Raw(VariantJson(variant));
    JsonObject json;
    json.Text("name", file.name).Raw("variants", variants.Finish());
    json.Text("version", file.version).Text("machine", file.machine);
    all.Raw(json.Bool("simulated", file.simulated).Finish());
  }
  return JsonObject().Text("format", "vlog-comparison/1").Raw("files", all.Finish()).Finish() +
         "\n";
}

}  // namespace vlog::measure
