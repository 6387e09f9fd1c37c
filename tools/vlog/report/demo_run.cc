#include "vlog/report/demo_run.h"

#include <boost/json.hpp>
#include <charconv>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "vlog/report/shape.h"

namespace vlog::report {
namespace {

namespace json = boost::json;

constexpr char kDemoShape[] = R"({
  "file": "", "lines": 0, "text_bytes": 0, "writers": 0, "nodes": [null], "records_read": 0,
  "seconds": 0, "in_memory?": null, "text_identical": null,
  "events": [{"kind": "", "what": "", "at_ms": 0, "call_ms": 0, "append_gap_ms?": 0}],
  "timeline": {"slice_ms": 0, "records": [0]}
})";

// A loglet and the node that led it first; 0: not known.
struct Served {
  std::string kind;
  int leader = 0;
};

int NodeIn(const std::string& word) {
  int node = 0;
  std::from_chars(word.data(), word.data() + word.size(), node);
  return node;
}

json::object Segment(const Served& served, double from, double to) {
  json::object segment{{"kind", served.kind}, {"from_ms", from}, {"to_ms", to}};
  // For the other types, the demo only knows whom it has asked to lead.
  if (served.leader > 0 && served.kind == "sequencer") segment["leader"] = served.leader;
  return segment;
}

// Follows the log from event to event, by the words in which the demo tells them.
class Story {
 public:
  explicit Story(std::string kind) : now_{std::move(kind)} {}

  void Tell(const json::object& event) {
    std::string what(json::value_to<std::string>(event.at("what")));
    std::vector<std::string> words = absl::StrSplit(what, ' ');
    double begin = event.at("at_ms").to_number<double>();
    double done = begin + event.at("call_ms").to_number<double>();
    json::object told{{"kind", event.at("kind")}, {"at_ms", begin}, {"call_ms", done - begin}};
    if (event.contains("append_gap_ms")) told["gap_ms"] = event.at("append_gap_ms");
    if (event.at("kind") == "swap") {
      // "sequencer 1 -> paxos 2"; where there is one kind only, "swap 7".
      Served next = now_;
      if (words.size() == 5 && words[2] == "->") {
        now_ = {words[0], NodeIn(words[1])};
        next = {words[3], NodeIn(words[4])};
      }
      told["from"] = now_.kind;
      told["to"] = next.kind;
      Swap(next, done);
    } else if (event.at("kind") == "kill" && words.size() == 7) {
      // "SIGKILL of node 1, then sequencer 2"
      told["node"] = NodeIn(words[3]);
      Swap({words[5], NodeIn(words[6])}, done);
    } else if (event.at("kind") == "return" && words.size() > 1) {
      told["node"] = NodeIn(words[1]);  // "node 1 returns as pid ..."
    }
    events_.push_back(std::move(told));
  }

  json::array TakeSegments(double end) {
    segments_.push_back(Segment(now_, since_, end));
    return std::move(segments_);
  }
  json::array TakeEvents() { return std::move(events_); }

 private:
  void Swap(Served next, double at) {
    segments_.push_back(Segment(now_, since_, at));
    now_ = std::move(next);
    since_ = at;
  }

  Served now_;
  double since_ = 0;
  json::array segments_;
  json::array events_;
};

// Of a log whose swaps keep its kind.
std::string KindIn(const json::value& chain) {
  boost::system::error_code error;
  const json::value* kind = chain.find_pointer("/segments/0/kind", error);
  return kind != nullptr && kind->is_string() ? json::value_to<std::string>(*kind) : "loglet";
}

}  // namespace

bool IsDemo(const json::object& summary) {
  return !summary.contains("format") && summary.contains("timeline") &&
         summary.contains("text_identical");
}

StatusOr<json::value> RunOfDemo(json::value summary, const json::value& chain) {
  Status fits = FitTo(kDemoShape, &summary);
  VLOG_RETURN_IF_ERROR(fits);
  const json::object& demo = summary.get_object();
  double duration = demo.at("seconds").to_number<double>() * 1000;
  Story story(KindIn(chain));
  for (const json::value& event : demo.at("events").get_array()) story.Tell(event.get_object());

  json::object verdict{{"acked", demo.at("lines")}, {"read", demo.at("records_read")}};
  // It compared all that it read with all that it wrote.
  if (demo.at("text_identical") == true) verdict["lost"] = verdict["twice"] = 0;
  json::object setup{{"nodes", demo.at("nodes").get_array().size()},
                     {"writers", demo.at("writers")},
                     {"loop", "closed"},
                     {"text_bytes", demo.at("text_bytes")}};
  if (demo.contains("in_memory")) setup["in_memory"] = demo.at("in_memory");
  const json::object& timeline = demo.at("timeline").get_object();
  return json::value{{"title", "vlog demo " + json::value_to<std::string>(demo.at("file"))},
                     {"setup", std::move(setup)},
                     {"verdict", std::move(verdict)},
                     {"duration_ms", duration},
                     {"tick_ms", timeline.at("slice_ms")},
                     {"acked", timeline.at("records")},
                     {"segments", story.TakeSegments(duration)},
                     {"events", story.TakeEvents()}};
}

}  // namespace vlog::report
