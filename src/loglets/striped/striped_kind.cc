#include "loglets/striped/striped_kind.h"

#include <absl/strings/str_cat.h>
#include <algorithm>

#include "async/task_group.h"
#include "loglets/sequencer/server_kind.h"
#include "loglets/striped/layout_core.h"
#include "loglets/striped/striped_loglet.h"

namespace vlog::loglets {
namespace {

using sequencer::Params;
using striped::DecodeParts;
using striped::Parts;

// A trim in the active segment ends it at most so often, unless a disk is full.
constexpr Duration kTrimEndsAfter = std::chrono::minutes(1);

template <typename T>
Task<void> RunInto(Task<T> task, T* result) {
  *result = co_await std::move(task);
}

// Runs the tasks at once, and returns their results in their order.
template <typename T>
Task<std::vector<T>> RunAll(async::Scheduler* scheduler, std::vector<Task<T>> tasks) {
  std::vector<T> results(tasks.size());
  async::TaskGroup group(*scheduler);
  for (size_t i = 0; i < tasks.size(); ++i) group.Spawn(RunInto(std::move(tasks[i]), &results[i]));
  co_await group.Join();
  co_return std::move(results);
}

Needs NeedsOfParts(const Parts& parts) {
  Needs needs = sequencer::NeedsOfParams(parts.front());
  auto unite = [](const std::vector<NodeLife>& more, std::vector<NodeLife>* all) {
    for (const NodeLife& life : more) {
      if (std::ranges::count(*all, life) == 0) all->push_back(life);
    }
  };
  for (const Params& part : parts) {
    const Needs& own = needs.parts.emplace_back(sequencer::NeedsOfParams(part));
    unite(own.all_of, &needs.all_of);
    unite(own.some_of, &needs.some_of);
  }
  return needs;
}

std::vector<NodeId> ServersOf(const Needs& needs) {
  std::vector<NodeId> nodes;
  for (const NodeLife& life : needs.some_of) {
    if (!on_nodes::Contains(nodes, life.node)) nodes.push_back(life.node);
  }
  return nodes;
}

Offset HighestTail(const std::vector<Inventory>& replicas) {
  Offset highest;
  for (const Inventory& each : replicas) highest = std::max(highest, each.tail);
  return highest;
}

class StripedKind final : public LogletKind {
 public:
  StripedKind(env::Env& env, rpc::Peers& peers, SequencerKindOptions options, size_t inline_bytes)
      : scheduler_(&env.scheduler()),
        inline_bytes_(inline_bytes),
        part_kind_(kStripedKind, env, peers, std::move(options)) {}

  std::string name() const override { return kStripedKind; }
  bool pools_nodes() const override { return true; }

  Task<StatusOr<std::string>> ProposeParams(ProposeRequest request) override {
    Parts previous;
    if (request.previous_kind == kStripedKind) {
      previous = DecodeParts(request.previous_params).value_or(Parts());
    }
    StatusOr<size_t> stripes = striped::ParseStripes(
        request.wish.options.empty() ? request.policy.options : request.wish.options,
        previous.empty() ? striped::kUsualStripes : previous.size() - 1);
    VLOG_CO_RETURN_IF_ERROR(stripes);
    sequencer::Wanted wanted;
    wanted.wish = request.wish;
    wanted.spread = request.spread;
    wanted.policy = request.policy;
    Needs before;
    if (!previous.empty()) {
      before = NeedsOfParts(previous);
      wanted.previous = previous.front();
      wanted.previous->replicas.clear();
      for (const NodeLife& life : before.some_of) {
        wanted.previous->replicas.push_back({life.node, life.disk});
        wanted.disks[life.node] = life.disk;
        wanted.holders.push_back(life.node);
      }
    }
    auto roll = co_await part_kind_.CallRoll(std::move(wanted));
    VLOG_CO_RETURN_IF_ERROR(roll);
    if (!previous.empty()) roll->wanted.previous = previous.front();
    std::vector<Placement> current;
    if (!request.current.nodes.empty()) current.push_back(request.current);
    for (size_t part = 1; !current.empty() && part < before.parts.size(); ++part)
      current.push_back({ServersOf(before.parts[part]), 0, before.parts[part].leader()});
    auto plans =
        striped::PlanParts(roll->wanted, roll->candidates, roll->census.nodes, *stripes, current);
    if (!plans.ok()) {
      co_return Status(plans.status().code(), Message(plans.status()) + roll->census.refusals);
    }
    std::vector<Task<StatusOr<Params>>> choices;
    for (striped::PartPlan& plan : *plans) {
      choices.push_back(
          part_kind_.ChooseSequencer(plan.copies, plan.sequencers, roll->census.nodes));
    }
    std::vector<StatusOr<Params>> chosen = co_await RunAll(scheduler_, std::move(choices));
    Parts parts;
    for (StatusOr<Params>& part : chosen) {
      VLOG_CO_RETURN_IF_ERROR(part);
      parts.push_back(*std::move(part));
    }
    Status spread = on_nodes::CheckZones(roll->wanted, before, NeedsOfParts(parts));
    VLOG_CO_RETURN_IF_ERROR(spread);
    co_return striped::EncodeParts(parts);
  }

