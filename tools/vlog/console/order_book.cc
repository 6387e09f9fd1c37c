#include "vlog/console/order_book.h"

#include "absl/strings/str_join.h"
#include "base/json_text.h"
#include "client/operations.h"
#include "client/swap.h"
#include "vlog/console/wish.h"

namespace vlog::cli::console {
namespace {

constexpr size_t kMostAtOnce = 4;
constexpr size_t kRemembered = 32;  // actions, and as many dry runs

using What = Order::What;

}  // namespace

OrderBook::OrderBook(client::Cluster& cluster, std::string log, OwnNodes* own, Striker strike,
                     std::function<void(const std::string&)> tell)
    : cluster_(cluster),
      log_(std::move(log)),
      own_(own),
      strike_(std::move(strike)),
      tell_(std::move(tell)),
      tasks_(cluster.env().scheduler()) {}

StatusOr<uint64_t> OrderBook::Begin(Order order) {
  const bool dry = order.what == What::kPlan;
  if ((dry ? tasks_.active() - acting_ : acting_) >= kMostAtOnce) {
    return absl::UnavailableError("too many actions are in progress; try again later");
  }
  auto entry = std::make_shared<Entry>(Entry{++last_, std::move(order)});
  std::deque<EntryPtr>& entries = dry ? dry_runs_ : actions_;
  entries.push_back(entry);
  if (entries.size() > kRemembered) entries.pop_front();
  acting_ += dry ? 0 : 1;
  tasks_.Spawn(Carry(std::move(entry)));
  return last_;
}

std::string OrderBook::Json() const {
  JsonArray all;
  std::vector<EntryPtr> entries(actions_.begin(), actions_.end());
  entries.insert(entries.end(), dry_runs_.begin(), dry_runs_.end());
  for (const EntryPtr& entry : entries) {
    JsonArray lines;
    for (const std::string& line : entry->lines) lines.Raw(JsonString(line));
    JsonObject json;
    json.Number("number", entry->number).Text("text", TextOf(entry->order));
    json.Text("command", CommandOf(entry->order, log_)).Raw("lines", lines.Finish());
    json.Bool("over", entry->over).Text("error", entry->end.ok() ? "" : Message(entry->end));
    all.Raw(json.Finish());
  }
  return all.Finish();
}

std::string OrderBook::StateOf(NodeId node) const {
  if (!own_->processes().Running(node)) return "down";
  return own_->processes().IsPaused(node) ? "paused" : "running";
}

std::string OrderBook::ProcessesJson() const {
  JsonObject json;
  for (const NodeId node : own_ == nullptr ? std::vector<NodeId>() : own_->processes().nodes())
    json.Text(std::to_string(node.value()), StateOf(node));
  return json.Finish();
}

Task<void> OrderBook::Carry(EntryPtr entry) {
  entry->end = co_await Do(entry);
  entry->over = true;
  if (entry->order.what == What::kPlan) co_return;
  --acting_;
  tell_(TextOf(entry->order) + ": " + (entry->end.ok() ? "done" : Message(entry->end)));
}

Task<Status> OrderBook::Do(EntryPtr entry) {
  switch (entry->order.what) {
    case What::kPlan:
    case What::kSwap:
      return Swap(std::move(entry));
    case What::kDrain:
    case What::kUndrain:
      return Drain(std::move(entry));
    default:
      return Strike(entry->order);
  }
}

Task<Status> OrderBook::Swap(EntryPtr entry) {
  client::SwapWish wish;
  wish.request.kind = entry->order.kind;
  wish.request.reason = kConsoleReason;
  wish.request.placement.sequencer = entry->order.node;
  StatusOr<client::SwapPlan> plan = co_await client::PlanSwap(cluster_, log_, std::move(wish));
  VLOG_CO_RETURN_IF_ERROR(plan);
  if (!plan->refusals.empty()) {
    co_return absl::FailedPreconditionError(absl::StrJoin(plan->refusals, "; "));
  }
  if (entry->order.what == What::kPlan) co_return absl::OkStatus();
  StatusOr<virtuallog::SharedLog*> log = co_await cluster_.OpenLog(log_);
  VLOG_CO_RETURN_IF_ERROR(log);
  co_return co_await (*log)->Reconfigure(std::move(plan->request));
}

Task<Status> OrderBook::Drain(EntryPtr entry) {
  client::Progress tell = [entry](const std::string& line) { entry->lines.push_back(line); };
  NodeId node = entry->order.node;
  bool drain = entry->order.what == What::kDrain;
  Task<StatusOr<client::OperationResult>> work =
      drain ? client::Drain(cluster_, node, std::move(tell))
            : client::Undrain(cluster_, node, std::move(tell));
  StatusOr<client::OperationResult> result = co_await std::move(work);
  VLOG_CO_RETURN_IF_ERROR(result);
  if (!result->unsafe.empty()) {
    co_return absl::FailedPreconditionError("not safe to stop: " +
                                            absl::StrJoin(result->unsafe, "; "));
  }
  if (drain) entry->lines.push_back("safe to stop");
  co_return absl::OkStatus();
}

Task<Status> OrderBook::Strike(Order order) {
  const std::vector<NodeId> nodes = own_->processes().nodes();
  if (std::find(nodes.begin(), nodes.end(), order.node) == nodes.end()) {
    co_return absl::NotFoundError("there is no such node among those that the console controls");
  }
  const std::string state = StateOf(order.node);
  const bool fits = order.what == What::kKill
                        ? state != "down"
                        : state == (order.what == What::kStart    ? "down"
                                    : order.what == What::kResume ? "paused"
                                                                  : "running");
  if (!fits) co_return absl::FailedPreconditionError("the node is " + state);
  Status done;
  if (strike_) {
    done = strike_(order);
  } else if (order.what == What::kStart) {
    done = own_->processes().Restart(order.node);
  } else {
    if (order.what == What::kKill) own_->processes().Kill(order.node);
    if (order.what == What::kPause) own_->processes().Pause(order.node);
    if (order.what == What::kResume) own_->processes().Resume(order.node);
  }
  if (!done.ok() || order.what != What::kStart) co_return done;
  const StatusOr<Duration> served = co_await own_->AwaitServing(order.node);
  co_return served.status();
}

}  // namespace vlog::cli::console
