#include "vlog/report/thin.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cmath>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace vlog::report {
namespace {

namespace json = boost::json;

// The page looks closely at up to twelve swaps, and at four faults.
constexpr size_t kCloseSwaps = 12;
constexpr size_t kCloseFaults = 4;
constexpr size_t kMostAcks = 3500;     // of all events together
constexpr size_t kMostTicks = 3000;    // of acknowledgements
constexpr size_t kMostBuckets = 8000;  // of all latencies over time

double Double(const json::value& number) { return number.to_number<double>(); }

double PauseOf(const json::object& event) {
  const json::value* pause = event.if_contains("gap_ms");
  return pause != nullptr ? Double(*pause) : -1;
}

// The slowest and the quickest of each of `pieces` equal parts, in their order.
json::array Extremes(const json::array& acks, size_t pieces) {
  json::array kept;
  auto slower = [](const json::value& a, const json::value& b) {
    return Double(a.at(1)) < Double(b.at(1));
  };
  for (size_t i = 0; i < pieces; ++i) {
    const json::value* begin = acks.data() + acks.size() * i / pieces;
    const json::value* end = acks.data() + acks.size() * (i + 1) / pieces;
    auto [quickest, slowest] = std::minmax_element(begin, end, slower);
    kept.push_back(*std::min(quickest, slowest));
    if (quickest != slowest) kept.push_back(*std::max(quickest, slowest));
  }
  return kept;
}

void ThinAcks(json::array* events) {
  std::vector<json::object*> swaps;
  std::vector<json::object*> faults;
  for (json::value& event : *events) {
    json::object& object = event.get_object();
    if (!object.contains("acks")) continue;
    (object["kind"] == "swap" ? swaps : faults).push_back(&object);
  }
  std::vector<json::object*> close;
  for (auto [list, most] : {std::pair(&swaps, kCloseSwaps), std::pair(&faults, kCloseFaults)}) {
    auto longer = [](json::object* a, json::object* b) { return PauseOf(*a) > PauseOf(*b); };
    std::stable_sort(list->begin(), list->end(), longer);
    for (size_t i = 0; i < list->size(); ++i) {
      if (i < most) close.push_back((*list)[i]);
      if (i >= most) (*list)[i]->erase("acks");
    }
  }
  for (json::object* event : close) {
    json::array& acks = (*event)["acks"].get_array();
    size_t share = kMostAcks / close.size();
    if (acks.size() <= share) continue;
    (*event)["acks_in_all"] = acks.size();
    acks = Extremes(acks, share / 2);
  }
}

// Numbers of records and of buckets are whole.
int64_t Whole(const json::value& number) { return std::llround(Double(number)); }

json::value Sum(const json::value& a, const json::value& b) {
  if (!a.is_array()) return Whole(a) + Whole(b);
  std::map<int64_t, int64_t> sums;  // of two histograms
  for (const json::value* rows : {&a, &b}) {
    for (const json::value& row : rows->get_array()) sums[Whole(row.at(0))] += Whole(row.at(1));
  }
  json::array sum;
  for (const auto& [bucket, count] : sums) sum.push_back(json::array{bucket, count});
  return sum;
}

// Puts two and two ticks together.
void Halve(json::object* run, const char* series, const char* tick) {
  json::array& ticks = (*run)[series].get_array();
  json::array halved;
  for (size_t i = 0; i + 1 < ticks.size(); i += 2) halved.push_back(Sum(ticks[i], ticks[i + 1]));
  if (ticks.size() % 2 == 1) halved.push_back(ticks.back());
  ticks = std::move(halved);
  (*run)[tick] = Double((*run)[tick]) * 2;
}

size_t Buckets(const json::array& latency) {
  size_t buckets = 0;
  for (const json::value& rows : latency) buckets += rows.get_array().size();
  return buckets;
}

}  // namespace

void ThinOut(json::object* run) {
  ThinAcks(&(*run)["events"].get_array());
  while ((*run)["acked"].get_array().size() > kMostTicks) Halve(run, "acked", "tick_ms");
  if (!run->contains("latency")) return;
  for (const json::array& latency = (*run)["latency"].get_array();
       latency.size() > 1 && Buckets(latency) > kMostBuckets;) {
    Halve(run, "latency", "latency_tick_ms");
  }
}

}  // namespace vlog::report
