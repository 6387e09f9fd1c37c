#include "sim/scenario/scenario_reader.h"

#include "absl/strings/str_cat.h"
#include "sim/scenario/check.h"
#include "sim/scenario/events.h"
#include "sim/scenario/parse.h"
#include "sim/scenario/settings.h"
#include "sim/scenario/values.h"

namespace vlog::scenario {
namespace {

constexpr std::string_view kSettings[] = {
    "nodes",   "log",      "write",   "read",   "delay",       "zones",        "links",
    "disks",   "batches",  "warmup",  "logs",   "cpu",         "certificates", "archive",
    "rehome",  "draw",     "mix",     "target", "connections", "clients",      "readers",
    "lasting", "arrivals", "resting", "mode",   "vary",        "limits"};

std::vector<std::string> ReadZoneNames(LineReader& in) {
  in.Expect("in");
  std::vector<std::string> names = {in.ExpectName("the name of a zone")};
  while (!in.AtEnd() && !in.failed()) names.push_back(in.ExpectName("the name of a zone"));
  return names;
}

Target ReadTarget(LineReader& in) {
  for (size_t i = 0; i < kTargets.size(); ++i) {
    if (in.Accept(kTargets[i])) return static_cast<Target>(i);
  }
  in.Wrong();
  return Target::kLog;
}

}  // namespace

void ScenarioReader::Once(const std::string& what, LineReader& in, size_t line) {
  auto [known, first] = once_.emplace(what, line);
  if (!first) in.Fail(absl::StrCat(Quoted(what), " is already set in line ", known->second));
}

void ScenarioReader::ReadSetting(std::string_view setting, LineReader& in) {
  if (setting == "nodes") scenario_.nodes = ReadNodeCount(in);
  if (setting == "log") scenario_.log = ReadLog(in);
  if (setting == "write") scenario_.write = ReadWriters(in);
  if (setting == "read") scenario_.readers = ReadReaders(in);
  if (setting == "delay") ReadDelays(in, &scenario_);
  if (setting == "zones") scenario_.zones = ReadZones(in);
  if (setting == "links") scenario_.link_bytes_per_second = ReadBandwidth(in);
  if (setting == "disks") scenario_.disks = ReadDisks(in);
  if (setting == "batches") scenario_.batch_bytes = ReadBatchSize(in);
  if (setting == "warmup") scenario_.warmup = ReadTime(in);
  if (setting == "logs")
    scenario_.logs = static_cast<uint32_t>(ReadWhole(in, {1, 20'000, "1 to 20000 logs"}));
  if (setting == "lasting") scenario_.lasting = ReadTime(in, std::chrono::seconds(3));
  if (setting == "lasting" && in.Accept(",")) {
    in.Expect("slow");
    in.Expect("by");
    scenario_.lasting_disk = ReadTime(in, std::chrono::milliseconds(1));
  }
  if (setting == "resting") scenario_.resting = ReadTime(in, std::chrono::minutes(1));
  if (setting == "cpu") scenario_.cpu = ReadTime(in);
  if (setting == "target") scenario_.target = ReadTarget(in);
  if (setting == "clients") scenario_.client_zones = ReadZoneNames(in);
  if (setting == "readers") scenario_.reader_zones = ReadZoneNames(in);
  if (setting == "vary") scenario_.vary = ReadAspects(in);
  if (setting == "limits") scenario_.limits = ReadLimits(in);
  if (setting == "mode") {
    scenario_.mode = in.Accept("checking") ? Mode::kChecking : Mode::kMeasuring;
    if (scenario_.mode == Mode::kMeasuring) in.Expect("measuring");
  } else if (setting == "mix") {
    scenario_.read_percent = ReadDecimal(in, {0, 100'000, "a percentage from 0 to 100"});
    in.Expect("%");
    in.Expect("reads");
  } else if (setting == "connections") {
    scenario_.own_connections = in.Accept("own");
    if (!scenario_.own_connections) in.Expect("default");
  } else if (setting == "arrivals") {
    scenario_.poisson = in.Accept("poisson");
    if (!scenario_.poisson) in.Expect("even");
  } else if (setting == "certificates") {
    bool optional = in.Accept("optional");
    if (!optional) in.Expect("required");
    scenario_.certificates = optional ? Certificates::kOptional : Certificates::kRequired;
  } else if (setting == "archive") {
    in.Expect("every");
    scenario_.archive_every = ReadTime(in, std::chrono::seconds(1));
  } else if (setting == "rehome") {
    in.Expect("after");
    scenario_.rehome_after = ReadTime(in, std::chrono::milliseconds(100));
  } else if (setting == "draw") {
    scenario_.draw = ReadDecimal(in, {1000, 100'000, "a percentage from 1 to 100"});
    in.Expect("%");
  }
}

void ScenarioReader::ReadEvent(LineReader& in, size_t line) {
  TimedEvent event = ReadTimedEvent(in);
  if (in.failed()) return;
  if (std::holds_alternative<End>(event.event)) {
    Once("end", in, line);
    scenario_.end = std::get<At>(event.when).time;
    if (scenario_.end == Duration(0)) in.Fail("the run would end before it begins");
    return;
  }
  if (std::holds_alternative<Phase>(event.event)) Once(Print(event.event), in, line);
  scenario_.events.push_back(std::move(event));
  scenario_.lines.events.push_back(line);
}

Status ScenarioReader::Read(const Line& line) {
  LineReader in(line.text, scenario_.service.kinds);
  for (std::string_view setting : kSettings) {
    if (!in.Accept(setting)) continue;
    Once(std::string(setting), in, line.number);
    ReadSetting(setting, in);
    return in.Finish();
  }
  if (in.Accept("run")) {
    Once("run " + scenario_.runs.emplace_back(ReadRun(in)).name, in, line.number);
    if (!once_.contains("write")) scenario_.write.writers = 0;
    return in.Finish();
  }
  if (in.Accept("expect")) {
    scenario_.expect.push_back(ReadExpectation(in));
    scenario_.lines.expect.push_back(line.number);
    return in.Finish();
  }
  in.Allow("each");
  ReadEvent(in, line.number);
  return in.Finish();
}

Scenario ScenarioReader::Take() {
  // `vary all` means all that no line sets.
  const bool all = once_.contains("vary") && scenario_.vary.empty();
  for (size_t i = 0; all && i < kAspects.size(); ++i) {
    if (!once_.contains(kAspects[i])) scenario_.vary.insert(static_cast<Aspect>(i));
  }
  return std::move(scenario_);
}

Status ScenarioReader::Check(const Vocabulary& known, size_t* wrong) const {
  *wrong = 0;
  if (!once_.contains("end")) {
    return absl::InvalidArgumentError("a line such as " + Quoted("10s end") + " is missing");
  }
  for (const char* setting : {"zones", "delay", "warmup", "mix", "target", "clients", "readers",
                              "lasting", "resting", "mode"}) {
    if (!once_.contains(setting)) continue;
    *wrong = once_.at(setting);
    Status fits = CheckSetting(scenario_, setting);
    VLOG_RETURN_IF_ERROR(fits);
  }
  for (const Aspect aspect : scenario_.vary) {
    const std::string name = kAspects.at(static_cast<size_t>(aspect));
    if (!once_.contains(name)) continue;
    *wrong = once_.at("vary");
    return absl::InvalidArgumentError(absl::StrCat("line ", once_.at(name), " sets ", Quoted(name),
                                                   ", so it cannot vary; remove one of the two"));
  }
  for (const Run& run : scenario_.runs) {
    *wrong = once_.at("run " + run.name);
    if (!scenario_.service.empty())
      return absl::InvalidArgumentError("this program runs its service; remove the line 'run'");
    if (run != Run{run.name, run.clients} && !HasRates(run))
      return absl::InvalidArgumentError(
          "only the workloads 'mixed' and 'rivals' have a rate of swaps and a load");
    Status exists = CheckWords(known, run);
    VLOG_RETURN_IF_ERROR(exists);
  }
  if (once_.contains("log")) *wrong = once_.at("log");
  Status log = CheckLog(scenario_);
  if (log.ok()) log = CheckWords(known, scenario_.log);
  VLOG_RETURN_IF_ERROR(log);
  for (size_t i = 0; i < scenario_.events.size(); ++i) {
    *wrong = scenario_.lines.events[i];
    Status event = CheckEvent(scenario_, scenario_.events[i]);
    if (event.ok()) event = CheckWords(known, scenario_.events[i]);
    VLOG_RETURN_IF_ERROR(event);
  }
  for (size_t i = 0; i < scenario_.expect.size(); ++i) {
    *wrong = scenario_.lines.expect[i];
    Status expectation = CheckExpectation(scenario_, scenario_.expect[i]);
    VLOG_RETURN_IF_ERROR(expectation);
  }
  return absl::OkStatus();
}

}  // namespace vlog::scenario
