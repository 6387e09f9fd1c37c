#include "sim/scenario/parse.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/scenario/choices.h"
#include "sim/scenario/events.h"
#include "sim/scenario/line_reader.h"
#include "sim/scenario/lines.h"
#include "sim/scenario/scenario_reader.h"
#include "sim/scenario/settings.h"
#include "sim/scenario/values.h"

namespace vlog::scenario {
namespace {

// `why` is about this line of the file, or with 0 about all of it.
Status Located(std::string_view file, size_t line, const Status& why) {
  // Without what could move a terminal's cursor.
  std::string place;
  for (char c : file) place += static_cast<unsigned char>(c) < 0x20 || c == 0x7F ? '?' : c;
  return Annotate(why, line == 0 ? place : absl::StrCat(place, ":", line));
}

// Takes the `each` lines out of `lines`. `wrong` is the line of an error.
StatusOr<Choices> TakeChoices(std::vector<Line>& lines, size_t* wrong) {
  Choices choices;
  std::vector<Line> others;
  for (Line& line : lines) {
    *wrong = line.number;
    LineReader in(line.text);
    if (!in.Accept("each")) {
      others.push_back(std::move(line));
      continue;
    }
    choices.Read(in, line.number);
    Status read = in.Finish();
    VLOG_RETURN_IF_ERROR(read);
  }
  lines = std::move(others);
  for (const Choices::Each& each : choices.all()) {
    *wrong = each.line;
    auto uses = [&](const Line& line) { return Choices::Uses(line.text, each.name); };
    if (each.values.size() == 1 || std::any_of(lines.begin(), lines.end(), uses)) continue;
    return absl::InvalidArgumentError("no line uses the variable " + Quoted("$" + each.name));
  }
  return choices;
}

StatusOr<Scenario> ReadScenario(const std::vector<Line>& lines, std::vector<Choice> choices,
                                const Vocabulary& known, size_t room, size_t* wrong) {
  // Every scenario keeps its values, also those that it does not use.
  for (const Choice& choice : choices)
    room -= std::min(room, choice.name.size() + choice.value.size());
  ScenarioReader reader(choices, known.service);
  for (const Line& line : lines) {
    *wrong = line.number;
    StatusOr<std::string> filled = Choices::Fill(line.text, choices, room);
    VLOG_RETURN_IF_ERROR(filled);
    room -= filled->size();
    Status read = reader.Read({line.number, *filled});
    if (!read.ok() && *filled != line.text) {
      return absl::InvalidArgumentError(Message(read) + "; the line expands to " + Quoted(*filled));
    }
    VLOG_RETURN_IF_ERROR(read);
  }
  Status checked = reader.Check(known, wrong);
  VLOG_RETURN_IF_ERROR(checked);
  return reader.Take();
}

std::string Choose(const std::vector<Scenario>& scenarios) {
  const std::vector<Choice>& first = scenarios.front().choices;
  const std::vector<Choice>& last = scenarios.back().choices;
  std::vector<std::string> open;
  for (size_t i = 0; i < first.size(); ++i) {
    if (first[i].value != last[i].value) open.push_back(first[i].name + "=" + first[i].value);
  }
  return absl::StrCat("the file defines ", scenarios.size(), " scenarios: choose one, such as ",
                      absl::StrJoin(open, " "));
}

}  // namespace

StatusOr<TimedEvent> ParseTimedEvent(std::string_view text, const Service& service) {
  LineReader in(text, service.kinds);
  TimedEvent event = ReadTimedEvent(in);
  Status read = in.Finish();
  VLOG_RETURN_IF_ERROR(read);
  return event;
}

StatusOr<Expectation> ParseExpectation(std::string_view text) {
  LineReader in(text);
  Expectation expectation = ReadExpectation(in);
  Status read = in.Finish();
  VLOG_RETURN_IF_ERROR(read);
  return expectation;
}

StatusOr<std::vector<Scenario>> ParseScenarios(std::string_view text, std::string_view file,
                                               const std::vector<std::string>& set,
                                               const Vocabulary& known) {
  StatusOr<std::vector<Line>> lines = SplitLines(text);
  if (!lines.ok()) return Located(file, 0, lines.status());
  size_t wrong = 0;
  StatusOr<Choices> choices = TakeChoices(*lines, &wrong);
  if (!choices.ok()) return Located(file, wrong, choices.status());
  for (const std::string& choice : set) {
    Status chosen = choices->Set(choice);
    if (!chosen.ok()) return Located(file, 0, chosen);
  }
  const size_t room = std::min<size_t>(1 << 20, (16 << 20) / choices->count());
  std::vector<Scenario> scenarios;
  for (size_t i = 0; i < choices->count(); ++i) {
    StatusOr<Scenario> scenario = ReadScenario(*lines, choices->At(i), known, room, &wrong);
    if (!scenario.ok()) return Located(file, wrong, scenario.status());
    scenarios.push_back(*std::move(scenario));
  }
  return scenarios;
}

StatusOr<Scenario> ParseScenario(std::string_view text, std::string_view file) {
  StatusOr<std::vector<Scenario>> scenarios = ParseScenarios(text, file);
  VLOG_RETURN_IF_ERROR(scenarios);
  if (scenarios->size() == 1) return scenarios->front();
  return Located(file, 0, absl::InvalidArgumentError(Choose(*scenarios)));
}

std::string Print(const Scenario& scenario, Settings shown) {
  const Scenario usual;
  std::string text;
  auto setting = [&](std::string_view name, const std::string& value, bool is_usual) {
    if (is_usual && shown == Settings::kUnusual) return;
    text.append(name).append(8 - std::min<size_t>(name.size(), 7), ' ').append(value).append("\n");
  };
  for (const Choice& choice : scenario.choices) {
    bool plain = choice.value.find_first_of(", ") == std::string::npos;
    setting("each", choice.name + " " + (plain ? choice.value : '"' + choice.value + '"'), false);
  }
  setting("nodes", std::to_string(scenario.nodes), scenario.nodes == usual.nodes);
  setting("log", scenario.log.kind + Text(scenario.log.place), false);
  setting("write", Text(scenario.write),
          scenario.write == (scenario.HasWorkloads() ? Writers{0} : usual.write));
  setting("read", absl::StrCat(scenario.readers, scenario.readers == 1 ? " reader" : " readers"),
          scenario.readers == usual.readers);
  std::string far = scenario.zone_delay ? ", " + Text(*scenario.zone_delay) + " between zones" : "";
  if (!scenario.vary.contains(Aspect::kDelay))
    setting("delay", Text(scenario.delay) + far, scenario.delay == usual.delay && far.empty());
  if (!scenario.zones.empty()) setting("zones", Text(scenario.zones), false);
  if (uint64_t speed = scenario.link_bytes_per_second)
    setting("links", BandwidthText(speed), false);
  if (scenario.disks != usual.disks) setting("disks", Text(scenario.disks), false);
  if (scenario.batch_bytes > 0) setting("batches", absl::StrCat(scenario.batch_bytes, " B"), false);
  if (scenario.warmup != usual.warmup) setting("warmup", Text(scenario.warmup), false);
  for (const Run& run : scenario.runs) setting("run", Text(run), false);
  if (scenario.logs != usual.logs) setting("logs", std::to_string(scenario.logs), false);
  if (scenario.cpu != usual.cpu) setting("cpu", Text(scenario.cpu), false);
  if (scenario.certificates != usual.certificates)
    setting("certificates",
            scenario.certificates == Certificates::kOptional ? "optional" : "required", false);
  if (scenario.archive_every != usual.archive_every)
    setting("archive", "every " + Text(scenario.archive_every), false);
  if (scenario.rehome_after != usual.rehome_after)
    setting("rehome", "after " + Text(scenario.rehome_after), false);
  if (scenario.lasting != usual.lasting)
    setting(
        "lasting",
        Text(scenario.lasting) +
            (scenario.lasting_disk > Duration(0) ? ", slow by " + Text(scenario.lasting_disk) : ""),
        false);
  if (scenario.resting != usual.resting) setting("resting", Text(scenario.resting), false);
  if (scenario.draw != usual.draw) setting("draw", Text(scenario.draw) + " %", false);
  if (scenario.read_percent != usual.read_percent)
    setting("mix", Text(scenario.read_percent) + " % reads", false);
  if (scenario.target != usual.target)
    setting("target", kTargets.at(static_cast<size_t>(scenario.target)), false);
  if (scenario.poisson) setting("arrivals", "poisson", false);
  if (scenario.own_connections) setting("connections", "own", false);
  if (!scenario.client_zones.empty())
    setting("clients", "in " + absl::StrJoin(scenario.client_zones, " "), false);
  if (!scenario.reader_zones.empty())
    setting("readers", "in " + absl::StrJoin(scenario.reader_zones, " "), false);
  if (scenario.limits != usual.limits) setting("limits", Text(scenario.limits), false);
  if (!scenario.vary.empty()) setting("vary", Text(scenario.vary), false);
  if (scenario.mode != usual.mode) setting("mode", scenario.ModeName(), false);
  text += "\n";
  for (const TimedEvent& event : scenario.events) text += Print(event) + "\n";
  text += Print(TimedEvent{At{scenario.end}, End{}}) + "\n";
  if (!scenario.expect.empty()) text += "\n";
  for (const Expectation& each : scenario.expect) text += "expect  " + Print(each) + "\n";
  return text;
}

}  // namespace vlog::scenario