  Needs NeedsOf(const std::string& params) const override {
    StatusOr<Parts> parts = DecodeParts(params);
    return parts.ok() ? NeedsOfParts(*parts) : Needs();
  }

  std::vector<std::string> PartsOf(const std::string& params) const override {
    std::vector<std::string> encoded;
    for (const Params& part : DecodeParts(params).value_or(Parts())) {
      encoded.push_back(sequencer::EncodeParams(part));
    }
    return encoded;
  }

  Task<Status> Prepare(LogletId id, std::string params) override {
    Status prepared = DecodeParts(params).status();
    std::vector<Task<Status>> tasks;
    for (std::string& part : PartsOf(params)) {
      tasks.push_back(part_kind_.Prepare(PartOf(id, tasks.size()), std::move(part)));
    }
    std::vector<Status> results = co_await RunAll(scheduler_, std::move(tasks));
    for (const Status& each : results) prepared.Update(each);
    co_return prepared;
  }

  Task<StatusOr<std::shared_ptr<Loglet>>> Open(LogletId id, std::string params,
                                               std::optional<Offset> known_tail) override {
    StatusOr<Parts> parts = DecodeParts(params);
    VLOG_CO_RETURN_IF_ERROR(parts);
    auto clients = NewClients(id, *std::move(parts));
    if (!known_tail) co_await sequencer::SequencerLoglet::WarmUp(clients.front());
    std::shared_ptr<Loglet> loglet =
        std::make_shared<striped::StripedLoglet>(clients, known_tail, inline_bytes_);
    co_return loglet;
  }

  std::shared_ptr<Loglet> OpenAtOnce(const LogletId& id, const std::string& params) override {
    StatusOr<Parts> parts = DecodeParts(params);
    if (!parts.ok()) return nullptr;
    return std::make_shared<striped::StripedLoglet>(NewClients(id, *std::move(parts)), std::nullopt,
                                                    inline_bytes_);
  }

  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override {
    return part_kind_.Drop(std::move(log), from, to);
  }

  // The replicas of the record's body.
  Task<std::vector<CopyWord>> AskCopies(LogletId id, std::string params, Offset offset) override {
    std::vector<std::string> parts = PartsOf(params);
    if (parts.empty()) co_return std::vector<CopyWord>();
    std::shared_ptr<Loglet> order = *co_await part_kind_.Open(id, parts[0], offset + 1);
    StatusOr<ReadResult> read = co_await order->Read(offset, offset + 1, 1);
    striped::Pointer pointer;
    if (read.ok() && !read->batches.empty() && striped::IsPointer(read->batches[0].batch)) {
      pointer = striped::ReadPointer(read->batches[0].batch);
    }
    if (pointer.stripe == 0 || pointer.stripe >= parts.size()) pointer = {0, offset};
    LogletId part = PartOf(id, pointer.stripe);
    co_return co_await part_kind_.AskCopies(part, parts[pointer.stripe], pointer.offset);
  }

  Task<std::vector<Inventory>> Survey(LogletId id, std::string params,
                                      std::vector<NodeId> nodes) override {
    std::vector<Task<std::vector<Inventory>>> tasks;
    for (std::string& part : PartsOf(params)) {
      tasks.push_back(part_kind_.Survey(PartOf(id, tasks.size()), std::move(part), nodes));
    }
    auto parts = co_await RunAll(scheduler_, std::move(tasks));
    std::vector<Inventory> all;
    for (size_t part = 0; part < parts.size(); ++part) {
      for (const Inventory& each : parts[part]) all.emplace_back(each).part = part;
    }
    co_return all;
  }

  Task<StatusOr<ReplicaRange>> ReadReplica(ReplicaRead read) override {
    read.id = PartOf(read.id, read.part);
    read.params = PartsOf(read.params).at(read.part);
    return part_kind_.ReadReplica(std::move(read));
  }

