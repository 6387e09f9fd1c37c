#include "sim/runner/comparison.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <algorithm>
#include <functional>

#include "base/json_text.h"

namespace vlog::testing {
namespace {

using Run = Comparison::Run;
using Variant = Comparison::Variant;
using Row = std::vector<std::string>;

double MillisOf(Duration time) { return std::chrono::duration<double, std::milli>(time).count(); }

// What a run has, under one name in CSV and JSON.
struct Column {
  std::string key;
  std::string heading;  // in the table; "": it is not shown there
  std::function<double(const Variant&, const Run&)> value;
  bool of_load = false;  // it stands in a second table
};

// `bytes` for each byte of the records that were acknowledged.
double PerAppendedByte(uint64_t bytes, const Variant& variant, const Run& run) {
  const scenario::Range<uint64_t>& size = variant.scenario.write.bytes;
  double appended = static_cast<double>(run.figures.appends.acked * (size.least + size.most)) / 2;
  return appended > 0 ? static_cast<double>(bytes) / appended : 0;
}

std::vector<Column> Columns() {
  std::vector<Column> columns;
  columns.push_back({"appends_per_s", "appends/s",
                     [](const Variant&, const Run& run) { return run.figures.appends.rate(); }});
  for (size_t i = 0; i < scenario::kPercentiles.size(); ++i) {
    std::string name(scenario::kPercentiles[i].name);
    auto value = [i](const Variant&, const Run& run) {
      return MillisOf(run.figures.appends.latency[i]);
    };
    columns.push_back({name + "_ms", name == "p50" || name == "p99" ? name + " ms" : "", value});
  }
  columns.push_back({"stall_ms", "stall ms",
                     [](const Variant&, const Run& run) { return MillisOf(run.figures.stall); }});
  columns.push_back({"failed_appends", "", [](const Variant&, const Run& run) {
                       return static_cast<double>(run.failed);
                     }});
  columns.push_back({"disk_bytes_per_byte", "disk B/B", [](const Variant& variant, const Run& run) {
                       uint64_t sum = 0;
                       for (const HostBytes& host : run.figures.hosts) sum += host.written;
                       return PerAppendedByte(sum, variant, run);
                     }});
  columns.push_back(
      {"busiest_sent_per_byte", "busiest B/B", [](const Variant& variant, const Run& run) {
         uint64_t most = 0;
         for (const HostBytes& host : run.figures.hosts) most = std::max(most, host.sent);
         return PerAppendedByte(most, variant, run);
       }});
  using What = scenario::CostAtMost::What;
  auto cost = [](What what) {
    return [what](const Variant&, const Run& run) { return run.figures.CostOf(what); };
  };
  auto goodput = [](const Variant& variant, const Run& run) {
    return GoodputOf(run.figures.appends, variant.scenario.write) / 1e6;
  };
  columns.push_back({"goodput_mb_per_s", "goodput MB/s", goodput, true});
  columns.push_back({"resent_percent", "resent %", cost(What::kResent), true});
  columns.push_back({"requests", "requests", cost(What::kRequests), true});
  columns.push_back({"queued_mib", "queued MiB", cost(What::kQueued), true});
  return columns;
}

constexpr std::array<std::pair<const char*, uint64_t HostBytes::*>, 4> kHostColumns = {
    {{"sent", &HostBytes::sent},
     {"received", &HostBytes::received},
     {"written", &HostBytes::written},
     {"queued", &HostBytes::queued}}};

uint64_t BytesOf(const Run& run, const std::string& host, uint64_t HostBytes::*field) {
  auto found = std::ranges::find(run.figures.hosts, host, &HostBytes::host);
  return found == run.figures.hosts.end() ? 0 : *found.*field;
}

void AddOnce(const std::string& name, Row* names) {
  if (std::ranges::count(*names, name) == 0) names->push_back(name);
}

void AddHosts(const Variant& variant, Row* hosts) {
  for (const Run& run : variant.runs) {
    for (const HostBytes& host : run.figures.hosts) AddOnce(host.host, hosts);
  }
}

std::string LabelOf(const Variant& variant) {
  Row parts;
  for (const scenario::Choice& choice : variant.scenario.choices) {
    parts.push_back(choice.name + "=" + choice.value);
  }
  return parts.empty() ? variant.scenario.log.kind : absl::StrJoin(parts, " ");
}

// With three digits, or all that a whole number has.
std::string Rounded(double value) {
  return absl::StrFormat("%.*f", value >= 100 || value == 0 ? 0 : value >= 10 ? 1 : 2, value);
}

// "median (lowest..highest)". REQUIRES: the variant has runs.
std::string Distribution(const Variant& variant, const std::function<double(const Run&)>& of) {
  std::vector<double> values;
  values.reserve(variant.runs.size());
  for (const Run& run : variant.runs) values.push_back(of(run));
  std::ranges::sort(values);
  std::string median = Rounded((values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2);
  if (Rounded(values.front()) == Rounded(values.back())) return median;
  return absl::StrCat(median, " (", Rounded(values.front()), "..", Rounded(values.back()), ")");
}

// "" if there is only the heading.
std::string Aligned(const std::vector<Row>& rows) {
  if (rows.size() < 2) return "";
  std::vector<size_t> widths(rows.front().size());
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text = "\n";
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      text += "  " + row[i] + std::string(i + 1 < row.size() ? widths[i] - row[i].size() : 0, ' ');
    }
    text += "\n";
  }
  return text;
}

// A spreadsheet must not take it for a formula.
std::string CsvText(const std::string& text) {
  bool formula = !text.empty() && std::string_view("=+-@\t\r").find(text[0]) != std::string::npos;
  if (!formula && text.find_first_of(",\"\r\n") == std::string::npos) return text;
  return absl::StrCat("\"", formula ? "'" : "", absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

Row CsvRow(const Variant& variant, const Run& run, const Row& choices, const Row& hosts) {
  Row row;
  for (const std::string& name : choices) {
    auto found = std::ranges::find(variant.scenario.choices, name, &scenario::Choice::name);
    row.push_back(found == variant.scenario.choices.end() ? "" : CsvText(found->value));
  }
  row.insert(row.end(), {std::to_string(run.seed), run.ok ? "true" : "false"});
  for (const Column& column : Columns())
    row.push_back(absl::StrFormat("%.3f", column.value(variant, run)));
  for (const std::string& host : hosts) {
    for (auto [name, field] : kHostColumns)
      row.push_back(std::to_string(BytesOf(run, host, field)));
  }
  return row;
}

std::string RunJson(const Variant& variant, const Run& run) {
  JsonObject json;
  json.Number("seed", run.seed).Number("ok", run.ok ? 1 : 0);
  for (const Column& column : Columns()) json.Real(column.key, column.value(variant, run));
  JsonArray hosts;
  for (const HostBytes& host : run.figures.hosts) {
    JsonObject bytes;
    bytes.Text("host", host.host);
    for (auto [name, field] : kHostColumns) bytes.Number(name, host.*field);
    hosts.Raw(bytes.Finish());
  }
  return json.Raw("hosts", hosts.Finish()).Finish();
}

}  // namespace

void Comparison::BeginVariant(const scenario::Scenario& scenario) {
  files_.back().variants.push_back({scenario, {}});
}

void Comparison::Add(uint64_t seed, const RunReport& report) {
  if (report.figures.hosts.empty()) return;
  std::vector<Run>& runs = files_.back().variants.back().runs;
  runs.insert(std::ranges::upper_bound(runs, seed, {}, &Run::seed),
              {seed, report.ok(), report.failed, report.figures});
}

std::string Comparison::Table(bool of_load) const {
  std::vector<Column> columns = Columns();
  std::erase_if(columns, [of_load](const Column& column) {
    return column.heading.empty() || column.of_load != of_load;
  });
  std::vector<Row> rows = {{"median (lowest..highest)"}};
  for (const Column& column : columns) rows.front().push_back(column.heading);
  for (const Variant& variant : files_.back().variants) {
    if (variant.runs.empty()) continue;
    Row& row = rows.emplace_back(1, LabelOf(variant));
    for (const Column& column : columns) {
      row.push_back(
          Distribution(variant, [&](const Run& run) { return column.value(variant, run); }));
    }
  }
  return Aligned(rows);
}

std::string Comparison::HostTable() const {
  std::vector<Row> rows = {
      {"kB/s", "host", "sent", "received", "written to disk", "peak queued kB"}};
  for (const Variant& variant : files_.back().variants) {
    Row hosts;
    AddHosts(variant, &hosts);
    for (const std::string& host : hosts) {
      Row& row = rows.emplace_back(Row{host == hosts.front() ? LabelOf(variant) : "", host});
      for (const auto& column : kHostColumns) {
        row.push_back(Distribution(variant, [&](const Run& run) {
          return static_cast<double>(BytesOf(run, host, column.second)) /
                 (column.second == &HostBytes::queued ? 1000
                                                      : MillisOf(run.figures.appends.period));
        }));
      }
    }
  }
  return Aligned(rows);
}

std::string Comparison::Csv() const {
  Row choices;
  Row hosts;
  for (const File& file : files_) {
    for (const Variant& variant : file.variants) {
      for (const scenario::Choice& choice : variant.scenario.choices)
        AddOnce(choice.name, &choices);
      AddHosts(variant, &hosts);
    }
  }
  Row head = {"file"};
  head.insert(head.end(), choices.begin(), choices.end());
  head.insert(head.end(), {"seed", "ok"});
  for (const Column& column : Columns()) head.push_back(column.key);
  for (const std::string& host : hosts) {
    for (auto [name, field] : kHostColumns) head.push_back(host + "_" + name);
  }
  std::string text = absl::StrJoin(head, ",") + "\n";
  for (const File& file : files_) {
    for (const Variant& variant : file.variants) {
      for (const Run& run : variant.runs) {
        absl::StrAppend(&text, CsvText(file.name), ",",
                        absl::StrJoin(CsvRow(variant, run, choices, hosts), ","), "\n");
      }
    }
  }
  return text;
}

std::string Comparison::Json() const {
  JsonArray files;
  for (const File& file : files_) {
    JsonArray variants;
    for (const Variant& variant : file.variants) {
      JsonArray runs;
      for (const Run& run : variant.runs) runs.Raw(RunJson(variant, run));
      JsonObject json;
      json.Text("name", LabelOf(variant)).Text("kind", variant.scenario.log.kind);
      json.Real("seconds", MillisOf(variant.scenario.end - variant.scenario.warmup) / 1000);
      variants.Raw(json.Raw("runs", runs.Finish()).Finish());
    }
    files.Raw(JsonObject().Text("name", file.name).Raw("variants", variants.Finish()).Finish());
  }
  return JsonObject().Text("format", "vlog-comparison/1").Raw("files", files.Finish()).Finish() +
         "\n";
}

}  // namespace vlog::testing
