#include "vlog/bench/arguments.h"

#include <filesystem>
#include <map>

#include "absl/strings/numbers.h"
#include "sim/scenario/line_reader.h"
#include "sim/scenario/values.h"
#include "vlog/bench/verdict.h"

namespace vlog::cli::bench {
namespace {

constexpr uint32_t kMostWriters = 1000;
constexpr uint32_t kMostRuns = 1000;
constexpr uint32_t kMostReaders = 2000;
constexpr uint64_t kMostOutstanding = 1'000'000;
constexpr double kMostRate = 10e6;
constexpr uint64_t kMostBytes = 1 << 20;
constexpr uint64_t kMostUnderWay = 256 << 20;  // bytes
constexpr Duration kLeastTime = std::chrono::seconds(1);
constexpr Duration kMostTime = std::chrono::hours(24);

Status Bad(const std::string& why) { return absl::InvalidArgumentError(why); }

}  // namespace

StatusOr<double> ParseRate(std::string_view text) {
  std::string_view number = text;
  if (number.ends_with("/s")) number.remove_suffix(2);
  double unit = 1;
  if (number.ends_with("k")) unit = 1e3;
  if (number.ends_with("M")) unit = 1e6;
  if (unit > 1) number.remove_suffix(1);
  double value = 0;
  bool digits = !number.empty() && number.find_first_not_of("0123456789.") == number.npos;
  bool good = digits && absl::SimpleAtod(std::string(number), &value) && value > 0;
  if (good) return value * unit;
  return Bad(scenario::Quoted(text) + " is not a rate per second, such as 5000, 50k or 1.5M");
}

StatusOr<Duration> ParseTime(std::string_view text) {
  scenario::LineReader in(text);
  Duration time = scenario::ReadTime(in);
  Status read = in.Finish();
  VLOG_RETURN_IF_ERROR(read);
  return time;
}

Status Check(const Arguments& arguments, bool own_nodes) {
  const Setup& setup = arguments.setup;
  if (setup.writers < 1 || setup.writers > kMostWriters) return Bad("--writers must be 1 to 1000");
  // One always follows, for it is what verifies.
  if (setup.readers > kMostReaders) return Bad("--readers must be 0 to 2000");
  if (setup.record_bytes < RecordHead::kBytes || setup.record_bytes > kMostBytes) {
    return Bad(absl::StrCat("--size must be ", RecordHead::kBytes,
                            " B to 1MiB: each record begins with a unique ID"));
  }
  if (setup.time < kLeastTime || setup.time > kMostTime)
    return Bad(setup.planned ? "the 'end' must be 1s to 24h" : "--time must be 1s to 24h");
  if (setup.rate > kMostRate) return Bad("--rate must be at most 10M");
  if (setup.tails > kMostRate / 1000) return Bad("--tails must be at most 10k");
  if (setup.rate == 0 && (setup.outstanding < 1 || setup.outstanding > kMostOutstanding)) {
    return Bad("--outstanding must be 1 to 1000000");
  }
  if (setup.warmup >= setup.time) return Bad("--warmup is a part of --time, so it must be shorter");
  if (arguments.runs < 1 || arguments.runs > kMostRuns) return Bad("--runs must be 1 to 1000");
  if (setup.tails > 0 && HasOwnReads(setup))
    return Bad("--tails cannot be used with a plan that has 'mix' or 'target'");
  uint64_t outstanding = setup.rate == 0 ? setup.outstanding : 0;
  for (const scenario::TimedEvent& each : arguments.events) {
    if (setup.readers == 0 && std::holds_alternative<scenario::Trim>(each.event))
      return Bad("'trim' needs a reader that verifies the records first; leave out --readers 0");
    const auto* load = std::get_if<scenario::Load>(&each.event);
    const auto* window =
        load == nullptr ? nullptr : std::get_if<scenario::Outstanding>(&load->load);
    if (window != nullptr) outstanding = std::max<uint64_t>(outstanding, window->records);
  }
  if (outstanding * setup.record_bytes > kMostUnderWay) {
    return Bad("--outstanding times --size (the bytes in flight) must be at most 256MiB");
  }
  if (arguments.calm && !arguments.events.empty()) {
    return Bad("--calm and --at cannot be used together");
  }
  if (arguments.json == "-" && arguments.announce == "-")
    return Bad("--json and --announce cannot both use standard output; give one of them a file");
  std::map<std::filesystem::path, std::string> files;
  for (const auto& [flag, path] : {std::pair<std::string, std::string>("--plan", arguments.plan),
                                   {"--json", arguments.json},
                                   {"--report", arguments.report},
                                   {"--csv", arguments.csv},
                                   {"--results", arguments.results},
                                   {"--announce", arguments.announce}}) {
    const bool streams = flag == "--json" || flag == "--plan" || flag == "--announce";
    if (path.empty() || (path == "-" && streams)) continue;
    if (path == "-") return Bad(flag + " needs the name of a file");
    auto [other, first] = files.emplace(std::filesystem::path(path).lexically_normal(), flag);
    if (!first) return Bad(other->second + " and " + flag + " name the same file");
  }
  for (const scenario::Expectation& expectation : arguments.expect) {
    Status possible = CheckExpectation(expectation, own_nodes);
    VLOG_RETURN_IF_ERROR(possible);
  }
  return absl::OkStatus();
}

std::string TypedText(const std::vector<std::string>& words) {
  constexpr char kPlain[] =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_=+:,./@%";
  std::string text = "vlog";
  for (const std::string& word : words) {
    bool plain = !word.empty() && word.find_first_not_of(kPlain) == std::string::npos;
    text += " ";
    if (plain) {
      text += word;
      continue;
    }
    text += "'";
    for (char c : word) text += c == '\'' ? std::string("'\\''") : std::string(1, c);
    text += "'";
  }
  return text;
}

}  // namespace vlog::cli::bench