  Task<bool> MustEndToTrim(LogletId id, std::string params, Duration age) override {
    on_nodes::Enough soon = [](const on_nodes::Census&) { return true; };
    auto census = co_await part_kind_.AskNodes(ServersOf(NeedsOf(params)), std::move(soon));
    auto is_full = [](const auto& each) { return each.second.full; };
    if (!census.ok() || (age < kTrimEndsAfter && std::ranges::none_of(census->nodes, is_full)))
      co_return false;
    // The trim must not wait for a frozen node.
    std::vector<NodeId> nodes;
    for (const auto& [node, answer] : census->nodes) nodes.push_back(node);
    auto held = co_await Survey(std::move(id), std::move(params), std::move(nodes));
    std::erase_if(held, [](const Inventory& each) { return each.part == 0; });
    co_return HighestTail(held) > Offset();
  }

  Task<StatusOr<Rehomed>> Rehome(RehomeRequest request) override {
    StatusOr<Parts> parts = DecodeParts(request.params);
    VLOG_CO_RETURN_IF_ERROR(parts);
    RehomeRequest own = request;
    own.id = PartOf(request.id, request.part);
    own.params = sequencer::EncodeParams(parts->at(request.part));
    if (request.part > 0) {
      StatusOr<Offset> end = co_await FindStripeEnd(request, *parts);
      VLOG_CO_RETURN_IF_ERROR(end);
      own.end = *end;
      own.least_copies = 0;
    }
    StatusOr<Rehomed> moved = co_await part_kind_.Rehome(std::move(own));
    VLOG_CO_RETURN_IF_ERROR(moved);
    if (request.part > 0) moved->least_copies = request.least_copies;
    (*parts)[request.part] = *sequencer::DecodeParams(moved->params);
    moved->params = striped::EncodeParts(*parts);
    co_return std::move(moved);
  }

 private:
  std::vector<std::shared_ptr<sequencer::LogletClient>> NewClients(const LogletId& id,
                                                                   Parts parts) {
    std::vector<std::shared_ptr<sequencer::LogletClient>> clients;
    for (Params& part : parts)
      clients.push_back(part_kind_.NewClient(PartOf(id, clients.size()), std::move(part)));
    return clients;
  }

  // The chain does not know where a stripe ends. Every body with a pointer is on W servers, so the
  // highest tail of any N - W + 1 undamaged ones covers them all. With fewer, the pointers tell.
  Task<StatusOr<Offset>> FindStripeEnd(RehomeRequest request, Parts parts) {
    const Params& stripe = parts[request.part];
    std::vector<NodeId> servers = ServersOf(sequencer::NeedsOfParams(stripe));
    std::vector<Inventory> held = co_await part_kind_.Survey(
        PartOf(request.id, request.part), sequencer::EncodeParams(stripe), servers);
    size_t exact = 0;

    for (const Inventory& each : held) {
      exact += each.state == Inventory::State::kServes && !each.damaged;
    }
    Offset end = HighestTail(held);
    if (exact >= stripe.seal_quorum()) co_return end;
    std::shared_ptr<Loglet> order =
        *co_await part_kind_.Open(request.id, sequencer::EncodeParams(parts[0]), request.end);
    for (Offset at; at < request.end;) {
      StatusOr<ReadResult> read = co_await order->Read(at, request.end, striped::kScanBytes);
      if (absl::IsOutOfRange(read.status()) && order->TrimHint() > at) {
        at = order->TrimHint();
        continue;
      }
      VLOG_CO_RETURN_IF_ERROR(read);
      if (read->batches.empty())
        co_return absl::UnavailableError(
            "cannot read the batch pointers of the striped segment, which order the batches of its "
            "stripes");
      at = read->batches.back().end();
      for (const StoredBatch& stored : read->batches) {
        if (!striped::IsPointer(stored.batch)) continue;
        striped::Pointer pointer = striped::ReadPointer(stored.batch);
        if (pointer.stripe != request.part || pointer.offset >= sequencer::kHighestTail) continue;
        end = std::max(end, pointer.offset + stored.batch.header.count);
      }
    }
    co_return end;
  }

  async::Scheduler* scheduler_;
  const size_t inline_bytes_;
  sequencer::ServerKind part_kind_;
};

}  // namespace

std::unique_ptr<LogletKind> NewStripedKind(env::Env& env, rpc::Peers& peers,
                                           SequencerKindOptions options, size_t inline_bytes) {
  return std::make_unique<StripedKind>(env, peers, std::move(options), inline_bytes);
}

}  // namespace vlog::loglets
