#include "sim/trace/trace.h"

#include <algorithm>

#include "base/json_text.h"
#include "rpc/methods.h"
#include "sim/scenario/parse.h"
#include "sim/trace/proto_fields.h"

namespace vlog::trace {
namespace {

// What led to the first moments of the run.
constexpr Duration kBefore = std::chrono::milliseconds(50);
// Answers of a node that are no further apart belong to one time of leading.
constexpr Duration kStillLeads = std::chrono::milliseconds(100);

// The events that people look for first have looks of their own.
std::string KindOfMark(const RunEvent& event) {
  std::string word = event.text.substr(0, event.text.find(' '));
  if (event.type == RunEvent::Type::kOther)
    return word == "phase" || word == "heal" ? word : "other";
  if (event.type != RunEvent::Type::kFault) return ToString(event.type);
  if (word == "kill" || word == "crash") return "crash";
  if (word == "cut" || word == "refuse") return "cut";
  return word == "pause" ? word : "fault";
}

class Printer {
 public:
  explicit Printer(const Run& run) : run_(run) {}

  std::string Make() {
    std::string lanes = Lanes();
    std::string messages = Messages();  // fills names_ and leads_
    JsonObject out;
    out.Text("format", "vlog-trace/1")
        .Text("title", run_.title)
        .Text("origin", run_.origin)
        .Raw("end", Us(run_.end));
    out.Raw("lanes", lanes).Raw("classes", Classes()).Raw("names", Names());
    out.Raw("messages", messages).Raw("ops", Ops()).Raw("segments", Segments());
    out.Raw("marks", Marks()).Raw("changes", Changes()).Raw("leads", Leads());
    out.Raw("away", AllAway()).Raw("gaps", Gaps()).Number("acked", run_.acked);
    if (!run_.rule.empty()) out.Raw("violation", Violation());
    return out.Finish() + "\n";
  }

 private:
  // In whole microseconds since the start, as all times of the format.
  std::string Us(Instant time) const { return Us(time - run_.start); }
  static std::string Us(Duration time) { return std::to_string(time.count() / 1000); }
  static std::string Row(const std::vector<std::string>& values) {
    JsonArray row;
    for (const std::string& value : values) row.Raw(value);
    return row.Finish();
  }

  std::string Lanes() {
    JsonArray out;
    for (const Lane& lane : run_.lanes) {
      lanes_.emplace(lane.host, lanes_.size());
      JsonObject one;
      one.Text("id", lane.id).Text("label", lane.label).Text("kind", lane.node ? "node" : "client");
      out.Raw(one.Finish());
    }
    return out.Finish();
  }

  // -1: nobody's.
  int LaneOf(const std::string& host) const {
    auto lane = lanes_.find(host);
    return lane == lanes_.end() ? -1 : static_cast<int>(lane->second);
  }

  static std::string Classes() {
    JsonArray out;
    for (int i = 0; i < kMessageClasses; ++i) {
      out.Raw(JsonString(ToString(static_cast<MessageClass>(i))));
    }
    return out.Finish();
  }

  std::string Names() const {
    std::vector<std::string> names(names_.size());
    for (const auto& [name, number] : names_) names[number] = JsonString(name);
    return Row(names);
  }

  std::string Messages() {
    JsonArray out;
    for (const std::shared_ptr<SeenFrame>& frame : run_.frames) {
      const SeenFrame* asked = frame->question.get();
      bool question = frame->fixed.type == rpc::FrameType::kRequest;
      if (question) asked = frame.get();
      int from = LaneOf(frame->from);
      int to = LaneOf(frame->to);
      bool in_time = frame->sent - run_.start >= -kBefore && frame->sent < run_.end;
      if (asked == nullptr || !in_time || from < 0 || to < 0) continue;
      MessageName name = NameOf(asked->fixed.method, asked->header, run_.messages);
      bool error = frame->fixed.type == rpc::FrameType::kError;
      std::string text = name.text;
      if (error) text += ": " + std::string(ProtoFields(frame->header).Text(2));
      size_t number = names_.try_emplace(text, names_.size()).first->second;
      if (!question && !error && name.word == "append") NoteLeads(from, *frame, name);
      out.Raw(Row({Us(frame->sent), frame->arrived ? Us(*frame->arrived) : "-1",
                   std::to_string(from), std::to_string(to),
                   std::to_string(static_cast<int>(name.what)), std::to_string(number),
                   question ? "0"
                   : error  ? "2"
                            : "1",
                   name.segment ? std::to_string(*name.segment) : "-1",
                   std::to_string(frame->fixed.frame_bytes())}));
    }
    return out.Finish();
  }

  struct Lead {
    int lane;
    uint64_t segment;
    Instant from;
    Instant to;
  };

