#include "sim/runner/operators.h"

#include <algorithm>
#include <utility>

#include "sim/measure/swap_event.h"

namespace vlog::testing {
namespace {

// The first failure of any of them.
Task<Status> JoinSwaps(env::Env* env, Task<Status> own, std::vector<Outcome<Status>> others) {
  Status done = co_await std::move(own);
  for (const Outcome<Status>& other : others) {
    while (!other->has_value())
      (void)co_await env->scheduler().Sleep(std::chrono::milliseconds(10));
    done.Update(**other);
  }
  co_return done;
}

}  // namespace

std::string Operators::HostOf(int number) {
  return number == 1 ? "operator" : "operator" + std::to_string(number);
}

Operators::Operators(NewClient new_client) : new_client_(std::move(new_client)) { Add(); }

void Operators::Add() {
  int number = 1;
  auto taken = [&](const Operator& each) { return each.number == number; };
  while (std::any_of(all_.begin(), all_.end(), taken)) ++number;
  Operator& added = all_.emplace_back();
  added.number = number;
  added.client = new_client_(HostOf(number));
}

Task<Status> Operators::Run(virtuallog::SharedLog* log, scenario::Swap swap,
                            std::shared_ptr<virtuallog::ReconfigureTimes> times) {
  measure::SwapEvent event{std::move(swap), "", times.get()};
  co_return co_await measure::RunSwap(log, std::move(event));
}

Task<Status> Operators::RunOn(LabClient* client, std::string log, scenario::Swap swap) {
  StatusOr<virtuallog::SharedLog*> opened = co_await client->cluster().OpenLog(std::move(log));
  VLOG_CO_RETURN_IF_ERROR(opened);
  co_return co_await Run(*opened, std::move(swap), nullptr);
}

void Operators::Swap(const scenario::Swap& swap, std::shared_ptr<measure::TimedCall> call) {
  waiting_.emplace_back(swap, runs_.size());
  SwapRun& run = runs_.emplace_back();
  run.begun = Instant::Max();
  run.call = std::move(call);
  run.times = std::make_shared<virtuallog::ReconfigureTimes>();
  Turn();
}

bool Operators::IsReady(const Operator& each) const {
  return !each.run && each.client->opened() && each.client->opened()->ok();
}

void Operators::End(Operator& each) {
  SwapRun& run = runs_[*each.run];
  run.ended = each.client->env().scheduler().Now();
  run.result = **each.result;
  std::exchange(run.call, nullptr)->End(run.result->ok());
  if (run.result->ok()) run.segment = each.client->log().known_chain()->last().index;
  each.run.reset();
  each.result.reset();
}

void Operators::Turn() {
  size_t coming = 0;
  for (auto each = all_.begin(); each != all_.end();) {
    const std::optional<Status>& opened = each->client->opened();
    if (each->run && each->result->has_value()) End(*each);
    if (IsReady(*each) && each->client->log().deleted()) {
      each = all_.erase(each);
      continue;
    }
    if (opened && !opened->ok()) {
      bool later = absl::IsUnavailable(*opened) || absl::IsUnknown(*opened);
      (later ? delay_ : problem_) = *opened;
      each = all_.erase(each);
      if (later) Add();
      continue;
    }
    coming += !opened.has_value();
    ++each;
  }
  for (Operator& each : all_) {
    if (waiting_.empty()) return;
    if (!IsReady(each)) continue;
    auto [swap, number] = std::move(waiting_.front());
    waiting_.pop_front();
    runs_[number].operator_number = each.number;
    runs_[number].begun = each.client->env().scheduler().Now();
    each.run = number;
    env::Env& env = each.client->env();
    std::vector<Outcome<Status>> others;
    others.reserve(others_.size());
    for (const std::string& log : others_)
      others.push_back(StartTask(env, RunOn(each.client.get(), log, swap)));
    each.result = StartTask(
        env, JoinSwaps(&env, Run(&each.client->log(), std::move(swap), runs_[number].times),
                       std::move(others)));
  }
  for (; coming < waiting_.size(); ++coming) Add();
}

bool Operators::Kill() {
  bool busy = swapping() > 0;
  for (auto each = all_.begin(); each != all_.end();) {
    if (busy && !each->run) {
      ++each;
      continue;
    }
    if (each->run) runs_[*each->run].call.reset();
    each = all_.erase(each);
    if (!busy) return true;
  }
  return busy;
}

size_t Operators::swapping() const {
  return static_cast<size_t>(std::count_if(
      all_.begin(), all_.end(), [](const Operator& each) { return each.run.has_value(); }));
}

std::vector<virtuallog::SharedLog*> Operators::logs() const {
  std::vector<virtuallog::SharedLog*> logs;
  for (const Operator& each : all_) {
    if (each.client->opened() && each.client->opened()->ok()) logs.push_back(&each.client->log());
  }
  return logs;
}

}  // namespace vlog::testing
