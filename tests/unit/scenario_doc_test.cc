// The manual's scenario tutorial and reference: each line and each example that they show is read.
#include <algorithm>
#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "sim/scenario/parse.h"
#include "source_path.h"

namespace vlog::scenario::scenario_doc_test {
namespace {

std::vector<std::string> DocLines() {
  std::vector<std::string> lines;
  for (const char* page : {"docs/experiment/scenarios.md", "docs/reference/scenario_language.md"}) {
    std::ifstream file(SourcePath(page));
    REQUIRE(file);
    for (std::string line; std::getline(file, line);) lines.push_back(line);
  }
  return lines;
}

void CheckReads(const std::string& text) {
  StatusOr<std::vector<Scenario>> scenarios = ParseScenarios(text, "doc");
  INFO(text << "\n" << Message(scenarios.status()));
  CHECK(scenarios.ok());
}

// A file around one line, with what that line needs.
std::string Around(const std::string& line) {
  std::string text = line + "\n0s swap to raft\n0s kill 1\n";
  if (!line.starts_with("log ")) text += "log sequencer\n";
  if (!line.ends_with(" end")) text += "100s end\n";
  if (line.starts_with("each kind")) text += "1s swap to $kind\n";
  if (line.find("zone a") != std::string::npos) text += "zones a 1, b 2 3\n";
  return text;
}

TEST_CASE("Scenario documentation: each line of its tables is read") {
  size_t shown = 0;
  for (std::string line : DocLines()) {
    // | `10s cut 1 \| 2 3` | ...
    bool row = line.starts_with("| `") && line.find("`vlog") == std::string::npos &&
               line.find("Parse") == std::string::npos;
    if (!row) continue;
    line = line.substr(3, line.find('`', 3) - 3);
    size_t escape = line.find('\\');
    if (escape != std::string::npos) line.erase(escape, 1);
    CheckReads(Around(line));
    ++shown;
  }
  CHECK(shown == 44);
}

TEST_CASE("Scenario documentation: its examples are whole files") {
  size_t shown = 0;
  bool inside = false;
  std::string text;
  for (const std::string& line : DocLines()) {
    if (line != "```") {
      if (inside) text += line + "\n";
      continue;
    }
    if (inside) {
      CheckReads(text);
      ++shown;
    }
    inside = !inside;
    text.clear();
  }
  CHECK(shown == 2);
}

TEST_CASE("Scenario documentation: the experiments of the Delos paper are read") {
  size_t shown = 0;
  for (const auto& entry : std::filesystem::directory_iterator(SourcePath("docs/examples/delos"))) {
    std::ifstream file(entry.path());
    CheckReads(std::string(std::istreambuf_iterator<char>(file), {}));
    ++shown;
  }
  CHECK(shown == 8);
}

TEST_CASE("Scenario documentation: the message that it shows is the one") {
  std::string message = Message(ParseTimedEvent("10s swop to raft").status());
  std::vector<std::string> lines = DocLines();
  CHECK(std::find(lines.begin(), lines.end(), "    " + message) != lines.end());
}

}  // namespace
}  // namespace vlog::scenario::scenario_doc_test
