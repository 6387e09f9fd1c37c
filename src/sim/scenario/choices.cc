#include "sim/scenario/choices.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/near_words.h"

namespace vlog::scenario {
namespace {

constexpr size_t kMostScenarios = 1000;

// Of the names and values that were typed: which was meant, or all that there are.
std::string Hint(const std::string& word, const std::vector<std::string>& words) {
  std::vector<std::string> near = NearWords(word, words);
  if (!near.empty()) return "; did you mean " + absl::StrJoin(near, " or ") + "?";
  return words.empty() ? "" : "; there are: " + absl::StrJoin(words, ", ");
}

Status NoSuchName(const std::string& name, const std::vector<std::string>& names) {
  return absl::InvalidArgumentError("there is no line " + Quoted("each " + name) +
                                    Hint(name, names));
}

// The rest of a value in quotes, which begins with `value`.
std::string ReadQuoted(LineReader& in, std::string value) {
  while (!value.ends_with('"')) {
    std::string more = in.AcceptText("the closing quote");
    if (more.empty()) in.Wrong();
    if (more.empty()) return value;
    value += (value.empty() ? "" : " ") + more;
  }
  value.pop_back();
  return value;
}

}  // namespace

void Choices::Read(LineReader& in, size_t line) {
  size_t start = in.place();
  Each each{line, in.ExpectName("a name for the values"), {}};
  for (const Each& other : all_) {
    if (other.name == each.name) {
      in.WrongSince(start, absl::StrCat("a name other than the one in line ", other.line));
    }
  }
  for (;;) {
    start = in.place();
    std::string value = in.AcceptText("a value");
    if (value.empty()) break;
    bool quoted = value.starts_with('"');
    if (quoted) value = ReadQuoted(in, value.substr(1));
    bool plain =
        !value.empty() && value.find_first_of(quoted ? "$\"" : ",$\"") == std::string::npos;
    if (!plain) in.WrongSince(start, "values separated by spaces");
    bool twice = std::find(each.values.begin(), each.values.end(), value) != each.values.end();
    if (twice) in.WrongSince(start, "each value once");
    each.values.push_back(value);
  }
  if (each.values.empty()) in.Wrong();
  if (in.failed()) return;
  all_.push_back(std::move(each));
  if (count() > kMostScenarios) {
    in.Fail(absl::StrCat("the 'each' lines produce more than ", kMostScenarios,
                         " scenarios in one file"));
  }
}

Status Choices::Set(std::string_view choice) {
  size_t equals = choice.find('=');
  if (equals == std::string_view::npos) {
    return absl::InvalidArgumentError(Quoted(choice) + " must be NAME=VALUE, such as kind=raft");
  }
  std::string name(choice.substr(0, equals));
  std::string value(choice.substr(equals + 1));
  std::vector<std::string> names;
  for (const Each& each : all_) names.push_back(each.name);
  auto found = std::find(names.begin(), names.end(), name);
  if (found == names.end()) return NoSuchName(name, names);
  std::vector<std::string>& values = all_[static_cast<size_t>(found - names.begin())].values;
  if (std::find(values.begin(), values.end(), value) == values.end()) {
    return absl::InvalidArgumentError(name + " has no value " + Quoted(value) +
                                      Hint(value, values));
  }
  values = {value};
  return absl::OkStatus();
}

size_t Choices::count() const {
  size_t count = 1;
  for (const Each& each : all_) count *= each.values.size();
  return count;
}

std::vector<Choice> Choices::At(size_t index) const {
  std::vector<Choice> choices;
  for (auto each = all_.rbegin(); each != all_.rend(); ++each) {
    choices.push_back({each->name, each->values[index % each->values.size()]});
    index /= each->values.size();
  }
  std::reverse(choices.begin(), choices.end());
  return choices;
}

bool Choices::Uses(std::string_view text, std::string_view name) {
  for (size_t at = text.find('$'); at != std::string_view::npos; at = text.find('$', at + 1)) {
    std::string_view rest = text.substr(at + 1);
    if (rest.substr(0, NameLength(rest)) == name) return true;
  }
  return false;
}

StatusOr<std::string> Choices::Fill(std::string_view text, const std::vector<Choice>& choices,
                                    size_t room) {
  std::string filled;
  for (;;) {
    size_t dollar = std::min(text.find('$'), text.size());
    filled += text.substr(0, dollar);
    if (filled.size() > room) {
      return absl::InvalidArgumentError(
          "with the values of its variables, a scenario may have 1 MiB, and all scenarios of a "
          "file 16 MiB; use shorter or fewer values");
    }
    if (dollar == text.size()) return filled;
    text.remove_prefix(dollar + 1);
    std::string name(text.substr(0, NameLength(text)));
    std::vector<std::string> names;
    for (const Choice& choice : choices) names.push_back(choice.name);
    auto found = std::find(names.begin(), names.end(), name);
    if (found == names.end()) return NoSuchName(name, names);
    filled += choices[static_cast<size_t>(found - names.begin())].value;
    text.remove_prefix(name.size());
  }
}

}  // namespace vlog::scenario
