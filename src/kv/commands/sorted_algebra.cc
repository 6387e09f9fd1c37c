// Unions, intersections and differences of sorted sets; plain sets count with the score 1.
#include <algorithm>
#include <cmath>

#include "kv/commands/algebra.h"
#include "kv/commands/all.h"

namespace vlog::kv {
namespace {

using Operation = SetOperation;
enum class Aggregate { kSum, kMin, kMax };

// A key that holds either, or nothing.
struct Source {
  const SortedSet* sorted = nullptr;
  const Set* set = nullptr;
  double weight = 1;

  size_t size() const { return sorted ? sorted->size() : set ? set->size() : 0; }
  std::optional<double> Score(std::string_view name) const {
    if (set != nullptr && set->Has(name)) return Weighted(1);
    const double* score = sorted == nullptr ? nullptr : sorted->Score(name);
    return score == nullptr ? std::nullopt : std::optional(Weighted(*score));
  }
  // An infinite score without weight counts nothing.
  double Weighted(double score) const {
    double value = weight * score;
    return std::isnan(value) ? 0 : value;
  }
  template <typename See>
  void Each(See see) const {
    for (size_t i = 0; i < size(); ++i) {
      sorted ? see(std::string_view(sorted->members().at(i).name), sorted->members().at(i).value)
             : see(std::string_view(set->at(i).name), 1.0);
    }
  }
};

struct Plan {
  Operation operation;
  bool stores = false;
  std::vector<Source> sources;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
};

double Join(Aggregate aggregate, double a, double b) {
  if (aggregate == Aggregate::kMin) return std::min(a, b);
  if (aggregate == Aggregate::kMax) return std::max(a, b);
  return std::isnan(a + b) ? 0 : a + b;  // +inf and -inf
}

bool ReadSources(Call& call, size_t first, size_t count, std::vector<Source>* sources) {
  for (size_t i = first; i < first + count; ++i) {
    Source& source = sources->emplace_back();
    const Database::Entry* entry = call.data.Find(call.database, call.arg(i));
    if (entry == nullptr) continue;
    if (auto* set = std::get_if<std::unique_ptr<Set>>(&entry->value)) {
      source.set = set->get();
    } else if (auto* sorted = std::get_if<std::unique_ptr<SortedSet>>(&entry->value)) {
      source.sorted = sorted->get();
    } else {
      call.reply.Error(kWrongType);
      return false;
    }
  }
  return true;
}

bool ReadOptions(Call& call, size_t at, Plan* plan) {
  bool joins = plan->operation != Operation::kDifference;
  while (at < call.size()) {
    size_t left = call.size() - at;
    if (joins && call.Is(at, "weights") && left > plan->sources.size()) {
      ++at;
      for (Source& source : plan->sources) {
        if (!call.Float(call.arg(at++), &source.weight, "ERR weight value is not a float")) {
          return false;
        }
      }
    } else if (joins && call.Is(at, "aggregate") && left > 1) {
      bool min = call.Is(at + 1, "min"), max = call.Is(at + 1, "max");
      if (!min && !max && !call.Is(at + 1, "sum")) break;
      plan->aggregate = min ? Aggregate::kMin : max ? Aggregate::kMax : Aggregate::kSum;
      at += 2;
    } else if (call.Is(at, "withscores") && !plan->stores) {
      plan->with_scores = true;
      ++at;
    } else {
      break;
    }
  }
  if (at < call.size()) call.reply.Error(kSyntax);
  return at == call.size();
}

bool Affords(Call& call, const Plan& plan) {
  std::vector<Operand> operands;
  for (const Source& source : plan.sources) {
    Operand& operand = operands.emplace_back(Operand{source.size()});
    if (source.sorted != nullptr) operand.bytes = source.sorted->members().bytes();
    if (source.set != nullptr) operand.bytes = source.set->bytes();
  }
  return AffordAlgebra(call, plan.operation, operands, plan.stores);
}

// `at`: the argument that says how many keys follow.
bool ReadPlan(Call& call, size_t at, Plan* plan) {
  int64_t count = 0;
  if (!call.Integer(call.arg(at), &count)) return false;
  if (count < 1) {
    call.reply.Error("ERR at least 1 input key is needed for '" + call.name() + "' command");
    return false;
  }
  if (static_cast<size_t>(count) > call.size() - at - 1) {
    call.reply.Error(kSyntax);
    return false;
  }
  auto keys = static_cast<size_t>(count);
  return ReadSources(call, at + 1, keys, &plan->sources) &&
         ReadOptions(call, at + 1 + keys, plan) && Affords(call, *plan);
}

void Unite(const Plan& plan, SortedSet* result) {
  for (const Source& source : plan.sources) {
    source.Each([&](std::string_view name, double score) {
      score = source.Weighted(score);
      const double* old = result->Score(name);
      result->Set(name, old == nullptr ? score : Join(plan.aggregate, *old, score));
    });
  }
}

void Intersect(const Plan& plan, SortedSet* result, size_t most) {
  size_t smallest = 0;
  for (size_t i = 1; i < plan.sources.size(); ++i) {
    if (plan.sources[i].size() < plan.sources[smallest].size()) smallest = i;
  }
  plan.sources[smallest].Each([&](std::string_view name, double) {
    if (most != 0 && result->size() == most) return;
    std::optional<double> joined;
    for (const Source& source : plan.sources) {
      std::optional<double> score = source.Score(name);
      if (!score) return;
      joined = joined ? Join(plan.aggregate, *joined, *score) : *score;
    }
    result->Set(name, *joined);
  });
}

void Subtract(const Plan& plan, SortedSet* result) {
  plan.sources[0].Each([&](std::string_view name, double score) {
    for (size_t i = 1; i < plan.sources.size(); ++i) {
      if (plan.sources[i].Score(name)) return;
    }
    result->Set(name, score);
  });
}

void Combine(const Plan& plan, SortedSet* result) {
  if (plan.operation == Operation::kUnion) return Unite(plan, result);
  if (plan.operation == Operation::kIntersection) return Intersect(plan, result, 0);
  Subtract(plan, result);
}

void TellCombined(Call& call, Operation operation) {
  Plan plan{operation};
  if (!ReadPlan(call, 1, &plan)) return;
  SortedSet result;
  Combine(plan, &result);
  plan.with_scores ? call.reply.Pairs(result.size()) : call.reply.Array(result.size());
  result.Visit(0, result.size(), false, [&](const SortedSet::Element& element) {
    if (plan.with_scores) call.reply.Pair();
    call.reply.Bulk(element.name);
    if (plan.with_scores) call.reply.Double(element.score);
  });
}

void StoreCombined(Call& call, Operation operation) {
  Plan plan{operation, true};
  if (!ReadPlan(call, 2, &plan)) return;
  auto result = std::make_unique<SortedSet>();
  Combine(plan, result.get());
  call.reply.Integer(static_cast<int64_t>(result->size()));
  if (result->empty()) {
    call.data.Erase(call.database, call.arg(1));
  } else {
    call.data.Put(call.database, call.arg(1), std::move(result));
  }
}

}  // namespace

void ZUnion(Call& call) { TellCombined(call, Operation::kUnion); }
void ZInter(Call& call) { TellCombined(call, Operation::kIntersection); }
void ZDiff(Call& call) { TellCombined(call, Operation::kDifference); }
void ZUnionStore(Call& call) { StoreCombined(call, Operation::kUnion); }
void ZInterStore(Call& call) { StoreCombined(call, Operation::kIntersection); }
void ZDiffStore(Call& call) { StoreCombined(call, Operation::kDifference); }

void ZInterCard(Call& call) {
  constexpr std::string_view kLimit = "ERR LIMIT can't be negative";
  int64_t count = 0, limit = 0;
  if (!call.Integer(call.arg(1), &count)) return;
  if (count < 1) {
    return call.reply.Error("ERR at least 1 input key is needed for 'zintercard' command");
  }
  auto keys = static_cast<size_t>(count);
  if (keys > call.size() - 2) return call.reply.Error(kSyntax);
  if (call.size() > keys + 2) {
    if (call.size() != keys + 4 || !call.Is(keys + 2, "limit")) return call.reply.Error(kSyntax);
    if (!call.Integer(call.arg(keys + 3), &limit, kLimit)) return;
    if (limit < 0) return call.reply.Error(kLimit);
  }
  Plan plan{Operation::kIntersection};
  if (!ReadSources(call, 2, keys, &plan.sources) || !Affords(call, plan)) return;
  SortedSet result;
  Intersect(plan, &result, static_cast<size_t>(limit));
  call.reply.Integer(static_cast<int64_t>(result.size()));
}

}  // namespace vlog::kv
