#include "vlog/bench/result_json.h"

#include <algorithm>
#include <set>

#include "base/json_text.h"
#include "sim/scenario/parse.h"

namespace vlog::cli::bench {
namespace {

constexpr size_t kAllSwaps = 12;
constexpr size_t kWorstSwaps = 8;

// Two decimals: these are milliseconds, and there are thousands of them.
std::string Short(double value) {
  std::string text = absl::StrFormat("%.2f", value);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text;
}

std::string Quantiles(const Latencies& histogram) {
  JsonObject json;
  json.Raw("p50", Short(MillisAt(histogram, 0.5))).Raw("p90", Short(MillisAt(histogram, 0.9)));
  json.Raw("p99", Short(MillisAt(histogram, 0.99))).Raw("p999", Short(MillisAt(histogram, 0.999)));
  return json.Raw("max", Short(MillisAt(histogram, 1))).Finish();
}

class Writer {
 public:
  explicit Writer(const Result& result)
      : result_(result), meter_(result.meter), start_(meter_.started()) {
    std::vector<const DoneEvent*> swaps = SwapsByPause(result);
    std::erase_if(swaps, [](const DoneEvent* each) { return !each->measured; });
    if (swaps.size() > kAllSwaps) swaps.resize(kWorstSwaps);
    shown_.insert(swaps.begin(), swaps.end());
  }

  std::string Write() {
    JsonObject json;
    const Setup& setup = result_.setup;
    json.Text("format", "vlog-bench/1").Text("title", setup.title).Text("command", setup.command);
    json.Text("version", setup.version)
        .Raw("machine", MachineJson())
        .Text("scenario", setup.scenario)
        .Text("mode", setup.ModeName());
    json.Number("buckets_per_octave", measure::kBucketsPerOctave);
    json.Raw("setup", SetupJson()).Raw("verdict", VerdictJson());
    AddOutcome(&json);
    AddRate(&json);
    json.Raw("duration_ms", Short(Millis(std::max(result_.took, result_.ran))));
    AddSeries(&json);
    json.Raw("segments", SegmentsJson()).Raw("events", EventsJson());
    if (result_.server_cores) json.Raw("server_cpu_percent", Short(100 * *result_.server_cores));
    if (!result_.beside.empty()) json.Raw("beside", BesideJson());
    AddOperations(result_.figures, &json);
    return json.Finish();
  }

 private:
  std::string At(Instant time) const { return Short(Millis(time - start_)); }

  std::string MachineJson() const {
    const Machine& machine = result_.machine;
    JsonObject json;
    json.Number("cores", machine.cores)
        .Text("system", machine.system)
        .Text("processor", machine.processor);
    return json.Raw("load", Short(machine.load)).Finish();
  }

  std::string SetupJson() const {
    const Setup& setup = result_.setup;
    JsonObject json;
    json.Number("nodes", setup.nodes)
        .Number("replicas", setup.replicas)
        .Number("copies_before_ack", setup.copies_before_ack);
    json.Number("writers", setup.writers).Number("readers", setup.readers);
    json.Text("loop", setup.rate > 0 ? "open" : "closed");
    if (setup.rate > 0) json.Raw("rate", Short(setup.rate));
    if (setup.rate == 0) json.Number("outstanding", setup.outstanding);
    json.Raw("tails_per_second", Short(setup.tails)).Number("record_bytes", setup.record_bytes);
    double seconds = std::chrono::duration<double>(setup.time).count();
    json.Raw("seconds", Short(seconds)).Bool("in_memory", setup.in_memory);
    if (setup.least_record_bytes < setup.record_bytes)
      json.Number("least_record_bytes", setup.least_record_bytes);
    json.Real("warmup_seconds", Millis(setup.warmup) / 1000)
        .Real("read_percent", setup.read_percent.value());
    json.Text("target", scenario::kTargets.at(static_cast<size_t>(setup.target)));
    json.Bool("own_connections", setup.own_connections).Bool("own_nodes", setup.own_nodes);
    return json.Number("seed", setup.seed).Text("started", result_.started).Finish();
  }