  // An answer that says no is no acknowledgement: code 0 of an electing kind is one.
  void NoteLeads(int lane, const SeenFrame& answer, const MessageName& name) {
    constexpr uint32_t kCode = 1;
    bool electing = answer.question->fixed.method >= rpc::kPaxosLogletBase;
    if (electing && ProtoFields(answer.header).Number(kCode) != 0) return;
    uint64_t segment = name.segment.value_or(0);
    bool goes_on = !leads_.empty() && leads_.back().lane == lane &&
                   leads_.back().segment == segment && answer.sent - leads_.back().to < kStillLeads;
    if (!goes_on) leads_.push_back({lane, segment, answer.sent, answer.sent});
    leads_.back().to = answer.sent;
  }

  std::string Leads() const {
    JsonArray out;
    for (const Lead& lead : leads_) {
      auto segment = run_.segments.find(SegmentIndex(lead.segment));
      if (segment == run_.segments.end()) continue;
      out.Raw(Row({std::to_string(lead.lane), Us(lead.from), Us(lead.to),
                   JsonString(segment->second.kind)}));
    }
    return out.Finish();
  }

  std::string Ops() {
    JsonArray out;
    for (const Append& append : run_.appends) {
      int lane = LaneOf(append.host);
      if (lane < 0 || append.sent < run_.start) continue;
      if (append.violates) violating_.push_back(std::to_string(ops_));
      ++ops_;
      std::vector<std::string> row = {std::to_string(lane), Us(append.sent),
                                      append.ended ? Us(*append.ended) : "-1",
                                      append.at ? std::to_string(append.at->value()) : "-1"};
      if (append.ended && !append.at) row.push_back("1");  // it failed, or nobody knows
      out.Raw(Row(row));
    }
    return out.Finish();
  }

  std::string Segments() const {
    JsonArray out;
    for (auto each = run_.segments.begin(); each != run_.segments.end(); ++each) {
      auto next = std::next(each);
      const Segment& segment = each->second;
      bool last = next == run_.segments.end() || next->second.from > run_.end;
      JsonObject one;
      one.Number("index", segment.index.value()).Text("kind", segment.kind);
      one.Number("base", segment.base.value());
      one.Raw("end", last ? "null" : std::to_string(next->second.base.value()));
      one.Raw("from", Us(std::max(segment.from, run_.start)));
      one.Raw("to", Us(last ? run_.end : std::max(next->second.from, run_.start)));
      one.Text("why", segment.why);
      out.Raw(one.Finish());
      if (last) break;
    }
    return out.Finish();
  }

  std::string Marks() const {
    JsonArray out;
    for (const RunEvent& event : run_.events) {
      JsonObject mark;
      mark.Raw("t", Us(event.at)).Raw("lane", std::to_string(LaneOf(event.host)));
      mark.Text("kind", KindOfMark(event)).Text("text", event.text);
      AddCause(event, &mark);
      out.Raw(mark.Finish());
    }
    return out.Finish();
  }

  std::string Changes() const {
    JsonArray out;
    for (const Change& change : run_.changes) {
      JsonArray steps;
      auto add = [&](const char* name, Instant from, Instant to) {
        if (to > from) steps.Raw(Row({JsonString(name), Us(from), Us(to)}));
      };
      const virtuallog::ReconfigureTimes& times = change.times;
      add("plan", times.began, times.planned);
      add("prepare", times.planned, times.prepared);
      add("seal", times.prepared, times.sealed);
      add("write", times.sealed, times.written);
      if (change.first) add("first", times.written, *change.first);
      JsonObject one;
      one.Number("segment", change.segment.value()).Raw("steps", steps.Finish());
      out.Raw(one.Finish());
    }
    return out.Finish();
  }

  std::string AllAway() const {
    JsonArray out;
    for (const Away& away : run_.away) {
      out.Raw(JsonObject()
                  .Raw("lane", std::to_string(LaneOf(away.host)))
                  .Raw("from", Us(away.from))
                  .Raw("to", Us(std::min(away.to, run_.end)))
                  .Text("kind", away.down ? "down" : "away")
                  .Text("words", away.words)
                  .Finish());
    }
    return out.Finish();
  }

  std::string Gaps() const {
    JsonArray out;
    for (const Gap& gap : run_.gaps) {
      out.Raw(Row({Us(gap.to - gap.from), Us(gap.from), Us(gap.to)}));
    }
    return out.Finish();
  }

  std::string Violation() const {
    return JsonObject()
        .Text("rule", run_.rule)
        .Text("why", run_.why)
        .Raw("ops", Row(violating_))
        .Finish();
  }

  const Run& run_;
  std::map<std::string, size_t> lanes_;
  std::map<std::string, size_t> names_;
  std::vector<Lead> leads_;
  size_t ops_ = 0;
  std::vector<std::string> violating_;  // of ops
};

}  // namespace

std::string Print(const Run& run) { return Printer(run).Make(); }

}  // namespace vlog::trace
