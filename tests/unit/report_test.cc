// Files of runs become pages: what is no run is refused with a reason, and no text breaks a page.
#include <catch2/catch.hpp>
#include <filesystem>

#include "base/json_text.h"
#include "env/real/temp_directory.h"
#include "vlog/report/page.h"
#include "vlog/report/template.h"
#include "vlog/report/trace_file.h"
#include "vlog/report/whole_file.h"

namespace vlog::report::report_test {
namespace {

using Catch::Contains;

// Fields, as "a":1, are added behind those that a run must have.
std::string Run(const std::string& events, const std::string& more = "") {
  return R"({"format":"vlog-bench/1","verdict":{"acked":7},"duration_ms":100,"tick_ms":10,)"
         R"("acked":[3,4],"events":[)" +
         events + "]" + more + "}";
}

std::string Swap(int number, int acks) {
  JsonArray list;
  for (int i = 0; i < acks; ++i)
    list.Raw(absl::StrFormat("[%d.25,%d.5]", number * 100 + i, i % 50));
  return absl::StrFormat(
      R"({"kind":"swap","from":"sequencer","to":"paxos","at_ms":%d.12,"gap_ms":%d.57,)"
      R"("gap_at_ms":%d.3,"seal_at_ms":%d.21,"call_ms":12.34,"parts_ms":{"plan":1.23,)"
      R"("prepare":4.56,"seal":7.89,"write_chain":1.23,"first_append":4.56},"acks":%s})",
      number * 100, number, number * 100, number * 100, list.Finish());
}

std::string Refusal(const std::string& text) {
  StatusOr<RunFile> run = RunFile::Parse(text);
  REQUIRE(absl::IsInvalidArgument(run.status()));
  return Message(run.status());
}

std::string JsonOf(const std::string& text, const std::string& chain = "") {
  StatusOr<RunFile> run = RunFile::Parse(text, chain);
  INFO(Message(run.status()));
  REQUIRE(run.ok());
  return run->Json();
}

size_t Count(const std::string& text, const std::string& part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++count;
  return count;
}

TEST_CASE("Report: what is no run is refused with what to do") {
  CHECK_THAT(Refusal(""), Contains("empty"));
  CHECK_THAT(Refusal(" \n"), Contains("empty"));
  std::string run = Run("");
  CHECK_THAT(Refusal(run.substr(0, run.size() - 9)), Contains("cut off after"));
  CHECK_THAT(Refusal("{\n\"a\": x}"), Contains("not JSON") && Contains("line 2"));
  CHECK_THAT(Refusal(run + "{}"), Contains("not JSON"));
  CHECK_THAT(Refusal("[1]"), Contains("not the result of a run"));
  CHECK_THAT(Refusal("{}"), Contains("\"format\" is missing"));
  CHECK_THAT(Refusal(R"({"format":"vlog-trace/1"})"), Contains("not that of a run"));
  CHECK_THAT(Refusal(R"({"format":"vlog-bench/2"})"), Contains("a newer one"));
}

TEST_CASE("Report: a field that is missing or of another type is named") {
  CHECK_THAT(Refusal(R"({"format":"vlog-bench/1"})"), Contains("verdict is missing"));
  CHECK_THAT(Refusal(Run(R"({"kind":"swap","at_ms":1},{"kind":"swap"})")),
             Contains("events[1].at_ms is missing"));
  CHECK_THAT(Refusal(Run("", R"(,"segments":7)")), Contains("segments must be a JSON array"));
  CHECK_THAT(Refusal(Run("", R"(,"kinds":{"a b":[[1,2,3]]})")),
             Contains("kinds.\"a b\"[0] has 3 values, not 2"));
  CHECK_THAT(Refusal(Run("", R"(,"got_per_second":1e999)")), Contains("JSON") || Contains("large"));
  CHECK_THAT(Refusal(Run("", R"(,"latency_tick_ms":0)")), Contains("not above 0"));
  CHECK_THAT(Refusal(Run("", R"(,"latency":[[[1,2]]])")), Contains("latency_tick_ms is missing"));
}

TEST_CASE("Report: fields that this version does not know are no mistake") {
  std::string json = JsonOf(Run(R"({"kind":"kill","at_ms":1,"node":null,"mood":"bad"})",
                                R"(,"later":[{}],"machine":{"any":["thing",1]})"));
  CHECK_THAT(json, !Contains("mood") && !Contains("later") && !Contains("null"));
  CHECK_THAT(json, Contains(R"("machine":{"any":["thing",1]})"));
}

TEST_CASE("Report: no text ends the script element that it stands in") {
  CHECK(ForScript("\"</script><!--\"") == "\"\\u003c/script>\\u003c!--\"");
  CHECK(ForScript("\"a\u2028b\u2029c\u2030\"") == "\"a\\u2028b\\u2029c\u2030\"");
  std::string hostile = "</script><script>@OLDER@<!-- @RUN@";
  StatusOr<RunFile> run = RunFile::Parse(Run("", ",\"title\":" + JsonString(hostile)));
  REQUIRE(run.ok());
  std::string page = ReportPage(*run, &*run);
  CHECK(Count(page, "</script>") == Count(std::string(kReportTemplate), "</script>"));
  CHECK(Count(page, "\\u003c/script>\\u003cscript>@OLDER@\\u003c!-- @RUN@") == 2);
  CHECK(Count(ReportPage(*run, nullptr), "id=\"older\">null</script>") == 1);
}

TEST_CASE("Report: the page of 500 swaps with all they can have stays below 500 KB") {
  std::string events;
  for (int i = 0; i < 500; ++i) events += (i > 0 ? "," : "") + Swap(i, 2000);
  JsonArray acked;
  JsonArray latency;
  JsonArray segments;
  for (int i = 0; i < 6000; ++i) acked.Raw(std::to_string(i * 7));
  std::string rows;
  for (int i = 0; i < 100; ++i) absl::StrAppend(&rows, i > 0 ? "," : "", "[", i, ",12345]");
  for (int i = 0; i < 300; ++i) latency.Raw("[" + rows + "]");
  for (int i = 0; i < 500; ++i) {
    segments.Raw(absl::StrFormat(R"({"index":%d,"base":%d,"end":%d,"kind":"sequencer",)"
                                 R"("why":"bench: schedule","from_ms":%d.12,"to_ms":%d.34,)"
                                 R"("leader":2})",
                                 i, i * 12345, i * 12345 + 12345, i * 100, i * 100 + 100));
  }
  StatusOr<RunFile> run = RunFile::Parse(
      Run(events, ",\"latency_tick_ms\":100,\"latency\":" + latency.Finish() +
                      ",\"segments\":" + segments.Finish() + ",\"acked\":" + acked.Finish()));
  REQUIRE(run.ok());
  CHECK(ReportPage(*run, &*run).size() < 500'000);
  // The longest pauses keep their acknowledgements, with the slowest of them.
  std::string json = run->Json();
  CHECK(Count(json, "\"acks\"") == 12);
  CHECK(Count(json, "\"acks_in_all\":2000") == 12);
  CHECK_THAT(json, Contains(",4.95E1]"));
}

TEST_CASE("Report: what a demo keeps is a run, with its swaps, the kill and the return") {
  std::string events =
      R"({"kind":"swap","what":"sequencer 1 -> paxos 2","at_ms":10,"append_gap_ms":5.5,"call_ms":4},)"
      R"({"kind":"kill","what":"SIGKILL of node 2, then sequencer 3","at_ms":20,"append_gap_ms":9,)"
      R"("call_ms":4},{"kind":"return","what":"node 2 returns as pid 7, serves after 9 ms",)"
      R"("at_ms":30,"append_gap_ms":null,"call_ms":4})";
  auto summary = [](const std::string& told) {
    return R"({"file":"words","lines":9,"text_bytes":40,"writers":2,"nodes":[{},{},{}],)"
           R"("records_read":9,"seconds":0.05,"events":[)" +
           told + R"(],"timeline":{"slice_ms":10,"records":[4,5]},"text_identical":true})";
  };
  std::string json = JsonOf(summary(events));
  CHECK_THAT(json, Contains(R"("from":"sequencer","to":"paxos")"));
  CHECK_THAT(json, Contains(R"({"kind":"paxos","from_ms":1.4E1,"to_ms":2.4E1})"));
  CHECK_THAT(json, Contains(R"({"kind":"kill","at_ms":2E1,"call_ms":4E0,"node":2,"gap_ms":9})"));
  CHECK_THAT(json, Contains(R"("lost":0,"twice":0)"));

  std::string plain = R"({"kind":"swap","what":"swap 1","at_ms":1,"append_gap_ms":5,"call_ms":4})";
  CHECK_THAT(JsonOf(summary(plain), R"({"segments":[{"kind":"local"}]})"),
             Contains(R"("from":"local","to":"local")"));
  CHECK_THAT(JsonOf(summary(plain)), Contains(R"("from":"loglet","to":"loglet")"));
  CHECK_THAT(Refusal(summary("{}")), Contains("events[0].kind is missing"));
}

TEST_CASE("Report: a file is replaced as a whole, through links, and nothing is left beside it") {
  env::TempDirectory folder;
  std::string file = folder.path() + "/page.html";
  std::string link = folder.path() + "/link.html";
  REQUIRE(WriteWholeFile(file, "one").ok());
  std::filesystem::create_symlink("page.html", link);
  REQUIRE(WriteWholeFile(link, "two").ok());
  CHECK(ReadWholeFile(file).value() == "two");
  CHECK(std::filesystem::is_symlink(link));
  CHECK(absl::IsInvalidArgument(WriteWholeFile(folder.path(), "three")));
  CHECK(absl::IsInvalidArgument(WriteWholeFile(folder.path() + "/none/page.html", "four")));
  CHECK(WriteWholeFile("/dev/null", "five").ok());
  CHECK(std::filesystem::is_character_file("/dev/null"));
  std::filesystem::directory_iterator entries(folder.path());
  CHECK(std::distance(begin(entries), end(entries)) == 2);
  CHECK(absl::IsInvalidArgument(ReadWholeFile(folder.path()).status()));
  CHECK(absl::IsInvalidArgument(ReadWholeFile(folder.path() + "/none").status()));
}

TEST_CASE("Report: an experiment names only what it has") {
  auto experiment = [](const std::string& message, const std::string& ops) {
    return R"({"format":"vlog-trace/1","end":9,"lanes":[{"id":"a","label":"a","kind":"node"}],)"
           R"("classes":["data"],"names":["append"],"messages":[)" +
           message + R"(],"ops":[)" + ops +
           R"(],"segments":[],"marks":[],"changes":[],"leads":[],"away":[],"gaps":[],"acked":0})";
  };
  const std::string good = "[0,1,0,0,0,0,0,-1,5]";
  CHECK(IsTrace(experiment(good, "")));
  CHECK_FALSE(IsTrace(Run("")));
  StatusOr<std::string> page = TracePage(experiment(good, "[0,1,2,3]"));
  REQUIRE(page.ok());
  CHECK_THAT(*page, Contains(R"("acked":0)"));
  for (const char* message : {"[0,1,1,0,0,0,0,-1,5]", "[0,1,0,-1,0,0,0,-1,5]",
                              "[0,1,0,0,1,0,0,-1,5]", "[0,1,0,0,0,7,0,-1,5]", "[0,1]", "{}"}) {
    CAPTURE(message);
    CHECK(absl::IsInvalidArgument(TracePage(experiment(message, "")).status()));
  }
  for (const char* op : {"[1,1,2,3]", "[0]", "7"}) {
    CAPTURE(op);
    CHECK(absl::IsInvalidArgument(TracePage(experiment(good, op)).status()));
  }
  CHECK(absl::IsInvalidArgument(TracePage(experiment(good, "").substr(0, 90)).status()));
}

}  // namespace
}  // namespace vlog::report::report_test