  std::string VerdictJson() const {
    const Findings& findings = result_.findings;
    JsonObject json;
    json.Number("acked", meter_.acked()).Number("read", findings.read);
    json.Number("twice", findings.twice);
    if (LostIsKnown(result_)) json.Number("lost", findings.lost);
    json.Number("reordered", findings.reordered).Number("foreign", findings.foreign);
    json.Number("failed", result_.failed).Number("unknown", result_.unknown);
    json.Number("violations", result_.violation.empty() ? 0 : 1);
    for (const auto& [key, count] : result_.figures.events.Values()) json.Number(key, count);
    for (const auto& [key, count] : result_.figures.totals.Values()) json.Number(key, count);
    return json.Number("low_tails", result_.low_tails).Finish();
  }

  void AddOutcome(JsonObject* json) const {
    Pause longest = *meter_.pauses().Longest();
    json->Raw("longest_gap_ms", Short(Millis(longest.length)));
    json->Raw("longest_gap_at_ms", At(longest.from));
    JsonArray expectations;
    for (const Judgement& each : result_.expectations) {
      expectations.Raw(JsonObject().Text("text", each.text).Bool("met", each.met).Finish());
    }
    JsonArray left_out;
    for (const std::string& line : result_.left_out) left_out.Raw(JsonString(line));
    JsonArray not_checked;
    for (const std::string& line : result_.not_checked) {
      left_out.Raw(JsonString(line));
      not_checked.Raw(JsonString(line));
    }
    json->Raw("expectations", expectations.Finish()).Raw("left_out", left_out.Finish());
    json->Raw("not_checked", not_checked.Finish());
  }

  void AddRate(JsonObject* json) const {
    json->Raw("got_per_second", Short(GotPerSecond(result_)));
    json->Bool("rate_reached", RateReached(result_));
    if (result_.setup.rate == 0) return;
    JsonArray late;
    for (double q : {0.5, 0.99, 1.0}) late.Raw(Short(MillisAt(result_.late, q)));
    json->Raw("generator_late_ms", late.Finish());
  }

  // Latencies only of a run that got the rate that it asked for.
  void AddSeries(JsonObject* json) const {
    JsonArray acked;
    for (uint64_t tick : meter_.acks().ticks()) acked.Raw(std::to_string(tick));
    json->Raw("tick_ms", Short(Millis(meter_.acks().tick()))).Raw("acked", acked.Finish());
    const measure::OperationFigures* reads = result_.figures.Find(Operation::kRead);
    if (result_.setup.tails > 0 && reads != nullptr && !reads->saturated)
      json->Raw("tail_check_ms", Quantiles(meter_.series(Operation::kRead).all().latency));
    if (!RateReached(result_) || result_.figures.writes().all.due == 0) return;
    json->Raw("latency_ms", Quantiles(meter_.latency()));
    const measure::Series& series = meter_.series(meter_.writes());
    JsonArray pieces;
    for (const measure::Tally& tick : series.timeline())
      pieces.Raw(measure::RowsJson(tick.latency.Rows()));
    json->Raw("latency_tick_ms", Short(Millis(series.tick()))).Raw("latency", pieces.Finish());
    JsonObject kinds;
    for (size_t i = 1; i < series.kinds().size(); ++i) {
      const Latencies& latency = series.kinds()[i].latency;
      if (latency.count() > 0)
        kinds.Raw(meter_.times().kinds.names()[i], measure::RowsJson(latency.Rows()));
    }
    json->Raw("kinds", kinds.Finish());
  }

  // When a segment began is when this process heard of it; it ends with the next one.
  std::string SegmentsJson() const {
    JsonArray segments;
    for (size_t i = 0; i < result_.segments.size(); ++i) {
      const ChainSegment& segment = result_.segments[i];
      JsonObject json;
      json.Number("index", segment.index.value()).Number("base", segment.base.value());
      json.Raw("end", segment.end ? std::to_string(segment.end->value()) : "null");
      json.Text("kind", segment.kind).Text("why", segment.why);
      bool last = i + 1 == result_.segments.size();
      Instant over = start_ + std::max(result_.took, result_.ran);
      json.Raw("from_ms", At(Heard(segment.index)));
      json.Raw("to_ms", At(last ? over : Heard(result_.segments[i + 1].index)));
      segments.Raw(json.Number("leader", segment.leader.value()).Finish());
    }
    return segments.Finish();
  }

