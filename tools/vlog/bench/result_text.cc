#include "vlog/bench/result_text.h"

#include <algorithm>
#include <cmath>

#include "base/user_text.h"
#include "sim/scenario/parse.h"
#include "vlog/output.h"

namespace vlog::cli::bench {
namespace {

constexpr double kSparseMillis = 10;  // between two records: as long as many a pause
constexpr char kTooLong[] = ": this machine was overloaded, so all times below are too high.\n";

bool HasLatencies(const Result& result, const measure::OperationFigures& figures) {
  return figures.operation == result.meter.writes() ? RateReached(result) : !figures.saturated;
}

std::string Warnings(const Result& result) {
  std::string out;
  double late = MillisAt(result.late, 0.99);
  if (late > kLateMillis) {
    absl::StrAppendFormat(&out, "The load generator itself was %.1f ms late (p99)%s", late,
                          kTooLong);
  }
  for (const measure::OperationFigures& each : result.figures.operations) {
    if (HasLatencies(result, each) && each.operation < Operation::kSwap && each.all.unanswered > 0)
      absl::StrAppend(&out, "The ", NameOf(each.operation), " latencies are lower bounds, because ",
                      Grouped(each.all.unanswered), " of ", Grouped(each.all.due),
                      " got no answer.\n");
    if (HasLatencies(result, each)) continue;
    const bool writes = each.operation == result.meter.writes();
    absl::StrAppendFormat(&out,
                          "Asked %s/s%s, got %s/s. Latencies are left out: they grow with the "
                          "length of such a run.\n",
                          Grouped(std::llround(each.all.PerSecond(each.all.due))),
                          writes ? "" : " of " + NameOf(each.operation),
                          Grouped(std::llround(each.all.rate())));
  }
  return out;
}

std::string Headline(const Result& result, bool failovers) {
  std::vector<const DoneEvent*> swaps = SwapsByPause(result, failovers);
  const char* what = failovers ? "failover" : "live swap";
  if (swaps.empty()) return "";
  const DoneEvent& worst = *swaps.front();
  Duration median = PauseOf(result, *swaps[swaps.size() / 2])->length;
  std::string pair = absl::StrCat("(", worst.from, " to ", worst.to, ")");
  double longest = Millis(PauseOf(result, worst)->length);
  if (swaps.size() == 1) {
    return absl::StrFormat("1 %s: write stall %.1f ms %s.\n", what, longest, pair);
  }
  return absl::StrFormat("%d %ss: write stall %.1f ms in the median, %.1f ms at worst %s.\n",
                         swaps.size(), what, Millis(median), longest, pair);
}

std::string Verdict(const Result& result) {
  const Findings& findings = result.findings;
  std::string out = absl::StrCat(Grouped(result.meter.acked()), " records acknowledged, ",
                                 Grouped(findings.read), " read back");
  if (findings.clean()) {
    out += result.read_back.ok() ? ": none lost, doubled or reordered.\n" : ".\n";
  } else {
    out += ": ";
    if (LostIsKnown(result)) absl::StrAppend(&out, Grouped(findings.lost), " LOST, ");
    absl::StrAppendFormat(&out, "%s DOUBLED, %s REORDERED, %s from an unknown writer.\n",
                          Grouped(findings.twice), Grouped(findings.reordered),
                          Grouped(findings.foreign));
  }
  if (!result.read_back.ok()) {
    absl::StrAppend(&out, "The log could not be read to its end, so the rest was not checked: ",
                    Message(result.read_back), "\n");
  }
  if (!result.violation.empty()) absl::StrAppend(&out, "VIOLATION of ", result.violation, "\n");
  if (result.low_tails > 0) {
    absl::StrAppend(&out, result.low_tails,
                    " READS OR TAIL CHECKS returned a tail below an acknowledged append.\n");
  }
  if (result.failed > 0) {
    absl::StrAppend(&out, Grouped(result.failed), " appends failed, ", Grouped(result.unknown),
                    " of them with an unknown outcome; the first: ", Message(result.failure), "\n");
  }
  for (const DoneEvent& event : result.events) {
    if (!event.observed.empty() && !event.status.ok())
      absl::StrAppend(&out, "THE RUN FAILED: ", PrintableLines(Message(event.status)), "\n");
  }
  if (!result.events.empty()) out += "Events: " + result.figures.totals.Text() + ".\n";
  if (const std::string events = result.figures.events.Text(); !events.empty())
    out += events + ".\n";
  return out;
}

std::string LongestPauseLine(const Result& result) {
  Pause longest = *result.meter.pauses().Longest();
  return absl::StrFormat("The longest write stall of the run was %.1f ms, at %.2f s.\n",
                         Millis(longest.length),
                         Millis(longest.from - result.meter.started()) / 1000);
}

std::string NameOf(const DoneEvent& event) {
  if (event.kind == "heal") return "end of " + scenario::Print(*event.asked);
  if (!event.swap() && event.node != NodeId()) {
    return absl::StrCat(event.kind, " of node ", event.node.value());
  }
  if (!event.swap()) return event.asked ? scenario::Print(*event.asked) : event.kind;
  return absl::StrCat(event.from.empty() ? "swap" : event.from, " to ", event.to);
}

std::string FailureText(const DoneEvent& event) {
  constexpr std::array kFates = {" FAILED: ", " NEVER BEGAN: ", " SKIPPED: "};
  return kFates.at(static_cast<size_t>(event.planned.fate)) + Message(event.status);
}

std::string PauseText(const Result& result, const DoneEvent& event) {
  std::optional<Pause> pause = PauseOf(result, event);
  if (!pause) return absl::StrFormat(" %14s", "-");
  return absl::StrFormat(" %14.1f", Millis(pause->length));
}

// Whatever the plan did not cause names its source.
std::string CauseText(const DoneEvent& event) {
  return absl::StrCat(event.leader.empty() ? "" : "  " + event.leader + " leads",
                      event.source == trace::RunEvent::Source::kPlan
                          ? ""
                          : absl::StrCat("  (", trace::ToString(event.source), ")"));
}

std::string EventTable(const Result& result) {
  if (result.events.empty()) return "";
  std::string out =
      absl::StrFormat("\n%7s  %-22s %14s %9s %6s %8s %6s %6s %7s\n", "SECONDS", "EVENT",
                      "WRITE STALL ms", "CALL ms", "PLAN", "PREPARE", "SEAL", "CHAIN", "APPEND");
  for (const DoneEvent& event : result.events) {
    double at = Millis(event.at - result.meter.started()) / 1000;
    absl::StrAppendFormat(&out, "%7.2f  ", at);
    if (event.new_segment())
      out += absl::StrFormat("%-22s%s  ", Printable(event.from + " to " + event.to),
                             PauseText(result, event));
    if (!event.observed.empty()) {
      out += Printable(event.observed) + CauseText(event) + "\n";
      continue;
    }
    out += event.measured ? absl::StrFormat("%-22s", NameOf(event)) : NameOf(event);
    if (event.measured) out += PauseText(result, event);
    if (!event.status.ok()) absl::StrAppend(&out, " ", FailureText(event));
    if (!event.swap() && event.status.ok() && event.call > Duration(0))
      absl::StrAppendFormat(&out, " %9.1f", Millis(event.call));
    if (event.swap() && event.status.ok()) {
      const virtuallog::ReconfigureTimes& times = event.times;
      absl::StrAppendFormat(
          &out, " %9.1f %6.1f %8.1f %6.1f %6.1f", Millis(event.call),
          Millis(times.planned - times.began), Millis(times.prepared - times.planned),
          Millis(times.sealed - times.prepared), Millis(times.written - times.sealed));
      std::optional<Duration> append = FirstAppend(result, event);
      out += append ? absl::StrFormat(" %7.1f", Millis(*append)) : absl::StrFormat(" %7s", "-");
    }
    if (const double late = Millis(event.at - event.due()); late > measure::kLateEventMillis)
      absl::StrAppendFormat(&out, "  began %.0f ms late", late);
    out += CauseText(event) + "\n";
  }
  return out;
}

std::string LatencyTable(const Result& result) {
  std::vector<measure::Slice> rows;
  for (const measure::OperationFigures& each : result.figures.operations) {
    const std::vector<measure::Slice> own = each.Rows();
    // The phases before the last one do not depend on the length of the run.
    for (size_t i = 0; i < own.size(); ++i) {
      if (own[i].due > 0 && (HasLatencies(result, each) || (i > 0 && i < each.phases.size())))
        rows.push_back(own[i]);
    }
  }
  if (rows.empty()) return "";
  int width = 12;
  for (const measure::Slice& row : rows) width = std::max(width, static_cast<int>(row.name.size()));
  std::string out =
      absl::StrFormat("\n%-*s %10s %8s %8s %8s %8s %8s %10s %10s\n", width, "LATENCY ms", "COUNT",
                      "p50", "p90", "p99", "p99.9", "max", "ANSWERS/s", "UNANSWERED");
  for (const measure::Slice& row : rows) {
    absl::StrAppendFormat(&out, "%-*s %10s", width, row.name, Grouped(row.due));
    for (Duration latency : row.latency) absl::StrAppendFormat(&out, " %8.2f", Millis(latency));
    absl::StrAppendFormat(&out, " %10s %10s\n", Grouped(std::llround(row.rate())),
                          Grouped(row.unanswered));
  }
  return out;
}

std::string BesideRow(const std::string& name, double per_second, const Latencies* latency) {
  std::string row = absl::StrFormat("%-18s %12s", name, Grouped(std::llround(per_second)));
  if (latency == nullptr) return row + "  the rate was not reached\n";
  for (double q : {0.5, 0.99, 0.999, 1.0}) {
    absl::StrAppendFormat(&row, " %8.2f", MillisAt(*latency, q));
  }
  return row + "\n";
}

// The deliveries to readers, and what the whole load has cost.
std::string BesideCosts(const measure::Figures& figures, std::optional<double> server_cores) {
  std::string rows;
  if (const measure::OperationFigures* found = figures.Find(measure::Operation::kDelivery)) {
    rows = absl::StrFormat("%-18s %12s", "  deliveries", Grouped(std::llround(found->all.rate())));
    for (size_t column : {0, 2, 3, 4})  // all but p90
      absl::StrAppendFormat(&rows, " %8.2f", Millis(found->all.latency.at(column)));
    rows += found->saturated ? "  the readers fell behind\n" : "\n";
  }
  if (server_cores)
    absl::StrAppendFormat(&rows, "%-18s %10.1f %% of a core\n", "  servers' CPU",
                          100 * *server_cores);
  return rows;
}

std::string BesideTable(const Result& result) {
  if (result.beside.empty()) return "";
  std::string out = absl::StrFormat("\n%-18s %12s %8s %8s %8s %8s\n", "THE SAME LOAD, ms",
                                    "RECORDS/s", "p50", "p99", "p99.9", "max");
  const Latencies& own = result.meter.latency();
  out += BesideRow("this log", GotPerSecond(result), RateReached(result) ? &own : nullptr);
  out += BesideCosts(result.figures, result.server_cores);
  std::string terms;
  for (const PeerResult& peer : result.beside) {
    std::string name = peer.version.empty() ? peer.name : peer.name + " " + peer.version;
    if (!peer.status.ok()) {
      absl::StrAppendFormat(&out, "%-18s %s\n", name, Message(peer.status));
      continue;
    }
    out += BesideRow(name, peer.per_second, peer.rate_reached ? &peer.latency : nullptr);
    out += BesideCosts(peer.figures, peer.server_cores);
    const bool unread =
        result.setup.readers > 0 && peer.figures.Find(measure::Operation::kDelivery) == nullptr;
    absl::StrAppend(&terms, name, ": ", peer.terms, unread ? ". It had no readers.\n" : ".\n");
  }
  const auto events = std::ranges::count(result.events, "", &DoneEvent::observed);
  if (events > 0)
    absl::StrAppend(&terms, "Only this log had ", events,
                    " events (swaps or faults) during its run.\n");
  return out + terms;
}

std::string LoadLines(const Result& result) {
  const Setup& setup = result.setup;
  std::string got = Grouped(std::llround(GotPerSecond(result)));
  const std::string least = setup.least_record_bytes < setup.record_bytes
                                ? absl::StrCat(setup.least_record_bytes, "..")
                                : "";
  std::string out = absl::StrFormat("\n%s records/s of %s%d B by %d writers for %.1f s", got, least,
                                    setup.record_bytes, setup.writers,
                                    std::max(Millis(result.ran - setup.warmup), 0.0) / 1000);
  if (setup.rate > 0) {
    absl::StrAppendFormat(
        &out,
        "; open loop: %s/s are due at first, and latency counts from the due time.\n"
        "The generator was %.2f ms late in the median, %.2f ms at p99.\n",
        Grouped(static_cast<uint64_t>(setup.rate)), MillisAt(result.late, 0.5),
        MillisAt(result.late, 0.99));
    double between = 1000 / setup.rate;
    if (setup.poisson) out += "Arrivals are a Poisson process.\n";
    if (between >= kSparseMillis && !setup.poisson) {
      absl::StrAppendFormat(
          &out, "Records are due every %.0f ms, so a shorter outage can go unseen.\n", between);
    }
  } else {
    absl::StrAppendFormat(&out,
                          "; closed loop: %s in flight at any time, so a write stall\n"
                          "delays only these. --rate shows the latency that users would see.\n",
                          Grouped(setup.outstanding));
  }
  if (setup.in_memory) out += "The nodes use an in-memory file system, so fsync costs nothing.\n";
  absl::StrAppend(&out, "The load began at ", result.started, ", and --seed ", setup.seed,
                  " repeats its events.\n");
  return out;
}

std::string ExpectationLines(const Result& result) {
  std::string out;
  if (result.setup.planned) absl::StrAppend(&out, "mode ", result.setup.ModeName(), "\n");
  for (const std::string& line : result.left_out)
    out += "left out (simulator only): " + line + "\n";
  for (const Judgement& each : result.expectations) {
    out += (each.met ? "ok: " : "NOT SO: ") + each.text + "\n";
  }
  for (const std::string& line : result.not_checked) out += "NOT CHECKED: " + line + "\n";
  for (const std::string& line : result.never_succeeded) out += "NEVER SUCCEEDED: " + line + "\n";
  if (result.setup.planned &&
      (result.figures.events.unstarted > 0 || !result.never_succeeded.empty()))
    out += result.setup.strict
               ? "Some events did not happen, so --strict fails the run.\n"
               : "Some events did not happen, which always fails a run with --strict.\n";
  if (result.left_out.size() + result.not_checked.size() > 0) {
    out += "Some lines of the plan were left out or not checked, ";
    out += result.setup.strict ? "so --strict fails the run.\n"
                               : "which fails a run only with --strict.\n";
  }
  return out;
}

}  // namespace

std::string ShortResultText(const Result& result) {
  std::string out = Warnings(result) + Verdict(result);
  for (const DoneEvent& event : result.events) {
    if (!event.status.ok() && event.observed.empty())
      absl::StrAppend(&out, NameOf(event), FailureText(event), "\n");
  }
  if (const auto unplanned = std::ranges::count(result.events, "segment", &DoneEvent::kind))
    absl::StrAppend(&out, "Unplanned segments: ", unplanned, ".\n");
  for (const PeerResult& peer : result.beside) {
    if (!peer.status.ok()) absl::StrAppend(&out, peer.name, ": ", Message(peer.status), "\n");
  }
  return out + ExpectationLines(result);
}

std::string ResultText(const Result& result) {
  return absl::StrCat(Warnings(result), Headline(result, false), Headline(result, true),
                      Verdict(result), LongestPauseLine(result), EventTable(result),
                      LatencyTable(result), LoadLines(result), BesideTable(result),
                      ExpectationLines(result));
}

}  // namespace vlog::cli::bench