  Instant Heard(SegmentIndex index) const {
    for (const measure::MeteredSegment& segment : meter_.segments()) {
      if (segment.index >= index) return std::max(segment.from, start_);
    }
    return start_ + result_.took;
  }

  std::string EventsJson() const {
    JsonArray events;
    for (const DoneEvent& event : result_.events) {
      JsonObject json;
      json.Text("kind", event.kind).Raw("at_ms", At(event.at)).Raw("due_ms", At(event.due()));
      if (!event.swap() && event.call > Duration(0)) json.Raw("call_ms", Short(Millis(event.call)));
      if (event.asked) json.Text("what", scenario::Print(*event.asked));
      if (!event.observed.empty()) json.Text("what", event.observed).Bool("observed", true);
      AddCause(RunEventOf(event, start_), &json);
      if (!event.phase.empty()) json.Text("phase", event.phase);
      if (!event.status.ok()) json.Text("error", Message(event.status));
      if (event.swap()) AddSwap(event, &json);
      if (event.new_segment()) {
        json.Text("from", event.from).Text("to", event.to);
        json.Number("segment", event.segment.value()).Bool("failover", event.failover);
      }
      if (event.node != NodeId()) json.Number("node", event.node.value());
      if (event.has_stall()) AddPause(event, &json);
      events.Raw(json.Finish());
    }
    return events.Finish();
  }

  void AddSwap(const DoneEvent& swap, JsonObject* json) const {
    json->Text("from", swap.from).Text("to", swap.to).Number("segment", swap.segment.value());
    const virtuallog::ReconfigureTimes& times = swap.times;
    json->Raw("call_ms", Short(Millis(swap.call))).Raw("seal_at_ms", At(times.prepared));
    JsonObject parts;
    parts.Raw("plan", Short(Millis(times.planned - times.began)));
    parts.Raw("prepare", Short(Millis(times.prepared - times.planned)));
    parts.Raw("seal", Short(Millis(times.sealed - times.prepared)));
    parts.Raw("write_chain", Short(Millis(times.written - times.sealed)));
    parts.Raw("first_append", Short(Millis(FirstAppend(result_, swap).value_or(Duration(0)))));
    json->Raw("parts_ms", parts.Finish());
  }

  void AddPause(const DoneEvent& event, JsonObject* json) const {
    std::optional<Pause> pause = PauseOf(result_, event);
    json->Raw("gap_ms", pause ? Short(Millis(pause->length)) : "null");
    json->Raw("gap_at_ms", pause ? At(pause->from) : "null");
    JsonArray acks;
    if (event.measured && (!event.swap() || shown_.contains(&event))) {
      for (const measure::AckSample& ack : meter_.samples().Of(*event.measured)) {
        acks.Raw(absl::StrCat("[", At(ack.at), ",", Short(Millis(ack.latency)), "]"));
      }
    }
    json->Raw("acks", acks.Finish());
  }

  std::string BesideJson() const {
    JsonArray peers;
    for (const PeerResult& peer : result_.beside) {
      JsonObject json;
      json.Text("name", peer.name);
      if (!peer.status.ok()) {
        peers.Raw(json.Text("error", Message(peer.status)).Finish());
        continue;
      }
      json.Text("version", peer.version).Text("terms", peer.terms);
      json.Raw("got_per_second", Short(peer.per_second)).Bool("rate_reached", peer.rate_reached);
      if (peer.rate_reached) json.Raw("latency_ms", Quantiles(peer.latency));
      if (peer.server_cores) json.Raw("server_cpu_percent", Short(100 * *peer.server_cores));
      AddOperations(peer.figures, &json);
      peers.Raw(json.Finish());
    }
    return peers.Finish();
  }

  const Result& result_;
  const Meter& meter_;
  const Instant start_;
  std::set<const DoneEvent*> shown_;  // swaps with their single acknowledgements
};

}  // namespace

std::string ResultJson(const Result& result) { return Writer(result).Write(); }

}  // namespace vlog::cli::bench
